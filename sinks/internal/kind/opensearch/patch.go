package opensearch

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/internal/typed"
	"forebay/sinks/internal/bulk"
	"forebay/sinks/internal/envelope"
)

// members has the top level of a document, with each value as it was spelled. Nil is no document.
type members map[string]json.RawMessage

// appendLine appends the document as a line of a bulk request.
func (m members) appendLine(dst []byte) []byte {
	dst = append(dst, '{')
	for _, name := range slices.Sorted(maps.Keys(m)) {
		dst = envelope.AppendName(dst, typed.OfText(name).Bytes)
		for line := range bytes.SplitSeq(m[name], []byte("\n")) { // another writer may have indented it
			dst = append(dst, line...)
		}
	}
	return append(dst, "}\n"...)
}

// patch is what a record does to its document under absent = "keep" or softDelete.
type patch struct {
	// Doc is nil for a delete.
	Doc members `json:"doc"`
	// Unchanged names the values that a change event leaves out.
	Unchanged []string `json:"unchanged"`
	// IsUpdate is true if the record is an update event that leaves values out.
	IsUpdate bool `json:"update"`
	// record is its index in the piece.
	record int
}

// check fails if a document lacks a value that the patch relies on.
func (p *patch) check(doc members) error {
	for _, name := range p.Unchanged {
		if doc[name] == nil {
			return fmt.Errorf("field %s is missing from the stored document, and %w", bulk.Quote(name), bulk.ErrUnchanged)
		}
	}
	return nil
}

// apply may change doc.
func (p *patch) apply(doc members, s *Settings) members {
	switch {
	case p.Doc == nil && s.SoftDelete != "":
		return markDeleted(doc, s.SoftDelete)
	case doc == nil || p.Doc == nil || s.Absent != keep:
		doc = maps.Clone(p.Doc)
	default:
		maps.Copy(doc, p.Doc)
	}
	if s.SoftDelete != "" {
		doc[s.SoftDelete] = json.RawMessage(flagCleared)
	}
	return doc
}

// update holds the unanswered records of one document, in order.
type update struct {
	index, address string
	// location is the address at which the document is read and written.
	location string
	patches  []patch
	// together bounds the patches of one write. It falls while a bad one is searched.
	together int
	// version is the last that was seen. A read does not show that of a deleted document, so that
	// comes from a conflict.
	version int64
	// conflicts counts the writes in a row that another has overtaken.
	conflicts int
}

func updatesOf(p *bulk.Piece) (all []*update, err error) {
	byAddress := map[string]*update{}
	for i := range p.Len() {
		a := parseAction(p.Record(i))
		next := patch{record: i}
		if !a.deletes {
			if err := json.Unmarshal(a.body, &next); err != nil {
				return nil, bulk.Judged(bulk.Rejected, err)
			}
		}
		u := byAddress[a.address]
		if u == nil {
			u = &update{index: string(indexIn(p.Record(i))), address: a.address}
			byAddress[a.address] = u
			all = append(all, u)
		}
		u.patches = append(u.patches, next)
		u.together++
	}
	return all, nil
}

// locate sets the location. The server cannot read through an alias of several indexes, so the
// location then names the alias's write index. The write must go there too: after another rollover,
// it would otherwise replace a document that was not read. index may be nil.
func (u *update) locate(index *indexInfo) {
	u.location = u.address
	if index == nil || !index.hasSiblings || !index.isWriteIndexOf(u.index) {
		return
	}
	u.location = indexMember + index.name + strings.TrimPrefix(u.address, indexMember+u.index)
	routing := index.Aliases[u.index].Routing
	if routing != "" && !strings.Contains(u.address, routingMember) {
		u.location += routingMember + string(typed.AppendQuoted(nil, []byte(routing)))
	}
}

// advance drops patches that are answered.
func (u *update) advance(n int) {
	u.patches = u.patches[n:]
	u.together = len(u.patches)
	u.conflicts = 0
}

// appendWrite applies patches to the stored document, and sets together to their number.
func (u *update) appendWrite(dst []byte, doc members, s *Settings) []byte {
	applied := 0
	for applied < u.together && u.patches[applied].check(doc) == nil {
		doc = u.patches[applied].apply(doc, s)
		applied++
	}
	u.together = applied
	if doc == nil {
		return appendConditional(dst, deleteVerb, u.location, u.version+1)
	}
	return doc.appendLine(appendConditional(dst, indexVerb, u.location, u.version+1))
}

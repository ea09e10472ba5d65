package mapping

import (
	"fmt"
	"unsafe"

	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks/mapping/internal/budget"
)

// maxDepth bounds the nesting of JSON that is read or written.
const maxDepth = jsonscan.MaxDepth

// nodeBytes is the charge for one decoded JSON value. That is about its size in memory.
const nodeBytes = 48

// view returns a string that shares the memory of b. It must not outlive the current record.
func view(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// parsed is a result of json(…).
type parsed struct {
	text  string
	value any
}

// maxParsed limits the results of json(…) that are cached for one record. The cache keeps the first
// results and the most recent one.
const maxParsed = 3

// json implements json(…). It reads strict JSON (RFC 8259) in valid UTF-8, with nothing after the
// value. Numbers keep their digits. If a key is repeated, the last one counts.
func (r *evaluation) json(v any) (any, error) {
	if s, ok := v.(string); ok {
		for _, p := range r.parsed {
			// Each row of a record may parse the same text again. Comparing addresses costs no work.
			if len(s) == len(p.text) && len(s) >= budget.ReadUnit && unsafe.StringData(s) == unsafe.StringData(p.text) {
				return p.value, nil
			}
		}
	}
	s, err := r.asText("json", v)
	if err != nil {
		return nil, err
	}
	for _, p := range r.parsed {
		if s == p.text {
			return p.value, nil
		}
	}
	value, err := r.decodeJSON(s)
	if err != nil {
		return nil, fmt.Errorf("json(…): %w", err)
	}
	r.parsed = append(r.parsed[:min(len(r.parsed), maxParsed-1)], parsed{s, value})
	if r.transformer != nil && s == view(r.rec.Value) {
		return value, r.noteRecord(value, nil)
	}
	return value, nil
}

// maxKeptMembers limits the size of the stack of members that is retained for the next document.
const maxKeptMembers = 4096

// member is a decoded value that waits for the end of its list or object.
type member struct {
	name  string
	value any
	depth int
}

// decodeJSON returns maps and lists, whose texts share the memory of doc.
func (r *evaluation) decodeJSON(doc string) (value any, err error) {
	copied, err := jsonscan.Walk(typed.OfText(doc).Bytes, (*treeBuilder)(r))
	if err == nil {
		value = r.members[0].value
		err = r.account.PayBytes(copied)
	}
	clear(r.members)
	r.members = r.members[:0]
	if cap(r.members) > maxKeptMembers {
		r.members = nil
	}
	return value, err
}

// treeBuilder is the [jsonscan.Visitor] that builds maps and lists for an evaluation.
type treeBuilder evaluation

// Visit replaces the members of a value on the stack with the value itself.
func (b *treeBuilder) Visit(name []byte, v typed.Value, depth int) error {
	r := (*evaluation)(b)
	first := len(b.members)
	for first > 0 && b.members[first-1].depth > depth {
		first--
	}
	var value any
	members := b.members[first:]
	switch {
	case v.Class != typed.JSON:
		value = r.scalar(&v)
	case v.Bytes[0] == '[':
		list := make([]any, len(members))
		for i := range members {
			list[i] = members[i].value
		}
		value = list
	default:
		object := make(map[string]any, len(members))
		for i := range members {
			object[members[i].name] = members[i].value
		}
		value = object
	}
	clear(members)
	b.members = append(b.members[:first], member{view(name), value, depth})
	return r.account.PayBytes(nodeBytes)
}

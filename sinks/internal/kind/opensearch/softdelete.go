package opensearch

import (
	"encoding/json"

	"forebay/internal/base/setting"
	"forebay/internal/readback"
	"forebay/sinks"
	"forebay/sinks/internal/bykey"
)

// The values of the flag of softDelete.
const (
	flagSet     = "true"
	flagCleared = "false"
)

func (s *Settings) validateSoftDelete(m *sinks.Mapping, report setting.Report) {
	switch {
	case s.SoftDelete == "":
	case !s.keyed():
		report("softDelete", "requires key, which identifies the document to mark as deleted")
	case s.Order == byOffset:
		report("order", `"offset" cannot be combined with softDelete, which applies records in log order; remove order`)
	case isPipeline(s.Pipeline):
		report("pipeline", "cannot be combined with softDelete, because the pipeline would run again on the documents that are marked as deleted; "+
			"transform the values in the mapping instead")
	default:
		named := s.NamedColumns()
		for _, column := range m.Columns {
			named = append(named, column.Name)
		}
		bykey.ValidateFlag(s.SoftDelete, named, report)
		bykey.ValidateDeletes(s.SoftDelete, s.DeleteOnNil, m, report)
	}
}

// checkNamesake refuses a document that has a value under the name of the flag.
func (e *encoder) checkNamesake(document []byte) (refused error) {
	flag := e.settings.SoftDelete
	e.scanner.Reset()
	e.fields, refused = e.scanner.Object(e.fields[:0], document)
	for i := range e.fields {
		if f := &e.fields[i]; string(f.Name) == flag && !f.IsNil() {
			return bykey.FieldNamedLikeFlag(flag)
		}
	}
	return refused
}

// markDeleted may change doc. It creates no document.
func markDeleted(doc members, flag string) members {
	if doc != nil {
		doc[flag] = json.RawMessage(flagSet)
	}
	return doc
}

// expectFlag adds the flag to a change, as its second cell.
func (r *reader) expectFlag(t *target, change *readback.Write) {
	deleted := change.Is(readback.SoftDeletes)
	if deleted {
		change.Cells = []readback.Cell{{Keeps: true, Unset: true}}
	}
	change.Cells = append(change.Cells, readback.Cell{Digest: flagDigest(deleted), Open: t.opaque != ""})
}

// storedFlag returns the digest of a document's flag. One that lacks the flag is not deleted.
func (r *reader) storedFlag(source []byte) uint64 {
	var doc members
	_ = json.Unmarshal(source, &doc) // digestsOf reports a document that is compared and unreadable
	return flagDigest(string(doc[r.settings.SoftDelete]) == flagSet)
}

func flagDigest(deleted bool) uint64 {
	if deleted {
		return 1
	}
	return 0
}

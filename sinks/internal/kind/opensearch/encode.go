package opensearch

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"unicode/utf8"

	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks"
	"forebay/sinks/internal/bulk"
	"forebay/sinks/internal/fieldwatch"
)

const (
	// maxID is the server's limit. A longer id would fail the whole request.
	maxID = 512
	// versionsPerCut is the room for the records of one batch. Further ones share the last.
	versionsPerCut = 1_000_000
	// lastCut lies in the year 2255. Versions have 63 bits.
	lastCut = 9_000_000_000_000
)

// encoder writes rows as the lines of a bulk request.
type encoder struct {
	settings   *Settings
	id         *sinks.Identity
	documents  *bulk.Documents
	index      bulk.Template
	routing    bulk.Template
	key        []bulk.Source
	names      names
	conflicts  conflicts
	schemaless schemaless
	// watch is nil unless a delivery keeps the fields that change events lack.
	watch           *fieldwatch.Watch
	warnOfLeftField func(field string)

	// lastIndex is a valid name, or "".
	lastIndex  string
	text, part []byte
	// unchanged lists the quoted names of the values that the last document leaves out.
	unchanged []byte
	// scanner and fields serve checkNamesake.
	scanner jsonscan.Scanner
	fields  []typed.Field
}

func newEncoder(s *Settings, m sinks.Mapper) (e *encoder, err error) {
	e = &encoder{settings: s, documents: bulk.NewDocuments(m)}
	e.documents.WithOp = !s.keyed()
	if slices.Contains(s.Key, "_id") { // no document may have this field
		e.documents.Hide = func(name []byte) bool { return string(name) == "_id" }
	}
	e.schemaless.key = s.Key
	e.documents.Schemaless = e.schemaless.read
	if s.Absent == keep {
		e.documents.Unchanged = e.noteUnchanged
	}
	if e.routing, err = bulk.Parse(s.Routing, m); err != nil {
		return nil, &sinks.SettingError{Key: "routing", Err: err}
	}
	if e.index, err = bulk.Parse(s.Index, m); err != nil {
		return nil, &sinks.SettingError{Key: "index", Err: err}
	}
	for _, name := range s.Key {
		source, err := bulk.ColumnSource(m, name)
		if err != nil {
			return nil, &sinks.SettingError{Key: "key", Err: err}
		}
		e.key = append(e.key, source)
	}
	return e, nil
}

// newRows returns the options for the mapper.
func (e *encoder) newRows(m sinks.Mapper) sinks.Rows {
	s := e.settings
	// A delete needs its index and routing as well as its id.
	rows := sinks.Rows{Keyed: s.keyed(), DeleteOnNil: s.DeleteOnNil, KeyNames: s.NamedColumns(), ColumnsOnly: e.documents.FromColumns()}
	for _, name := range sinks.Columns(m) {
		rows.Key = append(rows.Key, slices.Contains(rows.KeyNames, name))
	}
	return rows
}

// Encode implements [bulk.Protocol].
func (e *encoder) Encode(dst []byte, row *sinks.Row, slot sinks.Slot) (_ []byte, none bulk.Target, err error) {
	if dst, err = e.appendAction(dst, row, slot); err != nil || row.Delete {
		return dst, none, err
	}
	if e.watch.HasChanged(e.lastIndex, row) {
		e.watch.Compare(fieldwatch.Table{Name: e.lastIndex, Warn: e.warnOfLeftField}, row)
	}
	if e.settings.merges() {
		dst, err = e.appendPatch(dst, row)
	} else {
		dst, err = e.appendDocument(dst, row)
	}
	return append(dst, '\n'), none, err
}

// appendDocument must follow the row's indexOf.
func (e *encoder) appendDocument(dst []byte, row *sinks.Row) ([]byte, error) {
	e.unchanged = e.unchanged[:0]
	e.schemaless.beginRow(e.lastIndex, row)
	out, err := e.documents.Append(dst, row)
	if err == nil && out[len(dst)] != '{' {
		err = errors.New(`the record's value is not a JSON object; to wrap it in one, use a mapping such as columns = [{ name = "message", value = "value" }]`)
	}
	if err == nil && e.settings.SoftDelete != "" {
		err = e.checkNamesake(out[len(dst):])
	}
	if errors.Is(err, bulk.ErrUnchanged) && e.settings.keyed() {
		err = fmt.Errorf(`%w, or set absent = "keep"`, err)
	}
	return out, err
}

// appendPatch appends the JSON of a [patch].
func (e *encoder) appendPatch(dst []byte, row *sinks.Row) ([]byte, error) {
	dst, err := e.appendDocument(append(dst, `{"doc":`...), row)
	if err != nil {
		return nil, err
	}
	if len(e.unchanged) > 0 {
		dst = fmt.Appendf(dst, `,"unchanged":[%s],"update":%t`, e.unchanged, row.Op == sinks.OpUpdate)
	}
	return append(dst, '}'), nil
}

func (e *encoder) noteUnchanged(name []byte) {
	if len(e.unchanged) > 0 {
		e.unchanged = append(e.unchanged, ',')
	}
	e.unchanged = typed.AppendQuoted(e.unchanged, name)
}

func (e *encoder) appendAction(dst []byte, row *sinks.Row, slot sinks.Slot) ([]byte, error) {
	index, err := e.indexOf(row)
	if err != nil {
		return nil, inSetting("index", row, err)
	}
	stream := e.names.isStream(index)
	id, err := e.idOf(row, slot, stream)
	if err != nil {
		return nil, fmt.Errorf("key: %w", err)
	}
	dst = append(dst, e.verbOf(row, stream)...)
	address := len(dst)
	dst = append(append(dst, indexMember...), index...)
	dst = typed.AppendQuoted(append(dst, `","_id":`...), id)
	if e.settings.Routing != "" {
		routing, err := e.routingOf(row)
		if err != nil {
			return nil, inSetting("routing", row, err)
		}
		dst = typed.AppendQuoted(append(dst, routingMember...), routing)
	}
	if e.settings.keyed() && !e.settings.merges() {
		version := e.conflicts.raise(dst[address:], e.versionOf(row.Record, slot))
		dst = strconv.AppendInt(append(dst, versionMembers...), version, 10)
	}
	return append(dst, actionEnd...), nil
}

func (e *encoder) verbOf(row *sinks.Row, stream bool) string {
	switch {
	case row.Delete:
		return deleteVerb
	case stream:
		return createVerb
	case e.settings.merges():
		return updateVerb
	}
	return indexVerb
}

func (e *encoder) versionOf(rec *sinks.Record, slot sinks.Slot) int64 {
	if e.settings.Order == byLog {
		return min(slot.CutAt, lastCut)*versionsPerCut + min(slot.Index, versionsPerCut-1)
	}
	return rec.Offset
}

func (e *encoder) indexOf(row *sinks.Row) (_ string, err error) {
	e.text = e.text[:0]
	for _, part := range e.index {
		e.text = append(e.text, part.Text...)
		if part.Source == nil {
			break
		}
		from := len(e.text)
		if e.text, err = part.Source(e.text, row); err != nil {
			return "", err
		}
		if part.Name == "topic" || part.Name == "receiver" {
			e.text = append(e.text[:from], bytes.ToLower(e.text[from:])...)
		}
	}
	if len(e.text) == 0 || string(e.text) != e.lastIndex {
		name := string(e.text)
		if !isIndexName(name) {
			return "", fmt.Errorf("%s: %s", sinks.Private(fmt.Sprintf("%.40q", name)), indexRule)
		}
		e.lastIndex = name
	}
	return e.lastIndex, nil
}

func (e *encoder) routingOf(row *sinks.Row) (_ []byte, err error) {
	e.part = e.part[:0]
	for _, part := range e.routing {
		e.part = append(e.part, part.Text...)
		if part.Source == nil {
			break
		}
		if e.part, err = part.Source(e.part, row); err != nil {
			return nil, err
		}
	}
	if len(e.part) == 0 || len(e.part) > maxID || !utf8.Valid(e.part) {
		return nil, fmt.Errorf("the value must be 1 to %d bytes of valid UTF-8 (got %d bytes)", maxID, len(e.part))
	}
	return e.part, nil
}

// inSetting words an error of the placeholders of index or routing.
func inSetting(key string, row *sinks.Row, err error) error {
	if row.Delete && errors.Is(err, bulk.ErrNil) {
		return fmt.Errorf("%s: %w; a delete contains only the record's key, so add the field to the key, for example with Debezium's message.key.columns", key, err)
	}
	return fmt.Errorf("%s: %w", key, err)
}

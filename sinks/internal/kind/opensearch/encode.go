package opensearch

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"unicode/utf8"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/bulk"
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
	settings  *Settings
	id        *sinks.Identity
	documents *bulk.Documents
	index     bulk.Template
	key       []bulk.Source
	names     names

	// lastIndex is a valid name, or "".
	lastIndex  string
	text, part []byte
}

func newEncoder(s *Settings, m sinks.Mapper) (e *encoder, err error) {
	e = &encoder{settings: s, documents: bulk.NewDocuments(m)}
	e.documents.WithOp = !s.keyed()
	if slices.Contains(s.Key, "_id") { // no document may have this field
		e.documents.Hide = func(name []byte) bool { return string(name) == "_id" }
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
	// A delete needs its index as well as its id.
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
	out, err := e.appendDocument(dst, row)
	return append(out, '\n'), none, err
}

func (e *encoder) appendDocument(dst []byte, row *sinks.Row) ([]byte, error) {
	out, err := e.documents.Append(dst, row)
	if err == nil && out[len(dst)] != '{' {
		err = errors.New(`the value is no JSON object: a mapping can make one, as with columns = [{ name = "message", value = "value" }]`)
	}
	return out, err
}

func (e *encoder) appendAction(dst []byte, row *sinks.Row, slot sinks.Slot) ([]byte, error) {
	index, err := e.indexOf(row)
	if err != nil {
		return nil, fmt.Errorf("index: %w", err)
	}
	verb, stream := `{"index":{"_index":"`, e.names.isStream(index)
	if row.Delete {
		verb = `{"delete":{"_index":"`
	} else if stream {
		verb = `{"create":{"_index":"`
	}
	dst = append(append(append(dst, verb...), index...), `","_id":`...)
	if !e.settings.keyed() {
		return append(typed.AppendQuoted(dst, e.placeID(row.Record, slot, stream)), "}}\n"...), nil
	}
	id, err := e.keyID(row)
	if err != nil {
		return nil, fmt.Errorf("key: %w", err)
	}
	version := e.versionOf(row.Record, slot)
	dst = append(typed.AppendQuoted(dst, id), `,"version_type":"external_gte","version":`...)
	return append(strconv.AppendInt(dst, version, 10), "}}\n"...), nil
}

func (e *encoder) versionOf(rec *sinks.Record, slot sinks.Slot) int64 {
	if e.settings.Order == byLog {
		return min(slot.CutAt, lastCut)*versionsPerCut + min(slot.Index, versionsPerCut-1)
	}
	return rec.Offset
}

// indexIn returns the index that a record's lines name.
func indexIn(lines []byte) []byte {
	_, rest, _ := bytes.Cut(lines, []byte(`"_index":"`))
	return rest[:bytes.IndexByte(rest, '"')]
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

// placeID names a record by its place in the log. A data stream replaces no document, so there a
// rewind gives new ids.
func (e *encoder) placeID(rec *sinks.Record, slot sinks.Slot, stream bool) []byte {
	id := append(e.text[:0], e.id.LogID...)
	id = strconv.AppendUint(append(id, '~'), uint64(e.id.Lane), 10)
	id = strconv.AppendUint(append(id, '-'), slot.Seq, 10)
	id = append(append(id, '~'), rec.Topic...)
	id = strconv.AppendInt(append(id, '~'), int64(rec.Partition), 10)
	id = strconv.AppendInt(append(id, '~'), rec.Offset, 10)
	if stream && e.id.Rewinds > 0 {
		id = strconv.AppendUint(append(id, '~'), e.id.Rewinds, 10)
	}
	e.text = id
	return id
}

// keyID is the text of the key's only column, or a JSON list of the texts of several.
func (e *encoder) keyID(row *sinks.Row) (id []byte, err error) {
	e.text = append(e.text[:0], '[')
	for _, source := range e.key {
		if e.part, err = source(e.part[:0], row); err != nil {
			return nil, err
		}
		e.text = append(typed.AppendQuoted(e.text, e.part), ',')
	}
	id = e.part
	if len(e.key) > 1 {
		id = append(e.text[:len(e.text)-1], ']')
	}
	if len(id) == 0 || len(id) > maxID || !utf8.Valid(id) {
		return nil, fmt.Errorf("an id is valid UTF-8 of 1 to %d bytes, and this one has %d: toBase64(…) carries bytes", maxID, len(id))
	}
	return id, nil
}

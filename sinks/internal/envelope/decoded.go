package envelope

import (
	"errors"
	"slices"

	"forebay/internal/typed"
)

// Decoded is a key or value that its own schema has decoded.
type Decoded struct {
	// Foreign is true for a key that is not in the decoder's format.
	Foreign bool
	// IsRecord is true if the data has Fields. Otherwise it is the single value Plain.
	IsRecord bool
	Fields   []typed.Field
	Plain    typed.Value
	// PlainSchema is nil unless Plain is a time.
	PlainSchema *typed.Schema
	// Type is the full name of the record or message, or "".
	Type string
}

var errNoRecord = errors.New("the value is a list or a scalar, so it has no fields: remove mapping.fields, and use decode(value) in mapping.columns")

func (r *Reader) decodeValue(e *Event, value []byte) error {
	d, err := r.Decode(r.outer[:0], value, false)
	switch {
	case err != nil:
		return err
	case d.IsRecord:
		r.outer, e.Row, e.Type = d.Fields, d.Fields, d.Type
	case d.Plain.IsNil():
		e.Tombstone = true
	default:
		return errNoRecord
	}
	return nil
}

func (r *Reader) decodeKey(e *Event, key []byte) error {
	d, err := r.Decode(r.key[:0], key, true)
	switch {
	case err != nil:
		return err
	case d.Foreign:
		return r.readForeignKey(e, key)
	case len(d.Fields) > maxKeyFields:
		return errLongKey
	case d.IsRecord:
		r.key, e.Key = d.Fields, d.Fields
	default:
		e.PlainKey, e.PlainKeySchema = d.Plain, d.PlainSchema
	}
	return nil
}

// readForeignKey reads a key of JSON or text. Nothing suggests that Kafka Connect has written it, so
// its values mean what they say. A binary key names no row, because its encoding is unknown.
func (r *Reader) readForeignKey(e *Event, key []byte) error {
	err := r.openKey(e, key)
	e.PlainKey.Connect = false
	for i := range e.Key {
		e.Key[i].Connect = false
	}
	if e.PlainKey.Class == typed.Text && slices.ContainsFunc(e.PlainKey.Bytes, func(b byte) bool { return b < ' ' }) {
		e.PlainKey = typed.Value{}
	}
	return err
}

// findSame returns the field of a row that is the same as one of its key, or nil. The schemas of keys
// and values evolve apart, so one of them may still have the field's old name.
func findSame(row []typed.Field, key *typed.Field) *typed.Field {
	if f := Find(row, string(key.Name)); f != nil {
		return f
	}
	for i := range row {
		if slices.Contains(row[i].Schema.OtherNames(), string(key.Name)) || slices.Contains(key.Schema.OtherNames(), string(row[i].Name)) {
			return &row[i]
		}
	}
	return nil
}

package sqlsink

import (
	"bytes"
	"fmt"
	"unicode/utf8"

	"forebay/internal/notice"
	"forebay/internal/typed"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/envelope"
)

// spellDecoded gives a decoded value the text that mapping.schema stores for it, if its column is
// text. That matters most in SQLite, whose columns for times and JSON are all text. The field may be
// nil.
func (l *layout) spellDecoded(c *Column, field *typed.Field, v *Value) {
	if !l.unwraps || l.described.IsCopy || !c.followsSchema(field) || c.StoredType().Class != Text {
		return
	}
	// The text "1" and the number 1 of a union must differ. A key is the exception, because a tombstone
	// may name it without a schema.
	holdsJSON := !l.traits.Server && field.Kind == "json" && (c.note.kind == "" || c.note.kind == "json")
	if holdsJSON && v.Class != JSON && !c.Key {
		*v = Value{Class: JSON, Checked: v.Checked, Bytes: envelope.AppendJSON(nil, v)}
	} else if text, ok := byname.AppendTime(nil, field.Schema, v); ok {
		*v = Value{Class: Text, Checked: true, Bytes: text}
	}
}

// compareKeyText warns if a tombstone with this record's key would miss the record's row. A key without
// a schema is compared with a text column as it is, so "2" does not find the decimal 2.00.
func (f *filler) compareKeyText(c *Column, field *typed.Field, key []byte) {
	l, v := f.layout, field.Value
	isRespelled := field.Kind != "" && (v.Class == Decimal || v.Class.IsTemporal())
	if !isRespelled || !l.target.DeleteOnNil || !l.described.Decodes() || c.StoredType().Class != Text || !lacksSchema(key) {
		return
	}
	if l.spellDecoded(c, field, &v); !bytes.Contains(key, v.AppendText(nil)) {
		f.note(finding{
			code: notice.KeySpelling, column: c.Name,
			text: fmt.Sprintf("stores key column %q as text, but the record keys format its values differently, so tombstones delete nothing", c.Name),
			next: "Serialize the keys with a schema, or fill the column from the record key in mapping.columns",
		})
	}
}

// lacksSchema tells whether a key is text or JSON, outside the envelope of Kafka Connect.
func lacksSchema(key []byte) bool {
	isBinary := bytes.ContainsFunc(key, func(r rune) bool { return r < ' ' || r == utf8.RuneError })
	return len(key) > 0 && !isBinary && !bytes.Contains(key, []byte(`"payload"`))
}

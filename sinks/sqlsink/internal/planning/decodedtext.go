package planning

import (
	"bytes"
	"fmt"
	"unicode/utf8"

	"forebay/internal/notice"
	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/envelope"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// formatDecoded formats a decoded value for a text column in the same way as mapping.schema does.
// That matters most in SQLite, which stores all times and JSON as text. field may be nil.
func formatDecoded(l *sqlmodel.Layout, c *sqlmodel.Column, field *typed.Field, v *typed.Value) {
	if !l.Unwraps || l.Mapping.IsCopy {
		return
	}
	if !followsSchema(c, field) || c.StoredType().Class != typed.Text {
		return
	}
	// The text "1" and the number 1 of a union must differ. A key is the exception, because a tombstone
	// may name it without a schema.
	json, created := colkind.JSON.Name(), sqlmodel.BindingOf(c).Note.Kind
	acceptsJSON := created == "" || created == json
	holdsJSON := !l.Traits.Server && field.Kind == json && acceptsJSON
	if holdsJSON && v.Class != typed.JSON && !c.Key {
		*v = typed.Value{Class: typed.JSON, Checked: v.Checked, Bytes: envelope.AppendJSON(nil, v)}
	} else if text, ok := byname.AppendTime(nil, field.Schema, v); ok {
		*v = typed.Value{Class: typed.Text, Checked: true, Bytes: text}
	}
}

// compareKeyText warns if a tombstone with this record's key would miss the record's row. A key without
// a schema is compared with a text column as it is, so "2" does not find the decimal 2.00.
func (f *Filler) compareKeyText(c *sqlmodel.Column, field *typed.Field, key []byte) {
	l, v := f.layout, field.Value
	isRespelled := field.Kind != "" && (v.Class == typed.Decimal || v.Class.IsTemporal())
	if !isRespelled || !l.Target.DeleteOnNil || !l.Mapping.Decodes() {
		return
	}
	if c.StoredType().Class != typed.Text || !lacksSchema(key) {
		return
	}
	formatDecoded(l, c, field, &v)
	if !bytes.Contains(key, v.AppendText(nil)) {
		f.note(Finding{
			Code: notice.KeySpelling, Column: c.Name,
			Text: fmt.Sprintf("stores key column %q as text, but the record keys format its values differently, so tombstones delete nothing", c.Name),
			Next: "Serialize the keys with a schema, or fill the column from the record key in mapping.columns",
		})
	}
}

// lacksSchema reports whether a key is text or JSON, outside the envelope of Kafka Connect.
func lacksSchema(key []byte) bool {
	isBinary := bytes.ContainsFunc(key, func(r rune) bool { return r < ' ' || r == utf8.RuneError })
	return len(key) > 0 && !isBinary && !bytes.Contains(key, []byte(`"payload"`))
}

package sqlsink

import (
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

package byname

import (
	"forebay/internal/typed"
	"forebay/sinks"
)

// AppendTime formats a decoded time for a text column, with as many digits as its schema specifies.
// mapping.schema stores the same text, so the keys of its tables still match, and the texts sort in
// chronological order. ok is false for any other value. schema may be nil.
func AppendTime(dst []byte, schema *typed.Schema, v *typed.Value) (_ []byte, ok bool) {
	if schema == nil || v.IsInfinite() {
		return dst, false
	}
	places, layout, zone := schema.Places, "2006-01-02T15:04:05", ""
	switch {
	case v.Class == typed.Time && schema.Kind == sinks.KindMillis:
		places, zone = 3, "Z"
	case v.Class == typed.Time:
		places, zone = 6, "Z"
	case v.Class == typed.Clock && places > 0 && v.Int < microsPerDay:
		layout = "15:04:05"
	case v.Class != typed.Local || places == 0:
		return dst, false
	}
	if v.Int%1000 != 0 {
		places = max(places, 6)
	}
	return v.Time().AppendFormat(dst, layout+".000000000"[:1+places]+zone), true
}

const microsPerDay = 24 * 60 * 60 * 1e6

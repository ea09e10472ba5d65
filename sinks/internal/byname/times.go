package byname

import (
	"forebay/internal/typed"
	"forebay/sinks"
)

// AppendMoment spells a decoded moment for a text column, with all the digits of its schema's kind.
// mapping.schema stores the same text, so the keys of its tables still match, and the texts sort as
// the moments do. ok is false for any other value.
func AppendMoment(dst []byte, kind string, v *typed.Value) (_ []byte, ok bool) {
	switch {
	case v.Class != typed.Time || v.IsInfinite():
		return dst, false
	case kind == sinks.KindMillis && v.Int%1000 == 0:
		return v.Time().AppendFormat(dst, "2006-01-02T15:04:05.000Z"), true
	}
	return v.Time().AppendFormat(dst, "2006-01-02T15:04:05.000000Z"), true
}

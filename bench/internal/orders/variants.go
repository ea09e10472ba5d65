package orders

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
)

// Plain returns 20 fields without times and decimals, whose texts rarely repeat.
func Plain() (fields Fields) {
	words, r := make([]string, 5000), randomOf(0)
	for i := range words {
		words[i] = fmt.Sprintf("%x", r.Uint32())
	}
	for i := range 20 {
		switch name := fmt.Sprint("field_", i); {
		case i < 6:
			fields = append(fields, whole(name, 1_000_000_000))
		case i < 9:
			fields = append(fields, Field{name, "float", "DOUBLE PRECISION", "double", func(r *rand.Rand, _ int) string {
				return strconv.FormatFloat(1000*r.Float64(), 'f', 3, 64)
			}})
		case i < 11:
			fields = append(fields, flag(name))
		default:
			fields = append(fields, text(name, func(r *rand.Rand) string { return pick(r, words) + "/" + pick(r, words) }))
		}
	}
	return fields
}

// Nested moves some fields into an object, which takes the place of the first of them.
func (fields Fields) Nested(name string, members ...string) Fields {
	isMember := func(f Field) bool { return slices.Contains(members, f.Name) }
	inner := slices.DeleteFunc(slices.Clone(fields), func(f Field) bool { return !isMember(f) })
	object := Field{Name: name, Type: "json", SQL: "JSON", value: func(r *rand.Rand, number int) string {
		return string(inner.appendFrom(nil, r, number))
	}}
	return slices.Insert(slices.DeleteFunc(slices.Clone(fields), isMember), slices.IndexFunc(fields, isMember), object)
}

package typed_test

import (
	"slices"
	"strings"
	"testing"

	"forebay/internal/typed"
)

func TestMatcherPrefersExactNames(t *testing.T) {
	m := typed.NewMatcher([]string{"user_id", "Größe", "", "ab", "a_b"})
	for _, c := range []struct {
		fields, refusal string
		want            []int
	}{
		{fields: "userId größe other _", want: []int{0, 1, -1, -1}},
		{fields: "userId USERID user_id", want: []int{-1, -1, 0}},
		{fields: "userId userId", want: []int{0, 0}},
		{fields: "userId UserID", refusal: `both match column "user_id"`},
		{fields: ""},
		{fields: "aB ab", want: []int{4, 3}},
		{fields: "aB", refusal: `matches both column "ab" and column "a_b"`},
	} {
		var fields []typed.Field
		for name := range strings.FieldsSeq(c.fields) {
			fields = append(fields, typed.Field{Name: []byte(name)})
		}
		for range 2 { // the second time finds the shape of the first
			got, err := m.Match(fields)
			if !slices.Equal(got, c.want) || (err != nil) != (c.refusal != "") || (err != nil && !strings.Contains(err.Error(), c.refusal)) {
				t.Errorf("%q gives %v, %v; want %v, %q", c.fields, got, err, c.want, c.refusal)
			}
		}
	}
}

// A column that is neither matched nor listed would keep the value of the record before.
func TestEveryColumnIsMatchedOrUnfilled(t *testing.T) {
	columns := []string{"a_b", "AB", "c", ""}
	shapes := []string{"", "c", "c c", "a_b AB c", "ab c", "C c_ AB", "C x", "c " + strings.Repeat("x", 300<<10)}
	for _, skips := range []bool{false, true} {
		m := typed.NewMatcher(columns)
		m.SkipAmbiguous = skips
		match := func(shape string) {
			var fields []typed.Field
			for name := range strings.FieldsSeq(shape) {
				fields = append(fields, typed.Field{Name: []byte(name)})
			}
			to, _ := m.Match(fields) // an error matches nothing
			for column := range columns {
				if slices.Contains(to, column) == slices.Contains(m.Unfilled(), column) {
					t.Fatalf("%.20q fills %v, and leaves %v", shape, to, m.Unfilled())
				}
			}
		}
		for _, first := range shapes {
			for _, second := range shapes {
				match(first)
				match(second)
			}
		}
	}
}

package byname

import (
	"fmt"
	"slices"
	"strings"

	"forebay/internal/notice"
	"forebay/internal/typed"
)

// Spelled is a column that fields can fill.
type Spelled struct {
	Column string
	// Field is the only spelling that the column accepts, because addColumns created the column for
	// it. It is "" if the column accepts every spelling of its name.
	Field string
}

func (s Spelled) spelling() string {
	if s.Field == "" {
		return s.Column
	}
	return s.Field
}

// Split is a field whose values go to two columns, depending on how a record spells its name.
type Split struct{ First, Second Spelled }

// Splits finds each column that addColumns has created for a further spelling of a field. It omits
// the fields that the setting separateSpellings names.
func Splits(columns []Spelled, separate []string) (splits []Split) {
	first := map[string]Spelled{}
	for _, c := range columns {
		if c.Field == "" && !IsOrigin(c.Column) {
			first[fieldIdentity(c.Column)] = c
		}
	}
	for _, c := range columns {
		if c.Field == "" {
			continue
		}
		identity := fieldIdentity(c.Field)
		other, known := first[identity]
		if !known {
			first[identity] = c
		} else if !slices.ContainsFunc(separate, func(name string) bool { return fieldIdentity(name) == identity }) {
			splits = append(splits, Split{other, c})
		}
	}
	return splits
}

// SameField reports whether two names are spellings of one field.
func SameField(a, b string) bool { return fieldIdentity(a) == fieldIdentity(b) }

// fieldIdentity ignores case and underscores, except a leading one: records often have both id and
// _id, and those are different fields.
func fieldIdentity(name string) string {
	if strings.HasPrefix(name, "_") {
		return "_" + typed.Fold(name)
	}
	return typed.Fold(name)
}

// Warning is the notice about a split.
func (s Split) Warning(table string) notice.Notice {
	return notice.Notice{
		Code: notice.FieldSpellings, Subject: notice.Subject{Table: table, Column: s.Second.Column},
		Message: fmt.Sprintf("table %q stores the field %q in column %q, and the differently spelled field %q in column %q",
			table, s.First.spelling(), s.First.Column, s.Second.spelling(), s.Second.Column),
		Next: fmt.Sprintf("If they are the same field, add { name = %[2]q } to mapping.columns, copy the values of %[3]q into %[2]q, and drop %[3]q. "+
			"If they are different fields, set separateSpellings = [%[1]q]", s.First.spelling(), s.First.Column, s.Second.Column),
	}
}

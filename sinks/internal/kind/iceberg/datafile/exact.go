package datafile

import (
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strconv"

	"github.com/apache/iceberg-go"

	"forebay/internal/typed"
	"forebay/internal/typed/infer"
	"forebay/sinks/parquet"
)

const (
	// exactSuffix ends the name of an exact column, which stores as text the numbers that do not
	// fit another column. It is needed because Iceberg can neither widen a long nor change the
	// scale of a decimal.
	exactSuffix = "_exact"
	// maxRoundedBytes limits the length of a number that is rounded to fit a decimal column.
	maxRoundedBytes = 1000
)

// guessedField returns a new field whose type is inferred from the values that were seen.
func guessedField(name string, seen infer.Values) iceberg.NestedField {
	f := iceberg.NestedField{Name: name, Type: typeOfValues(seen)}
	switch f.Type.(type) {
	case iceberg.Int64Type, iceberg.DecimalType, iceberg.Float64Type:
		f.Doc = guessComment
	}
	return f
}

// bindExact finds the exact columns and excludes them from field matching. It also marks the
// columns that may use an exact column.
func (b *binding) bindExact() {
	for _, c := range b.columns {
		c.exact = slices.IndexFunc(b.columns, func(o *column) bool { return o.cell < 0 && o.field.Doc != "" && isExactOf(o.field, c.field.ID) })
		c.usesExact = b.mayUseExact(c) && (c.exact >= 0 || b.addsFieldColumns())
		if c.exact >= 0 {
			b.columns[c.exact].isExact = true
		}
		for i := range b.names {
			if b.owners[i] == c.exact {
				b.names[i] = ""
			}
		}
	}
}

func (b *binding) mayUseExact(c *column) bool {
	stated := b.ExactColumns != nil
	isDisabled := stated && !*b.ExactColumns
	identifies := c.key || c.version || b.table.identifiesWithin(c.field)
	isNumeric := c.guarded != typed.Null && c.guarded != typed.Bool
	switch {
	case isDisabled, c.usesRest, identifies:
		return false
	case c.members != nil:
		return true
	case c.field.Required, c.from.typ != nil, !isNumeric:
		return false
	}
	return stated || isGuess(c.field)
}

// needsExact reports whether v belongs in the exact column, given the error that admit returned for
// it.
func (c *column) needsExact(v *typed.Value, refused error) bool {
	misfits := refused != nil && !errors.Is(refused, ErrOutgrown) && !errors.Is(refused, errNoText)
	if !c.usesExact || !misfits {
		return false
	}
	return c.members != nil || v.IsNumber()
}

// admitWithExact calls admit, and stores a misfit in the exact column instead of refusing the row.
func (s *shaper) admitWithExact(i int) (refused error) {
	c, v := s.columns[i], &s.values[i]
	original := *v
	if refused = s.admit(i, v); !c.needsExact(&original, refused) {
		return refused
	}
	if c.exact < 0 {
		return ErrOutgrown
	}
	s.values[c.exact] = typed.Value{Class: typed.Text, Bytes: original.AppendText(nil)}
	if c.members != nil {
		v.Bytes = s.inspector.appendStorable(nil, c.members, *v)
	} else {
		*v = nearest(s.schema, i, c.field.Type, original)
	}
	return nil
}

// nearest returns what a column of type t stores in place of a misfit: the rounded number if that
// fits, and otherwise null. A fraction is never rounded to an integer.
func nearest(schema *parquet.Schema, column int, t iceberg.Type, v typed.Value) typed.Value {
	if !v.IsNumber() {
		return typed.Value{}
	}
	if t, ok := t.(iceberg.DecimalType); ok && t.Scale() > 0 {
		v = roundedTo(t.Scale(), string(v.AppendText(nil)))
	}
	if _, err := schema.Plain(nil, column, &v); err != nil {
		return typed.Value{}
	}
	return v
}

// roundedTo rounds a number to the given decimal places. It returns null for a number outside the
// range of a float, because expanding its digits could use a lot of memory.
func roundedTo(places int, number string) typed.Value {
	if f, err := strconv.ParseFloat(number, 64); err != nil || f == 0 || len(number) > maxRoundedBytes {
		return typed.Value{}
	}
	exact, ok := new(big.Rat).SetString(number)
	if !ok {
		return typed.Value{}
	}
	return typed.Value{Class: typed.Decimal, Bytes: []byte(exact.FloatString(places))}
}

// addExact adds an exact column for the given column.
func (p *proposal) addExact(of iceberg.NestedField) {
	name := p.freeName(of.Name + exactSuffix)
	p.added = append(p.added, iceberg.NestedField{Name: name, Type: iceberg.StringType{}, Doc: fmt.Sprintf(exactComment, of.ID)})
	p.taken = append(p.taken, name)
}

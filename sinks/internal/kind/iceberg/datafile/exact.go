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
	// exactSuffix ends the name of an exact column. That holds, as text, the numbers that another
	// column cannot, because Iceberg changes neither a long nor the places of a decimal.
	exactSuffix = "_exact"
	// maxRoundedBytes bounds the numbers that are rounded for a decimal.
	maxRoundedBytes = 1000
)

// guessedField returns a new field whose values tell its type.
func guessedField(name string, seen infer.Values) iceberg.NestedField {
	f := iceberg.NestedField{Name: name, Type: typeOfValues(seen)}
	switch f.Type.(type) {
	case iceberg.Int64Type, iceberg.DecimalType, iceberg.Float64Type:
		f.Doc = guessComment
	}
	return f
}

// bindExact finds the exact columns, which take no field, and the columns that may use one.
func (b *binding) bindExact() {
	for _, c := range b.columns {
		c.exact = slices.IndexFunc(b.columns, func(o *column) bool { return o.cell < 0 && o.field.Doc != "" && isExactOf(o.field, c.field.ID) })
		c.usesExact = b.mayUseExact(c) && (c.exact >= 0 || b.takesFields())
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
	switch {
	case stated && !*b.ExactColumns, c.usesRest, c.key, c.version, b.table.identifiesWithin(c.field):
		return false
	case c.members != nil:
		return true
	case c.field.Required, c.from.typ != nil, c.guarded == typed.Null, c.guarded == typed.Bool:
		return false
	}
	return stated || isGuess(c.field)
}

// needsExact tells whether the exact column takes a value for which admit has returned refused.
func (c *column) needsExact(v *typed.Value, refused error) bool {
	misfits := refused != nil && !errors.Is(refused, ErrOutgrown) && !errors.Is(refused, errNoText)
	return c.usesExact && misfits && (c.members != nil || v.IsNumber())
}

// admitWithExact is admit for a column that gives its misfits to an exact column.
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
		v.Bytes = s.inspector.appendHeld(nil, c.members, *v)
	} else {
		*v = nearest(s.schema, i, c.field.Type, original)
	}
	return nil
}

// nearest returns what a column of type t keeps of a misfit: the rounded number, or else null. A
// fraction is not rounded to a whole number.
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

// roundedTo returns null for a number beyond a float's range, whose digits could take much memory.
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

// addExact adds the exact column of another.
func (p *proposal) addExact(of iceberg.NestedField) {
	name := p.freeName(of.Name + exactSuffix)
	p.added = append(p.added, iceberg.NestedField{Name: name, Type: iceberg.StringType{}, Doc: fmt.Sprintf(exactComment, of.ID)})
	p.taken = append(p.taken, name)
}

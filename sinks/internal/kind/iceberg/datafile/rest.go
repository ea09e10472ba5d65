package datafile

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"forebay/internal/typed"
	"forebay/sinks/internal/rest"
	"forebay/sinks/internal/tabular"
)

// checkRest validates the settings that refer to the mapping.rest column.
func (l *layout) checkRest() error {
	if l.rest == nil {
		return nil
	}
	switch c := l.cells[l.rest.Index]; {
	case originOf(c.Name) != "" || slices.Contains(reserved(), strings.ToLower(c.Name)):
		return fmt.Errorf(`mapping.rest is %q, which is a reserved name in an Iceberg table; choose a different name, such as "_rest"`, c.Name)
	case c.partitions:
		return badKey("partitionBy", "cannot partition by %q, because it is the mapping.rest column; partition by other columns", c.Name)
	case c.typ != iceberg.StringType{}:
		return badKey("types."+c.Name, `must be "string", because this is the mapping.rest column`)
	}
	return nil
}

// isRest reports whether a cell of the mapping is its rest column.
func (l *layout) isRest(cell int) bool { return l.rest != nil && cell == l.rest.Index }

// bindRest checks the table's rest column, and marks the columns that may use it.
func (b *binding) bindRest() error {
	if b.rest == nil {
		return nil
	}
	for _, c := range b.columns {
		f := c.field
		role := tabular.Role{
			IsRequired: f.Required,
			Identifies: c.key || c.version || b.table.identifiesWithin(f),
			IsOrigin:   originOf(f.Name) != "" || c.origin != "",
		}
		if !b.isRest(c.cell) {
			c.usesRest = role.UsesRest(b.rest)
		} else if role.IsRequired || role.Identifies || !f.Type.Equals(iceberg.StringType{}) {
			return fmt.Errorf("the mapping.rest column %q must be an optional string that is not used for partitioning. "+
				"Delivery is on hold until you alter the table or choose a different column", f.Name)
		}
	}
	return nil
}

// identifiesWithin reports whether identifiesBy is true for a field, or for one of a struct's
// members.
func (t *Table) identifiesWithin(f iceberg.NestedField) bool {
	if inner, ok := f.Type.(*iceberg.StructType); ok {
		return slices.ContainsFunc(inner.FieldList, t.identifiesWithin)
	}
	return t.identifiesBy(f.ID)
}

func (s *shaper) hasRest() bool { return s.binder.Rest != nil }

// RestFiller lets package format retry a record, and count its misfits. It requires mapping.rest.
func (s *shaper) RestFiller() *rest.Filler { return s.binder.Rest }

// admitWithRest calls admit, and stores a misfit in the rest column instead of refusing the row.
func (s *shaper) admitWithRest(i int) (refused error) {
	c, v := s.columns[i], &s.values[i]
	original := *v
	refused = s.admit(i, v)
	if errors.Is(refused, ErrOutgrown) {
		return refused
	}
	isNumberForGuessedBool := c.guarded == typed.Bool && c.from.typ == nil && v.IsNumber()
	if refused == nil && !isNumberForGuessedBool {
		var fitsExactly bool
		*v, fitsExactly = s.binder.Rest.Fit(s.valueChecker(), i, v)
		if fitsExactly && (!c.checksMappedType || !c.from.Rounds(&original)) {
			return nil
		}
		return s.binder.KeepMisfit(i, &original)
	}
	keepsNearestFloat := c.guarded == typed.Float && s.valueChecker().Rounds(i, v)
	if !keepsNearestFloat {
		*v = typed.Value{}
	}
	return s.binder.KeepMisfit(i, &original)
}

// fillRest sets the value of the rest column. It must be called after check.
func (s *shaper) fillRest() (refused error) {
	s.binder.DropAwaited()
	if refused = s.binder.KeepUnstored(); refused != nil {
		return refused
	}
	s.values[s.restColumn] = s.binder.TakeRest()
	return nil
}

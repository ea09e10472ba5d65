package planning

import (
	"testing"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// withDecimals is a dialect that converts strictly, and gives every new column a decimal type.
type withDecimals struct{ sqlmodel.Dialect }

func (withDecimals) Fit(c *sqlmodel.Column, v *typed.Value) error {
	return typed.Convert(&c.Type, &c.Rules, v)
}

func (withDecimals) Type(*sqlmodel.Column, string) (typed.Type, error) {
	return typed.Type{SQL: "numeric", Class: typed.Decimal}, nil
}

// The trial of a rewind surveys a planned table, which omits the mapping's columns that await their
// first value. The position of a cell then differs from the position of its column.
func TestSurveyWidensAColumnListedAfterOneThatAwaitsItsValue(t *testing.T) {
	l := &sqlmodel.Layout{
		Dialect: withDecimals{}, Traits: sqlmodel.Traits{Server: true, AllClasses: true},
		Target: sqlmodel.Target{Mode: sqlmodel.Insert, AddColumns: true}, HasFields: true, IsMapped: true,
	}
	for i, name := range []string{"awaited", "amount"} {
		c := sqlmodel.Column{Name: name, Kind: colkind.Any.Name()}
		sqlmodel.BindingOf(&c).Cell = i + 1
		l.Columns = append(l.Columns, c)
	}
	integer := typed.Type{SQL: "bigint", Class: typed.Int}
	table, err := DryPlan(l, "t", &sqlmodel.Stored{Columns: []sqlmodel.StoredColumn{
		{Name: "amount", Type: integer, Nullable: true},
		{Name: "other", Type: integer, Nullable: true},
	}})
	if err != nil || len(table.Columns) != 2 {
		t.Fatalf("planned %+v, %v; want only the stored columns", table, err)
	}

	s := NewSurvey(l, table)
	s.Add(&sinks.Row{Cells: []typed.Value{{Class: typed.Absent}, {Class: typed.Decimal, Bytes: []byte("1.5")}}})

	changes := s.Widenings(table)
	if len(changes) != 1 {
		t.Fatalf("got %d changes, want 1", len(changes))
	}
	if c := changes[0]; c.ID() != "amount numeric" || c.Optional {
		t.Errorf("got %q (optional: %t), want a required change of amount to numeric", c.ID(), c.Optional)
	}
}

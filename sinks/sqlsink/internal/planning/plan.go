package planning

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/byname"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// PreviewFiller returns a filler for a proposed table that has a column for every field of one row.
func PreviewFiller(l *sqlmodel.Layout, row *sinks.Row) (*Filler, error) {
	found := newSurvey(l, l.NewTable(l.Target.Table), true)
	found.Add(row)
	// Propose returns both a table and an error if the sink could not create the table. The preview
	// ignores that error, because the table may already exist.
	t, err := found.Propose()
	if t == nil {
		return nil, err
	}
	f := NewFiller(l, t)
	if row.Delete && len(sqlmodel.KeyNames(t)) == 0 { // any value may belong to the primary key
		values, _ := f.appendRow(nil, row, true) // Chunk.Add reports the error
		for i := range values {
			t.Columns[i].Key = !values[i].IsNil() && values[i].Class != typed.Unchanged && !byname.IsOrigin(t.Columns[i].Name)
		}
		f.findKeyFields()
	}
	return f, nil
}

// AuditedTable is [FieldTable] with only the columns that a delivery fills. It omits a column of
// the mapping that has not been added yet, because the values of such a column belong in the rest
// column.
func AuditedTable(l *sqlmodel.Layout, name string, stored *sqlmodel.Stored) *sqlmodel.Table {
	t := FieldTable(l, name, stored)
	if l.Rest != nil {
		t.Columns = slices.DeleteFunc(t.Columns, func(c sqlmodel.Column) bool {
			return sqlmodel.StoredOf(&c) == nil && !sqlmodel.IsRest(&c) && AwaitsValue(l, &c)
		})
	}
	return t
}

// Plan returns the table, and the statements that must run before the table can accept rows. stored
// is nil if the table does not exist. The error is a [sqlmodel.Misfit]. If the record's fields fill
// the columns, the statements depend on a batch, and Plan returns [ErrUndefined] to ask for a
// survey.
func Plan(l *sqlmodel.Layout, tx sqlmodel.Definer, name string, stored *sqlmodel.Stored) (t *sqlmodel.Table, changes []string, err error) {
	if stored != nil {
		if err := checkFlag(l, stored); err != nil {
			return nil, nil, err
		}
	}
	t = l.NewTable(name)
	switch {
	case stored == nil && !l.Target.Create:
		return nil, nil, sqlmodel.Misfit.Mark(errors.New("the table does not exist and create = false"))
	case stored == nil && l.HasFields:
		return nil, nil, ErrNotYet
	case l.HasFields:
		t, err = PlanFields(l, name, stored)
		if err == nil { // the columns that are not stored await their first value
			t.Columns = slices.DeleteFunc(t.Columns, func(c sqlmodel.Column) bool { return sqlmodel.StoredOf(&c) == nil })
		}
		return t, nil, err
	case stored == nil:
		return t, []string{tx.CreateSQL(t)}, nil
	case stored.Unfit != "":
		return nil, nil, sqlmodel.Misfit.Mark(errors.New(stored.Unfit))
	}
	t.Stored = stored
	for i := range t.Columns {
		c := &t.Columns[i]
		sqlmodel.BindingOf(c).Stored = sqlmodel.FindStored(stored, c.Name)
		switch is := sqlmodel.StoredOf(c); {
		case is == nil && l.Target.AddColumns && !c.Key:
			changes = append(changes, tx.AddSQL(t, c))
		case is == nil && l.Traits.Server:
			return nil, nil, errNoColumn(c)
		case is == nil:
			continue // SQLite may hide the column, so Prepare checks it
		case l.Traits.Server:
			c.Name = is.Name
			c.Type = is.Type
			c.MayBeUnset = is.Nullable && c.Update != ""
		default:
			c.MayBeUnset = is.Nullable && c.Update != "" && l.Target.AddColumns
		}
	}
	if err := checkKey(l, t); err != nil {
		return nil, nil, err
	}
	return t, changes, nil
}

func errNoColumn(c *sqlmodel.Column) error {
	if c.Key {
		return sqlmodel.Misfit.Mark(fmt.Errorf("the table has no column named %s, which is part of the key", c.Name))
	}
	return sqlmodel.Misfit.Mark(fmt.Errorf("the table has no column named %s: add the column, or set addColumns = true", c.Name))
}

// checkKey fails if no index enforces Target.Key. For SQLite, Prepare performs that check.
func checkKey(l *sqlmodel.Layout, t *sqlmodel.Table) error {
	isKey := func(x sqlmodel.Index) bool { return x.Covers(t) && len(x.Columns) == len(l.Target.Key) }
	if l.Traits.Server && t.Mode != sqlmodel.Insert && !slices.ContainsFunc(t.Stored.Unique, isKey) {
		return sqlmodel.Misfit.Mark(fmt.Errorf("the table needs a primary key or a unique index on exactly (%s)", strings.Join(l.Target.Key, ", ")))
	}
	return nil
}

var (
	// ErrUndefined ends a transaction, so that a table can be created or altered before the next
	// one.
	ErrUndefined = errors.New("a table or column that the sink has just created is missing")
	// ErrNotYet is ErrUndefined for a table that must be created from the records' fields.
	ErrNotYet = fmt.Errorf("%w", ErrUndefined)
)

// DryPlan is [Plan] for a caller that runs no statements.
func DryPlan(l *sqlmodel.Layout, name string, stored *sqlmodel.Stored) (*sqlmodel.Table, error) {
	t, _, err := Plan(l, noStatements{}, name, stored)
	return t, err
}

// GrowableTable returns the table on which a survey is based, or nil if the sink may neither create
// nor alter the table. A table without a key is always surveyed, so that the sink can name the index
// that it needs. stored is nil if the table does not exist.
func GrowableTable(l *sqlmodel.Layout, name string, stored *sqlmodel.Stored) *sqlmodel.Table {
	if stored == nil && l.Target.Create {
		return l.NewTable(name)
	}
	if stored == nil || checkFlag(l, stored) != nil {
		return nil
	}
	t, err := PlanFields(l, name, stored) // the next pass reports a misfit
	if !l.Target.AddColumns && !errors.Is(err, ErrNoKeyIndex) {
		return nil
	}
	return t
}

// KnownTable returns the table that the sink would create, with only the columns that are known
// without a record.
func KnownTable(l *sqlmodel.Layout) *sqlmodel.Table {
	t := l.NewTable(l.Target.Table)
	if l.HasFields {
		_ = complete(l, t) // the error only says that no record has supplied a field
		if len(l.Target.Key) == 0 && t.Mode != sqlmodel.Insert {
			t.Mode = sqlmodel.Insert
			t.Deletes = false
		}
	}
	return t
}

// noStatements is the [sqlmodel.Definer] for a plan that is not executed.
type noStatements struct{ sqlmodel.Definer }

func (noStatements) CreateSQL(*sqlmodel.Table) string { return "" }

func (noStatements) AddSQL(*sqlmodel.Table, *sqlmodel.Column) string { return "" }

// ForeseenTable returns the table as the sink would use it, with the columns that it would first add.
func ForeseenTable(l *sqlmodel.Layout, name string, stored *sqlmodel.Stored) (*sqlmodel.Table, error) {
	t, err := DryPlan(l, name, stored)
	switch {
	case errors.Is(err, ErrNotYet):
		return l.NewTable(name), nil
	case errors.Is(err, ErrNoKeyIndex):
		return nil, sqlmodel.Misfit.Mark(errors.New(err.Error()))
	case err != nil && !errors.Is(err, ErrUndefined):
		return nil, err
	}
	for i := range t.Columns {
		if c := &t.Columns[i]; stored != nil && sqlmodel.StoredOf(c) == nil && !l.Target.AddColumns {
			return nil, errNoColumn(c)
		}
	}
	MarkKept(l, t)
	return t, nil
}

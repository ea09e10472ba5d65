package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"forebay/sinks"
	"forebay/sinks/internal/audited"
)

// Table is one table with the columns that the sink fills. If the table exists on a server, the
// columns take their names and types from its stored definition.
type Table struct {
	Name    string
	Mode    Mode
	Columns []Column
	// Deletes is true if a row may delete.
	Deletes bool
	// IgnoreDuplicates is [Target.IgnoreDuplicates].
	IgnoreDuplicates bool
	// Stored is the definition in the database. It is nil for a table that is yet to be made.
	Stored *Stored
	// Prepared belongs to [Tx.Prepare].
	Prepared any

	// findOrigin is nil unless a new table gets an index for the continuous audit.
	findOrigin func([]Column) audited.Origin

	// bits is nil until columnBits is called.
	bits []uint64
	// mergedRest counts the columns from 1, and is 0 unless rows change the stored rest column in part.
	mergedRest int
}

// Stored is the definition of a table in the database.
type Stored struct {
	// Name is the database's own spelling of the name.
	Name    string
	Columns []StoredColumn
	// Unique lists the indexes that can refuse a row.
	Unique []Index
	// Unfit says why rows in this table would not commit together with the ledger, or is "".
	Unfit string
	// Triggers is true if the table has triggers, or is at either end of a foreign key.
	Triggers bool
	// OnlyRefers is true if the table is known to have no triggers, and no foreign key refers to
	// it.
	OnlyRefers bool
	// Detail belongs to the dialect.
	Detail any
}

// StoredColumn is one column of a stored table.
type StoredColumn struct {
	Name string
	Type
	Nullable bool
	// HasDefault is true if the table has a value for a row that leaves the column out: a default
	// or a generated id.
	HasDefault bool
	// Computed is true if the table computes the column from others, so nobody can write it.
	Computed bool
	// Comment is the column's comment in the database.
	Comment string
	// FullType is the type with its length or precision, if Type.SQL leaves those out.
	FullType string
}

// Index is a unique index or an exclusion constraint.
type Index struct {
	Name string
	// Columns has "" for an expression and for a generated column.
	Columns []string
	// Whole is true if the index covers all rows, compares whole values for equality, and is not
	// deferred.
	Whole bool
	// Primary is true for the primary key.
	Primary bool
	// Bytewise is true if the index is known to treat two texts as equal only if their bytes are
	// equal. It saves a query when rows change parts of the rest column.
	Bytewise bool
}

// Covers tells whether the index has all columns of the table's key.
func (x *Index) Covers(t *Table) bool {
	return x.Whole && !slices.ContainsFunc(t.Columns, func(c Column) bool {
		return c.Key && !slices.Contains(x.Columns, c.Name)
	})
}

// IsKeyOf tells whether the index is on exactly the columns of the table's key.
func (x *Index) IsKeyOf(t *Table) bool { return x.Covers(t) && len(x.Columns) == len(t.keyNames()) }

// Concerns tells whether the values that the sink writes can cause a conflict in this index. For
// example, it is false for an index on a serial id.
func (x *Index) Concerns(t *Table) bool {
	return slices.Contains(x.Columns, "") ||
		slices.ContainsFunc(t.Columns, func(c Column) bool { return slices.Contains(x.Columns, c.Name) })
}

// Entangled tells whether a row's fate can depend on other rows.
func (t *Table) Entangled() bool {
	return t.Stored.Triggers || slices.ContainsFunc(t.Stored.Unique, func(x Index) bool { return x.Concerns(t) })
}

func (l *layout) newTable(name string) *Table {
	t := &Table{
		Name: name, Mode: l.target.Mode, Columns: slices.Concat(l.columns, l.flag), IgnoreDuplicates: l.target.IgnoreDuplicates,
		Deletes: l.target.DeleteOnNil || (l.changes && l.target.Mode == Upsert),
	}
	if l.isAudited && t.Mode == Insert {
		t.findOrigin = l.originIn
	}
	return t
}

// sameAs tells whether two definitions have the same columns, types and unique indexes. Either may
// be nil.
func (s *Stored) sameAs(other *Stored) bool {
	if s == nil || other == nil {
		return s == other
	}
	return s.Unfit == other.Unfit && slices.EqualFunc(s.Columns, other.Columns, func(a, b StoredColumn) bool {
		return a.Name == b.Name && a.SQL == b.SQL && a.required() == b.required()
	}) &&
		slices.EqualFunc(s.Unique, other.Unique, func(a, b Index) bool { return slices.Equal(a.Columns, b.Columns) })
}

// column finds a column by its exact name, or else ignoring case.
func (s *Stored) column(name string) *StoredColumn {
	i := slices.IndexFunc(s.Columns, func(c StoredColumn) bool { return c.Name == name })
	if i < 0 {
		i = slices.IndexFunc(s.Columns, func(c StoredColumn) bool { return SameName(c.Name, name) })
	}
	if i < 0 {
		return nil
	}
	return &s.Columns[i]
}

// plan returns the table, and the statements that must run before it takes rows. stored is nil if
// the table is missing. The error is a [Misfit]. Under fields, only a batch can tell the
// statements, and errUndefined asks for them.
func (l *layout) plan(tx Definer, name string, stored *Stored) (t *Table, changes []string, err error) {
	if stored != nil {
		if err := l.checkFlag(stored); err != nil {
			return nil, nil, err
		}
	}
	t = l.newTable(name)
	switch {
	case stored == nil && !l.target.Create:
		return nil, nil, Misfit.Mark(errors.New("the table does not exist and create = false"))
	case stored == nil && l.fields:
		return nil, nil, errNotYet
	case l.fields:
		t, err = l.planFields(name, stored)
		if err == nil { // the others await their first value
			t.Columns = slices.DeleteFunc(t.Columns, func(c Column) bool { return c.stored == nil })
		}
		return t, nil, err
	case stored == nil:
		return t, []string{tx.CreateSQL(t)}, nil
	case stored.Unfit != "":
		return nil, nil, Misfit.Mark(errors.New(stored.Unfit))
	}
	t.Stored = stored
	for i := range t.Columns {
		c := &t.Columns[i]
		c.stored = stored.column(c.Name)
		switch is := c.stored; {
		case is == nil && l.target.AddColumns && !c.Key:
			changes = append(changes, tx.AddSQL(t, c))
		case is == nil && l.traits.Server:
			return nil, nil, errNoColumn(c)
		case is == nil: // in a file database the column may be hidden; Prepare checks
		case l.traits.Server:
			c.Name, c.Type, c.MayBeUnset = is.Name, is.Type, is.Nullable && c.Update != ""
		default:
			c.MayBeUnset = is.Nullable && c.Update != "" && l.target.AddColumns
		}
	}
	if err := l.checkKey(t); err != nil {
		return nil, nil, err
	}
	return t, changes, nil
}

func errNoColumn(c *Column) error {
	if c.Key {
		return Misfit.Mark(fmt.Errorf("the table has no column named %s, which is part of the key", c.Name))
	}
	return Misfit.Mark(fmt.Errorf("the table has no column named %s: add the column, or set addColumns = true", c.Name))
}

// checkKey fails if no index enforces Target.Key. In a file, Prepare checks that.
func (l *layout) checkKey(t *Table) error {
	isKey := func(x Index) bool { return x.Covers(t) && len(x.Columns) == len(l.target.Key) }
	if l.traits.Server && t.Mode != Insert && !slices.ContainsFunc(t.Stored.Unique, isKey) {
		return Misfit.Mark(fmt.Errorf("the table needs a primary key or a unique index on exactly (%s)", strings.Join(l.target.Key, ", ")))
	}
	return nil
}

var (
	// errUndefined ends a transaction, so that a table can be made or changed before the next.
	errUndefined = errors.New("a table or column that the sink has just created is missing")
	// errNotYet is errUndefined for a table that is to be made of fields.
	errNotYet = fmt.Errorf("%w", errUndefined)
)

// bind returns a table that is ready for rows. In a file, it first makes or changes the table.
func (l *layout) bind(ctx context.Context, tx Tx, name string, stored *Stored) (*Table, error) {
	t, changes, err := l.plan(tx, name, stored)
	if err != nil {
		return nil, err
	}
	if len(changes) > 0 {
		if l.traits.Server {
			return nil, errUndefined
		}
		if err := l.define(ctx, tx, name, stored); err != nil {
			return nil, err
		}
		if stored, err = tx.Describe(ctx, name); err != nil {
			return nil, err
		}
		if t, _, err = l.plan(tx, name, stored); err != nil {
			return nil, err
		}
	}
	l.markKept(t)
	return t, tx.Prepare(ctx, t)
}

// define makes a table or adds its missing columns.
func (l *layout) define(ctx context.Context, tx Definer, name string, stored *Stored) error {
	_, changes, err := l.plan(tx, name, stored)
	if stored == nil && err == nil {
		if err := l.warnOfNamesake(ctx, tx, name); err != nil {
			return err
		}
	}
	for _, statement := range changes {
		switch err := tx.Define(ctx, statement); {
		case err != nil && stored == nil:
			return fmt.Errorf("creating the table: %w", err)
		case err != nil:
			return fmt.Errorf("adding a column: %w", err)
		case stored != nil:
			l.logger.Info("added a column to the table", "table", name, "statement", statement)
		case name != l.target.Table:
			l.logger.Info("created a table", "table", name)
		}
	}
	return err
}

func errRemoved(table string) error {
	return sinks.Reopen(fmt.Errorf("the table was dropped while the sink was open: no such table: %s", table))
}

// mergedColumn returns the index of the rest column if each row changes only those of its stored
// members that the row names. Otherwise it returns -1.
func mergedColumn(t *Table) int { return t.mergedRest - 1 }

// setMergedColumn sets the result of [mergedColumn].
func setMergedColumn(t *Table, column int) { t.mergedRest = column + 1 }

// dryPlan is [layout.plan] for a caller that runs no statements.
func (l *layout) dryPlan(name string, stored *Stored) (*Table, error) {
	t, _, err := l.plan(noStatements{}, name, stored)
	return t, err
}

// growableTable returns the table on which a survey is based, or nil for a table that the sink leaves
// as it is. stored is nil if the table is missing.
func (l *layout) growableTable(name string, stored *Stored) *Table {
	if stored == nil && l.target.Create {
		return l.newTable(name)
	}
	if stored == nil || !l.target.AddColumns || l.checkFlag(stored) != nil {
		return nil
	}
	t, _ := l.planFields(name, stored) // the next pass reports a misfit
	return t
}

// knownTable returns the table that the sink would create, with only the columns that are known
// without a record.
func (l *layout) knownTable() *Table {
	t := l.newTable(l.target.Table)
	if l.fields {
		_ = l.complete(t) // the error is about records
		if len(l.target.Key) == 0 && t.Mode != Insert {
			t.Mode = Insert
			t.Deletes = false
		}
	}
	return t
}

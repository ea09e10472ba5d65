package planning

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"forebay/internal/typed/colkind"
	"forebay/sinks/internal/byname"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// FieldTable returns a table with the mapping's columns, followed by all other writable columns of
// the stored table.
func FieldTable(l *sqlmodel.Layout, name string, stored *sqlmodel.Stored) *sqlmodel.Table {
	t := l.NewTable(name)
	t.Stored = stored
	bindListed(l, t)
	listed := t.Columns
	for i := range stored.Columns {
		is := &stored.Columns[i]
		taken := slices.ContainsFunc(listed, func(c sqlmodel.Column) bool { return sqlmodel.StoredOf(&c) == is })
		if !taken && !is.Computed && is.Name != sqlmodel.OwnID {
			c := sqlmodel.Column{Name: is.Name, Kind: colkind.Any.Name(), Rules: l.FieldRules}
			sqlmodel.BindingOf(&c).Stored = is
			sqlmodel.BindingOf(&c).Note = noteOf(l, is)
			t.Columns = append(t.Columns, c)
		}
	}
	applyNamed(l, t)
	for i := range t.Columns {
		c := &t.Columns[i]
		if sqlmodel.StoredOf(c) == nil {
			continue
		}
		c.Name = sqlmodel.StoredOf(c).Name
		c.MayBeUnset = sqlmodel.StoredOf(c).Nullable && c.Update != ""
		// SQLite's declared types are less specific than those in the settings.
		if l.Traits.Server || sqlmodel.TakesAnyType(c) {
			c.Type = sqlmodel.StoredOf(c).Type
		}
	}
	return t
}

// bindListed finds the stored column for each column of the mapping, first by exact name and then
// by other spellings. A stored column with a note is matched by the name of its field.
func bindListed(l *sqlmodel.Layout, t *sqlmodel.Table) {
	if len(t.Columns) == 0 {
		return
	}
	free := sqlmodel.StoredNames(t.Stored)
	for i := range free {
		free[i] = cmp.Or(noteOf(l, &t.Stored.Columns[i]).Field, free[i])
	}
	bind := func(c *sqlmodel.Column, at int) {
		if sqlmodel.StoredOf(c) == nil && at >= 0 && free[at] != "" {
			sqlmodel.BindingOf(c).Stored = &t.Stored.Columns[at]
			free[at] = ""
		}
	}
	for i := range t.Columns {
		if c := &t.Columns[i]; sqlmodel.GoesByOwnName(c) {
			own := sqlmodel.FindStored(t.Stored, c.Name)
			bind(c, slices.IndexFunc(t.Stored.Columns, func(is sqlmodel.StoredColumn) bool { return own != nil && is.Name == own.Name }))
		}
	}
	exactly := slices.Index[[]string]
	for _, find := range []func([]string, string) int{exactly, byname.LookUp} {
		for i := range t.Columns {
			if c := &t.Columns[i]; !sqlmodel.GoesByOwnName(c) {
				bind(c, find(free, c.Name))
			}
		}
	}
}

// applyNamed applies the settings key, version, update and types to the columns that they name.
func applyNamed(l *sqlmodel.Layout, t *sqlmodel.Table) {
	for _, n := range l.Named {
		if i := sqlmodel.LookUp(t, n.Name); i >= 0 {
			c := &t.Columns[i]
			c.Key = c.Key || n.Key
			c.Version = n.Version
			c.Update = n.Update
			if sqlmodel.BindingOf(&n).IsDeclared {
				c.Type = n.Type
				sqlmodel.BindingOf(c).IsDeclared = true
			}
		}
	}
}

// PlanFields is [Plan] for an existing table whose columns are filled by the record's fields. Its
// error is a [sqlmodel.Misfit], or [ErrUndefined] if addColumns must first add a column that the
// settings name, or [ErrNoKeyIndex].
func PlanFields(l *sqlmodel.Layout, name string, stored *sqlmodel.Stored) (*sqlmodel.Table, error) {
	if stored.Unfit != "" {
		return nil, sqlmodel.Misfit.Mark(errors.New(stored.Unfit))
	}
	t := FieldTable(l, name, stored)
	if err := checkRestColumn(l, t); err != nil {
		return nil, sqlmodel.Misfit.Mark(err)
	}
	lacking := lackingColumns(l, t)
	for i := range lacking {
		if c := &lacking[i]; c.Key || !l.Target.AddColumns {
			return nil, errNoColumn(c)
		}
	}
	if t.Mode != sqlmodel.Insert && len(l.Target.Key) == 0 {
		if err := TakePrimaryKey(l, t); err != nil && usesKeyIndex(l, t) {
			return t, ErrNoKeyIndex
		} else if err != nil {
			return nil, sqlmodel.Misfit.Mark(err)
		}
	} else if err := checkKey(l, t); err != nil {
		return nil, err
	}
	if len(lacking) > 0 {
		return t, ErrUndefined
	}
	return t, nil
}

// lackingColumns lists the columns that the settings need and the stored table does not have.
func lackingColumns(l *sqlmodel.Layout, t *sqlmodel.Table) []sqlmodel.Column {
	listed := slices.DeleteFunc(slices.Clone(t.Columns), func(c sqlmodel.Column) bool { return sqlmodel.StoredOf(&c) != nil || AwaitsValue(l, &c) })
	return append(listed, missingNamedColumns(l, t)...)
}

// AwaitsValue reports whether a column is created only when its first value shows its type.
func AwaitsValue(l *sqlmodel.Layout, c *sqlmodel.Column) bool {
	if c.NotNull() || c.Version {
		return false
	}
	return l.Target.AddColumns && sqlmodel.TakesAnyType(c)
}

// missingNamedColumns lists the fields of key, version and update that are not among a table's columns.
func missingNamedColumns(l *sqlmodel.Layout, t *sqlmodel.Table) []sqlmodel.Column {
	return slices.DeleteFunc(slices.Clone(l.Named), func(c sqlmodel.Column) bool {
		return (!c.NotNull() && !c.Version) || sqlmodel.LookUp(t, c.Name) >= 0
	})
}

// TakePrimaryKey marks the columns of the stored table's primary key as the key of t. For change
// events, a unique index may stand in for a missing primary key. It fails if the table has no such key
// that the sink can fill.
func TakePrimaryKey(l *sqlmodel.Layout, t *sqlmodel.Table) error {
	at := slices.IndexFunc(t.Stored.Unique, func(x sqlmodel.Index) bool { return x.Primary && x.Whole })
	if usesKeyIndex(l, t) {
		at = findKeyIndex(t)
	}
	if at < 0 {
		return errors.New("the table has no primary key that the sink can use: add one, or set key to the columns of a unique index")
	}
	names := sqlmodel.NamesOf(t.Columns)
	for _, name := range t.Stored.Unique[at].Columns {
		i := slices.Index(names, name)
		if i < 0 {
			return errors.New("the table's primary key cannot be filled from the record's fields: set key to the columns of a unique index")
		}
		switch c := &t.Columns[i]; {
		case c.Update != "" || c.Version:
			return fmt.Errorf("column %q is part of the table's primary key, so it cannot be used in update or version", name)
		case sqlmodel.BindingOf(c).Expression != "" && t.Deletes && l.Pattern != nil:
			// A delete is mapped before its table is known, so the expression would not run.
			return fmt.Errorf("primary key column %q is computed by an expression, so the key setting is required: set key to the primary key's columns", name)
		}
		t.Columns[i].Key = true
	}
	return nil
}

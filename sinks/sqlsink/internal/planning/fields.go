package planning

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"forebay/internal/typed/colkind"
	"forebay/sinks/internal/byname"
	"forebay/sinks/sqlsink/internal/model"
)

// FieldTable returns a table with the mapping's columns, followed by all other writable columns of
// the stored table.
func FieldTable(l *model.Layout, name string, stored *model.Stored) *model.Table {
	t := l.NewTable(name)
	t.Stored = stored
	bindListed(l, t)
	listed := t.Columns
	for i := range stored.Columns {
		is := &stored.Columns[i]
		taken := slices.ContainsFunc(listed, func(c model.Column) bool { return model.StoredOf(&c) == is })
		if !taken && !is.Computed && is.Name != model.OwnID {
			c := model.Column{Name: is.Name, Kind: colkind.Any.Name(), Rules: l.FieldRules}
			model.BindingOf(&c).Stored = is
			model.BindingOf(&c).Note = noteOf(l, is)
			t.Columns = append(t.Columns, c)
		}
	}
	applyNamed(l, t)
	for i := range t.Columns {
		c := &t.Columns[i]
		if model.StoredOf(c) == nil {
			continue
		}
		c.Name = model.StoredOf(c).Name
		c.MayBeUnset = model.StoredOf(c).Nullable && c.Update != ""
		// SQLite's declared types are less specific than those in the settings.
		if l.Traits.Server || model.TakesAnyType(c) {
			c.Type = model.StoredOf(c).Type
		}
	}
	return t
}

// bindListed finds the stored column for each column of the mapping, first by exact name and then
// by other spellings. A stored column with a note is matched by the name of its field.
func bindListed(l *model.Layout, t *model.Table) {
	if len(t.Columns) == 0 {
		return
	}
	free := model.StoredNames(t.Stored)
	for i := range free {
		free[i] = cmp.Or(noteOf(l, &t.Stored.Columns[i]).Field, free[i])
	}
	bind := func(c *model.Column, at int) {
		if model.StoredOf(c) == nil && at >= 0 && free[at] != "" {
			model.BindingOf(c).Stored = &t.Stored.Columns[at]
			free[at] = ""
		}
	}
	for i := range t.Columns {
		if c := &t.Columns[i]; model.GoesByOwnName(c) {
			own := model.FindStored(t.Stored, c.Name)
			bind(c, slices.IndexFunc(t.Stored.Columns, func(is model.StoredColumn) bool { return own != nil && is.Name == own.Name }))
		}
	}
	exactly := slices.Index[[]string]
	for _, find := range []func([]string, string) int{exactly, byname.LookUp} {
		for i := range t.Columns {
			if c := &t.Columns[i]; !model.GoesByOwnName(c) {
				bind(c, find(free, c.Name))
			}
		}
	}
}

// applyNamed applies the settings key, version, update and types to the columns that they name.
func applyNamed(l *model.Layout, t *model.Table) {
	for _, n := range l.Named {
		if i := model.LookUp(t, n.Name); i >= 0 {
			c := &t.Columns[i]
			c.Key = c.Key || n.Key
			c.Version = n.Version
			c.Update = n.Update
			if model.BindingOf(&n).IsDeclared {
				c.Type = n.Type
				model.BindingOf(c).IsDeclared = true
			}
		}
	}
}

// PlanFields is [Plan] for an existing table whose columns are filled by the record's fields. Its
// error is a [model.Misfit], or [ErrUndefined] if addColumns must first add a column that the
// settings name.
func PlanFields(l *model.Layout, name string, stored *model.Stored) (*model.Table, error) {
	if stored.Unfit != "" {
		return nil, model.Misfit.Mark(errors.New(stored.Unfit))
	}
	t := FieldTable(l, name, stored)
	if err := checkRestColumn(l, t); err != nil {
		return nil, model.Misfit.Mark(err)
	}
	lacking := lackingColumns(l, t)
	for i := range lacking {
		if c := &lacking[i]; c.Key || !l.Target.AddColumns {
			return nil, errNoColumn(c)
		}
	}
	if t.Mode != model.Insert && len(l.Target.Key) == 0 {
		if err := TakePrimaryKey(l, t); err != nil {
			return nil, model.Misfit.Mark(err)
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
func lackingColumns(l *model.Layout, t *model.Table) []model.Column {
	listed := slices.DeleteFunc(slices.Clone(t.Columns), func(c model.Column) bool { return model.StoredOf(&c) != nil || AwaitsValue(l, &c) })
	return append(listed, missingNamedColumns(l, t)...)
}

// AwaitsValue reports whether a column is created only when its first value shows its type.
func AwaitsValue(l *model.Layout, c *model.Column) bool {
	if c.NotNull() || c.Version {
		return false
	}
	return l.Target.AddColumns && model.TakesAnyType(c)
}

// missingNamedColumns lists the fields of key, version and update that are not among a table's columns.
func missingNamedColumns(l *model.Layout, t *model.Table) []model.Column {
	return slices.DeleteFunc(slices.Clone(l.Named), func(c model.Column) bool {
		return (!c.NotNull() && !c.Version) || model.LookUp(t, c.Name) >= 0
	})
}

// TakePrimaryKey marks the columns of the stored table's primary key as the key of t. It fails if
// the table has no primary key that the sink can fill.
func TakePrimaryKey(l *model.Layout, t *model.Table) error {
	at := slices.IndexFunc(t.Stored.Unique, func(x model.Index) bool { return x.Primary && x.Whole })
	if at < 0 {
		return errors.New("the table has no primary key that the sink can use: add one, or set key to the columns of a unique index")
	}
	names := model.NamesOf(t.Columns)
	for _, name := range t.Stored.Unique[at].Columns {
		i := slices.Index(names, name)
		if i < 0 {
			return errors.New("the table's primary key cannot be filled from the record's fields: set key to the columns of a unique index")
		}
		switch c := &t.Columns[i]; {
		case c.Update != "" || c.Version:
			return fmt.Errorf("column %q is part of the table's primary key, so it cannot be used in update or version", name)
		case model.BindingOf(c).Expression != "" && t.Deletes && l.Pattern != nil:
			// A delete is mapped before its table is known, so the expression would not run.
			return fmt.Errorf("primary key column %q is computed by an expression, so the key setting is required: set key to the primary key's columns", name)
		}
		t.Columns[i].Key = true
	}
	return nil
}

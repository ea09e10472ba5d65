package sqlsink

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"forebay/internal/typed"
	"forebay/sinks/internal/byname"
)

// ownID is the column that a dialect may add to a new table as its primary key.
const ownID = "forebay_id"

func namesOf(columns []Column) []string {
	names := make([]string, len(columns))
	for i := range columns {
		names[i] = columns[i].Name
	}
	return names
}

func (s *Stored) names() []string {
	names := make([]string, len(s.Columns))
	for i := range s.Columns {
		names[i] = s.Columns[i].Name
	}
	return names
}

// columnNamed takes the exact name of one of the table's columns.
func (t *Table) columnNamed(name string) *Column {
	return &t.Columns[slices.IndexFunc(t.Columns, func(c Column) bool { return c.Name == name })]
}

func (t *Table) keyNames() []string {
	return namesOf(slices.DeleteFunc(slices.Clone(t.Columns), func(c Column) bool { return !c.Key }))
}

// fieldTable returns the mapping's columns, and after them all others that can be written.
func (l *layout) fieldTable(name string, stored *Stored) *Table {
	t := l.newTable(name)
	t.Stored = stored
	l.bindListed(t)
	listed := t.Columns
	for i := range stored.Columns {
		is := &stored.Columns[i]
		taken := slices.ContainsFunc(listed, func(c Column) bool { return c.stored == is })
		if !taken && !is.Computed && is.Name != ownID {
			c := Column{Name: is.Name, Kind: "any", Rules: l.fieldRules}
			c.stored = is
			c.note = l.noteOf(is)
			t.Columns = append(t.Columns, c)
		}
	}
	l.applyNamed(t)
	for i := range t.Columns {
		c := &t.Columns[i]
		if c.stored == nil {
			continue
		}
		c.Name, c.MayBeUnset = c.stored.Name, c.stored.Nullable && c.Update != ""
		if l.traits.Server || c.takesAnyType() { // a file's types say less than the settings
			c.Type = c.stored.Type
		}
	}
	return t
}

// bindListed finds the stored column for each of the mapping's: by exact names first, and then
// loosely. A column with a note goes by the name of its field.
func (l *layout) bindListed(t *Table) {
	if len(t.Columns) == 0 {
		return
	}
	free := t.Stored.names()
	for i := range free {
		free[i] = cmp.Or(l.noteOf(&t.Stored.Columns[i]).field, free[i])
	}
	bind := func(c *Column, at int) {
		if c.stored == nil && at >= 0 && free[at] != "" {
			c.stored = &t.Stored.Columns[at]
			free[at] = ""
		}
	}
	for i := range t.Columns {
		if c := &t.Columns[i]; c.goesByOwnName() {
			own := t.Stored.column(c.Name)
			bind(c, slices.IndexFunc(t.Stored.Columns, func(is StoredColumn) bool { return own != nil && is.Name == own.Name }))
		}
	}
	exactly := slices.Index[[]string]
	for _, find := range []func([]string, string) int{exactly, byname.LookUp} {
		for i := range t.Columns {
			if c := &t.Columns[i]; !c.goesByOwnName() {
				bind(c, find(free, c.Name))
			}
		}
	}
}

// applyNamed gives the columns of fields what the settings say about them.
func (l *layout) applyNamed(t *Table) {
	for _, n := range l.named {
		if i := t.lookUp(n.Name); i >= 0 {
			c := &t.Columns[i]
			c.Key, c.Version, c.Update = c.Key || n.Key, n.Version, n.Update
			if n.declared {
				c.Type, c.declared = n.Type, true
			}
		}
	}
}

// planFields is plan for an existing table under fields. Its error is a [Misfit], or errUndefined
// if addColumns must first add a column that the settings name.
func (l *layout) planFields(name string, stored *Stored) (*Table, error) {
	if stored.Unfit != "" {
		return nil, Misfit.Mark(errors.New(stored.Unfit))
	}
	t := l.fieldTable(name, stored)
	if err := l.checkRestColumn(t); err != nil {
		return nil, Misfit.Mark(err)
	}
	lacking := l.lacking(t)
	for i := range lacking {
		if c := &lacking[i]; c.Key || !l.target.AddColumns {
			return nil, errNoColumn(c)
		}
	}
	if t.Mode != Insert && len(l.target.Key) == 0 {
		if err := l.takePrimaryKey(t); err != nil {
			return nil, Misfit.Mark(err)
		}
	} else if err := l.checkKey(t); err != nil {
		return nil, err
	}
	if len(lacking) > 0 {
		return t, errUndefined
	}
	return t, nil
}

// lacking lists the columns that the settings need and the stored table does not have.
func (l *layout) lacking(t *Table) []Column {
	listed := slices.DeleteFunc(slices.Clone(t.Columns), func(c Column) bool { return c.stored != nil || l.awaitsValue(&c) })
	return append(listed, l.unplaced(t)...)
}

// awaitsValue tells whether a column is made only once a value has told its type.
func (l *layout) awaitsValue(c *Column) bool {
	return l.target.AddColumns && c.takesAnyType() && !c.NotNull() && !c.Version
}

// unplaced lists the fields of key, version and update that are not among a table's columns.
func (l *layout) unplaced(t *Table) []Column {
	return slices.DeleteFunc(slices.Clone(l.named), func(c Column) bool {
		return (!c.NotNull() && !c.Version) || t.lookUp(c.Name) >= 0
	})
}

func (l *layout) takePrimaryKey(t *Table) error {
	at := slices.IndexFunc(t.Stored.Unique, func(x Index) bool { return x.Primary && x.Whole })
	if at < 0 {
		return errors.New("the table has no primary key that the sink can use: add one, or set key to the columns of a unique index")
	}
	names := namesOf(t.Columns)
	for _, name := range t.Stored.Unique[at].Columns {
		i := slices.Index(names, name)
		if i < 0 {
			return errors.New("the table's primary key cannot be filled from the record's fields: set key to the columns of a unique index")
		}
		switch c := &t.Columns[i]; {
		case c.Update != "" || c.Version:
			return fmt.Errorf("column %q is part of the table's primary key, so it cannot be used in update or version", name)
		case c.expression != "" && t.Deletes && l.names != nil:
			// A delete is mapped before its table is known, so the expression would not run.
			return fmt.Errorf("primary key column %q is computed by an expression, so the key setting is required: set key to the primary key's columns", name)
		}
		t.Columns[i].Key = true
	}
	return nil
}

// newMatcher returns the matcher for a table's fields. The numbers after those of the table's
// columns stand for computed columns, whose fields are neither written nor missed.
func (l *layout) newMatcher(t *Table) *typed.Matcher {
	names := make([]string, len(t.Columns))
	for i := range t.Columns {
		if c := &t.Columns[i]; c.cell == 0 && !c.MarksDeleted && !byname.IsOrigin(c.Name) {
			names[i] = c.fieldName()
		}
	}
	if t.Stored != nil {
		for _, c := range t.Stored.Columns {
			if c.Computed && c.Name != ownID {
				names = append(names, c.Name)
			}
		}
	}
	m := typed.NewMatcher(names)
	m.SkipAmbiguous = l.rest != nil
	for i := range t.Columns {
		if t.Columns[i].note.field != "" {
			m.RequireExact(i)
		}
	}
	return m
}

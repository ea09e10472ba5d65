package sqlsink

import (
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

func (t *Table) keyNames() []string {
	return namesOf(slices.DeleteFunc(slices.Clone(t.Columns), func(c Column) bool { return !c.Key }))
}

// fieldTable returns the mapping's columns, and after them all others that can be written.
func (l *layout) fieldTable(name string, stored *Stored) *Table {
	t := l.newTable(name)
	t.Stored = stored
	free := stored.names()
	for _, loosely := range []bool{false, true} {
		for i := range t.Columns {
			c := &t.Columns[i]
			if at := byname.LookUp(free, c.Name); c.stored == nil && at >= 0 && (loosely || free[at] == c.Name) {
				c.stored, free[at] = &stored.Columns[at], ""
			}
		}
	}
	for i := range stored.Columns {
		if is := &stored.Columns[i]; free[i] != "" && !is.Computed && is.Name != ownID {
			t.Columns = append(t.Columns, Column{Name: is.Name, Kind: "any", Rules: l.fieldRules, stored: is})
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

// applyNamed gives the columns of fields what the settings say about them.
func (l *layout) applyNamed(t *Table) {
	names := namesOf(t.Columns)
	for _, n := range l.named {
		if i := byname.LookUp(names, n.Name); i >= 0 {
			c := &t.Columns[i]
			if c.Key, c.Version, c.Update = c.Key || n.Key, n.Version, n.Update; n.declared {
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
	return append(slices.DeleteFunc(slices.Clone(t.Columns), func(c Column) bool { return c.stored != nil }), l.unplaced(t)...)
}

// unplaced lists the fields of key, version and update that are not among a table's columns.
func (l *layout) unplaced(t *Table) []Column {
	names := namesOf(t.Columns)
	return slices.DeleteFunc(slices.Clone(l.named), func(c Column) bool {
		return !c.NotNull() && !c.Version || byname.LookUp(names, c.Name) >= 0
	})
}

func (l *layout) takePrimaryKey(t *Table) error {
	at := slices.IndexFunc(t.Stored.Unique, func(x Index) bool { return x.Primary && x.Whole })
	if at < 0 {
		return errors.New("it has no primary key that the sink can use: add one, or set key to the columns of a unique index")
	}
	names := namesOf(t.Columns)
	for _, name := range t.Stored.Unique[at].Columns {
		i := slices.Index(names, name)
		if i < 0 {
			return errors.New("no field can fill its primary key: set key to the columns of a unique index")
		}
		switch c := &t.Columns[i]; {
		case c.Update != "" || c.Version:
			return fmt.Errorf("update or version names %q, which is part of its primary key", name)
		case c.expression != "" && t.Deletes && l.names != nil:
			// A delete is mapped before its table is known, so the expression would not run.
			return fmt.Errorf("an expression gives %q, which is part of its primary key: set key", name)
		}
		t.Columns[i].Key = true
	}
	return nil
}

// newMatcher returns the matcher for a table's fields. The numbers after those of the table's
// columns stand for computed columns, whose fields are neither written nor missed.
func (l *layout) newMatcher(t *Table) *typed.Matcher {
	names := namesOf(t.Columns)
	for i, name := range names {
		if i < len(l.columns) || byname.IsOrigin(name) {
			names[i] = ""
		}
	}
	if t.Stored != nil {
		for _, c := range t.Stored.Columns {
			if c.Computed && c.Name != ownID {
				names = append(names, c.Name)
			}
		}
	}
	return typed.NewMatcher(names)
}

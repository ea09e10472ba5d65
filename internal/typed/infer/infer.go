// Package infer proposes columns for the fields of a set of records. Each proposed column can store
// every observed value without loss, and the same records always produce the same columns.
package infer

import (
	"slices"

	"forebay/internal/typed"
)

// MaxFields limits the number of names that [Fields] keeps, and MaxName limits the bytes of each
// name.
const (
	MaxFields = 2000
	MaxName   = 255
)

// Column is a proposed column.
type Column struct {
	Name string
	// Key is true if a change event has the field in its key.
	Key bool
	Values
}

// Fields summarizes the fields of successive records. The zero value is ready to use. It is not
// safe for concurrent use.
type Fields struct {
	// Skipped is true if a field was ignored because of [MaxFields] or [MaxName].
	Skipped bool
	// Apart reports whether a name needs its own column, separate from other spellings. It may be
	// nil.
	Apart func(name string) bool

	list    []*field
	byName  map[string]*field
	byFold  map[string]*spellings
	records int
}

type field struct {
	Column
	alike *spellings
}

// spellings is shared by the names that differ only in case and underscores.
type spellings struct {
	// last is the spelling that was seen last, and record is the number of the record that had it.
	last   *field
	record int
	// apart is true if each spelling gets its own column, because Fields.Apart says so or because
	// one record had two spellings, such as id and _id.
	apart bool
}

// Add examines the fields of one record. It does not retain their memory.
func (f *Fields) Add(fields []typed.Field) {
	f.records++
	for i := range fields {
		from := &fields[i]
		to := f.byName[string(from.Name)]
		if to == nil {
			to = f.renamed(from)
		}
		if to == nil {
			to = f.add(from.Name)
		}
		if to == nil {
			f.Skipped = true
			continue
		}
		s := to.alike
		s.apart = s.apart || (s.record == f.records && s.last != to)
		s.last = to
		s.record = f.records
		to.Key = to.Key || from.Key
		to.Add(&from.Value, from.Kind)
	}
}

// renamed finds a field under a name that it has in another version of its schema, or returns nil.
func (f *Fields) renamed(from *typed.Field) *field {
	for _, name := range from.Schema.OtherNames() {
		if known := f.byName[name]; known != nil {
			return known
		}
	}
	return nil
}

// add registers a new name. It returns nil if that would exceed MaxFields or MaxName.
func (f *Fields) add(name []byte) *field {
	if len(f.list) == MaxFields || len(name) > MaxName {
		return nil
	}
	if f.byName == nil {
		f.byName = map[string]*field{}
		f.byFold = map[string]*spellings{}
	}
	folded := typed.Fold(string(name))
	if f.byFold[folded] == nil {
		f.byFold[folded] = &spellings{apart: f.Apart != nil && f.Apart(string(name))}
	}
	added := &field{Column: Column{Name: string(name)}, alike: f.byFold[folded]}
	f.byName[added.Name] = added
	f.list = append(f.list, added)
	return added
}

// Columns returns the columns in the order in which their fields first appeared. Names that differ
// only in case and underscores share the column of the first name, unless one record had two of
// them or Apart separates them.
func (f *Fields) Columns() []Column {
	var columns []Column
	var sources []*spellings
	for _, from := range f.list {
		if i := slices.Index(sources, from.alike); i >= 0 && !from.alike.apart {
			columns[i].Key = columns[i].Key || from.Key
			columns[i].merge(from.Values)
			continue
		}
		columns = append(columns, from.Column)
		sources = append(sources, from.alike)
	}
	return columns
}

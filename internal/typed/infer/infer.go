// Package infer proposes columns for the fields of a set of records. Each proposed column can store
// every observed value without loss, and the same records always produce the same columns.
package infer

import (
	"slices"

	"forebay/internal/typed"
)

// MaxFields bounds the names that Fields keeps, and MaxName the bytes of each.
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

// Fields gathers the fields of record after record. The zero value is ready to use. One goroutine
// uses it at a time.
type Fields struct {
	// Skipped is true if a name was beyond the bounds.
	Skipped bool
	// Apart tells whether a name needs a column of its own beside other spellings. It may be nil.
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

// spellings stands for the names that differ only in case and underscores.
type spellings struct {
	// last is the one that was seen last, in the record of this number.
	last   *field
	record int
	// apart is true if one record had two of them, such as id and _id.
	apart bool
}

// Add takes the fields of one record. It keeps none of their memory.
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
		s.last, s.record, to.Key = to, f.records, to.Key || from.Key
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

// add returns nil for a name that is beyond the bounds.
func (f *Fields) add(name []byte) *field {
	if len(f.list) == MaxFields || len(name) > MaxName {
		return nil
	}
	if f.byName == nil {
		f.byName, f.byFold = map[string]*field{}, map[string]*spellings{}
	}
	folded := typed.Fold(string(name))
	if f.byFold[folded] == nil {
		f.byFold[folded] = &spellings{apart: f.Apart != nil && f.Apart(string(name))}
	}
	added := &field{Column: Column{Name: string(name)}, alike: f.byFold[folded]}
	f.byName[added.Name], f.list = added, append(f.list, added)
	return added
}

// Columns returns the columns in the order in which their fields first came. Names that differ
// only in case and underscores share the column of the first, unless one record had two of them.
func (f *Fields) Columns() []Column {
	var columns []Column
	var sources []*spellings
	for _, from := range f.list {
		if i := slices.Index(sources, from.alike); i >= 0 && !from.alike.apart {
			columns[i].Key = columns[i].Key || from.Key
			columns[i].merge(from.Values)
			continue
		}
		columns, sources = append(columns, from.Column), append(sources, from.alike)
	}
	return columns
}

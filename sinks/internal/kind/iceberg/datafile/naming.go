package datafile

import (
	"cmp"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"
)

// namer gives new columns and members their final names. A catalog refuses a schema in which two
// fields have one path, such as a column "a.b" and the member b of a struct a.
type namer struct {
	// lastOld is the highest id of a field that keeps its name.
	lastOld int
	folds   bool
	// taken holds paths in lower case.
	taken map[string]bool
}

// nameNewFields returns the columns of a plan with their final names. old is nil for a new table.
func (l *layout) nameNewFields(fields []iceberg.NestedField, old *Table) []iceberg.NestedField {
	n := namer{folds: l.foldsNames, taken: map[string]bool{}}
	if old != nil {
		n.lastOld = old.LastColumnID
		for _, path := range pathsOf("", old.Schema.Fields()...) {
			n.take(path)
		}
		for _, f := range old.Spec.Fields() {
			n.take(f.Name)
		}
	}
	return n.name("", fields)
}

func (n namer) take(path string) { n.taken[strings.ToLower(path)] = true }

func (n namer) isTaken(path string) bool { return n.taken[strings.ToLower(path)] }

// name returns a copy of the fields at one level of nesting, with their final names. Names with
// fewer dots are assigned first, so a dotted name is the one that changes in a collision.
func (n namer) name(prefix string, fields []iceberg.NestedField) []iceberg.NestedField {
	fields = slices.Clone(fields)
	order := make([]*iceberg.NestedField, len(fields))
	for i := range fields {
		order[i] = &fields[i]
	}
	slices.SortStableFunc(order, func(a, b *iceberg.NestedField) int {
		return cmp.Compare(strings.Count(a.Name, "."), strings.Count(b.Name, "."))
	})
	for _, f := range order {
		if f.ID > n.lastOld {
			n.claim(prefix, f)
		}
		f.Type = withParts(f.Type, n.name(prefix+f.Name+".", partsOf(f.Type)))
	}
	return fields
}

// claim appends underscores to a new field's name until its path is unique. Name matching ignores
// underscores. The paths below the field must be unique too, because the parts of lists and maps
// have fixed names.
func (n namer) claim(prefix string, f *iceberg.NestedField) {
	for slices.ContainsFunc(pathsOf(prefix, *f), n.isTaken) {
		f.Name += "_"
	}
	n.take(prefix + f.Name)
	if n.folds {
		foldName(f)
	}
}

// pathsOf returns the full names of some fields and of all their parts.
func pathsOf(prefix string, fields ...iceberg.NestedField) (paths []string) {
	for _, f := range fields {
		paths = append(paths, prefix+f.Name)
		paths = append(paths, pathsOf(prefix+f.Name+".", partsOf(f.Type)...)...)
	}
	return paths
}

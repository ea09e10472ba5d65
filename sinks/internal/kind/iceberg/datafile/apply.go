package datafile

import (
	"bytes"
	"fmt"
	"slices"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/bykey"
	"forebay/sinks/internal/kind/iceberg/datafile/partition"
	"forebay/sinks/internal/kind/iceberg/datafile/rowkey"
	"forebay/sinks/internal/rest"
)

// State is what the table stores for one key. Its byte slices must not be modified.
type State struct {
	Exists bool
	// Changed is true once a change has replaced or deleted the stored row.
	Changed bool
	Version []byte
	// Row is the packed row. It may be nil if no change needs one of its stored values.
	Row []byte
}

// Applier applies changes with the semantics of PostgreSQL's upsert. It is not safe for concurrent
// use.
type Applier struct {
	*rowkey.Keys
	bound         *binding
	partitioner   *partition.Partitioner
	rest          bykey.RestMerger
	given, stored [][]byte
	partition     []byte
	// HasIgnoredUnversioned is true once a write was ignored because it has no version. An insert does
	// not count, because it can meet a stored row only if Debezium has repeated it.
	HasIgnoredUnversioned bool
}

// NewApplier returns an Applier for the changes that k produces.
func (k *Keyed) NewApplier() *Applier {
	return &Applier{Keys: k.Keys, bound: k.bound, partitioner: partition.NewPartitioner(k.bound.partitions)}
}

// Apply returns the state of a key after a change. The result shares no memory with c.
func (a *Applier) Apply(c *Change, old State) (_ State, refused error) {
	var row []byte
	switch {
	case a.isOutdated(c, old.Version):
		a.HasIgnoredUnversioned = a.HasIgnoredUnversioned || (c.Version == nil && c.Op != sinks.OpCreate)
		return old, nil
	case c.isSoftDelete() && !old.Exists:
		return old, nil
	case c.Delete && !c.isSoftDelete():
		return State{Changed: true}, nil
	case !old.Exists && c.unchanged:
		return old, bykey.NothingToKeep(a.bound.columns[c.Needs].field.Name)
	case !old.Exists && c.Needs >= 0:
		return old, fmt.Errorf("column %q is required, but neither the record nor a stored row has a value for it", a.bound.columns[c.Needs].field.Name)
	case len(c.Kept) == 0:
		row = bytes.Clone(c.Row)
	case old.Exists:
		row, refused = a.merge(c, old.Row)
	default: // merging the row with itself drops the nulls from the rest column
		row, refused = a.merge(c, c.Row)
	}
	if refused != nil {
		return old, refused
	}
	return State{Exists: true, Changed: true, Version: a.VersionOf(row), Row: row}, nil
}

func (a *Applier) isOutdated(c *Change, stored []byte) bool {
	switch {
	case stored == nil:
		return false
	case c.Version == nil:
		return c.yields || (!c.Delete && !slices.Contains(c.Kept, a.bound.version))
	}
	return a.CompareVersions(c.Version, stored) < 0
}

// merge returns the row of a change, in which the kept columns have the values of the stored row.
func (a *Applier) merge(c *Change, stored []byte) (row []byte, refused error) {
	b := a.bound
	a.given = b.schema.Cells(a.given[:0], c.Row)
	a.stored = b.schema.Cells(a.stored[:0], stored)
	for _, i := range c.Kept {
		if c.Delete || !b.isRest(b.columns[i].cell) {
			a.given[i] = a.stored[i]
		} else if a.given[i], refused = a.mergeRest(i, b.schema.PlainAt(stored, i), c.restPatch); refused != nil {
			return nil, refused
		}
	}
	row = bytes.Join(a.given, nil)
	a.partition, refused = a.partitioner.AppendPacked(a.partition[:0], b.schema, row)
	return row, refused
}

func (a *Applier) mergeRest(column int, stored, patch []byte) (cell []byte, refused error) {
	a.rest.Reset()
	if a.rest.Merge(stored, patch) != nil {
		return nil, fmt.Errorf("column %q: %w", a.bound.columns[column].field.Name, bykey.ErrStoredRest)
	}
	return a.bound.schema.AppendCell(nil, column, new(a.rest.Take()))
}

// mergesRest reports whether a record updates only those members of the stored rest column that it
// names. A change event contains the whole row, so it replaces all members.
func (l *layout) mergesRest() bool { return l.rest != nil && l.Absent == Keep && !l.changes }

// restPatcher builds the restPatch of each [Change].
type restPatcher struct {
	objects bykey.RestMerger
	names   [][]byte
}

// noteNames collects the names of a row's fields. It must be called before the shaper places the
// row.
func (p *restPatcher) noteNames(row *sinks.Row, cells []*source) {
	p.names = p.names[:0]
	for i := range row.Fields {
		p.names = append(p.names, row.Fields[i].Name)
	}
	for i := range row.Cells {
		if row.Cells[i].Class != typed.Absent {
			p.names = append(p.names, rest.NameOf(row, i, cells[i].Name))
		}
	}
}

// patch returns the restPatch for the row of the last noteNames call. own is the JSON object that
// the row itself has for the rest column.
func (p *restPatcher) patch(own []byte) (_ []byte, refused error) {
	refused = p.objects.Merge(nil, own)
	for i := 0; i < len(p.names) && refused == nil; i++ {
		refused = p.objects.Add(p.names[i], &typed.Value{})
	}
	return p.objects.Take().Bytes, refused
}

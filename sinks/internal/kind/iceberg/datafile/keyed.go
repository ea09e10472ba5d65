package datafile

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/apache/iceberg-go"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/bykey"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/kind/iceberg/datafile/rowkey"
	"forebay/sinks/mapping"
)

// Change is the effect that one row of a record has on its key.
type Change struct {
	// Key is in the form of [rowkey.Append]. Version is nil if the record has none.
	Key, Version []byte
	Delete       bool
	// Row is the packed row, with all columns of the table. It is nil for a hard delete. A soft
	// delete has a row, but keeps the stored value of every column except the flag and the version.
	Row []byte
	// Kept lists the columns that keep their stored value. The rest column keeps only part of it.
	Kept []int
	// Needs is the index of a kept column that must have a stored value, or -1. If it is not -1,
	// the change is refused unless its row exists.
	Needs int
	// Op is the operation of a change event, or "".
	Op sinks.Op
	// KeepsVersion is true for a snapshot event without a version, which applies regardless of the
	// stored version and leaves it unchanged.
	KeepsVersion bool

	// unchanged is true if the event has an "unchanged" placeholder for the column Needs.
	unchanged bool
	// yields is set by YieldToVersion.
	yields bool
	// restPatch contains the members of the rest column, and a null for every other field of the
	// record.
	restPatch []byte
}

func (c *Change) isSoftDelete() bool { return c.Delete && c.Row != nil }

// YieldToVersion makes a change with KeepsVersion apply only if the stored row has no version. A rewind
// needs that if later records write the key, because the stored version holds most of those records
// back, so they could not restore the values that the change would overwrite.
func (c *Change) YieldToVersion() { c.yields = true }

// Keyed converts records into changes. It is not safe for concurrent use.
type Keyed struct {
	*rowkey.Keys
	bound  *binding
	shaper *shaper
	rows   sinks.Rows
	// eventKey is nil if the keys of events are not compared. patcher is nil unless the rest
	// column is merged.
	eventKey *eventKey
	patcher  *restPatcher
	// beforeShaping is nil unless an [Observer] examines each row as the mapping has produced it.
	beforeShaping func(*sinks.Row)

	// These buffers store the changes of the current record.
	changes   []Change
	bytes     []byte
	kept      []int
	partition []byte
}

// NewKeyed returns a Keyed for a table. It returns [ErrOutgrown] if the table lacks columns that
// every batch needs.
func (w *Writer) NewKeyed(table *Table) (*Keyed, error) {
	if err := w.follow(table); err != nil {
		return nil, err
	}
	return w.bound.newKeyed(), nil
}

func (b *binding) newKeyed() *Keyed {
	k := &Keyed{Keys: b.newKeys(), bound: b, shaper: b.newShaper(), rows: b.rowsFor(b), eventKey: b.newEventKey()}
	if b.mergesRest() {
		k.patcher = new(restPatcher)
	}
	return k
}

// Changes returns one change for each row of a record. They are valid until the next call. The
// other results are those of [sinks.ApplyAll], and err may be [ErrOutgrown].
func (k *Keyed) Changes(ctx context.Context, rec *sinks.Record) (_ []Change, refused, err error) {
	refused, err = k.bound.deleteVersion.ApplyAll(ctx, k.bound.mapper, rec, &k.rows)
	rows := k.rows.List
	if len(rows) == 0 {
		return nil, refused, err
	}
	if refused = byname.CheckSize(len(rows), len(k.bound.columns)); refused != nil {
		return nil, refused, nil
	}
	if k.beforeShaping != nil {
		k.beforeShaping(&rows[0])
	}
	k.beginRecord()
	for i := range rows {
		switch refused = k.add(&rows[i]); {
		case errors.Is(refused, ErrOutgrown):
			return nil, nil, refused
		case refused != nil:
			return nil, sinks.InRow(refused, i, len(rows)), nil
		case i > 0 && len(k.bytes) > mapping.MaxGrowth:
			return nil, fmt.Errorf("%w: the record's rows exceed %d MiB; send fewer items per record", mapping.ErrBudget, mapping.MaxGrowth>>20), nil
		}
	}
	return k.changes, nil, nil
}

// MappedRows returns the number of rows that the mapping produced for the last record, even if the
// record was refused.
func (k *Keyed) MappedRows() int { return len(k.rows.List) }

func (k *Keyed) beginRecord() {
	k.changes = k.changes[:0]
	k.bytes = k.bytes[:0]
	k.kept = k.kept[:0]
	k.shaper.beginRecord()
	if k.patcher != nil {
		k.patcher.objects.Reset()
	}
}

// add shapes a row, and appends its change.
func (k *Keyed) add(row *sinks.Row) (refused error) {
	s, c := k.shaper, Change{Delete: row.Delete, Needs: -1, Op: row.Op}
	if refused = k.place(row); refused != nil {
		return refused
	}
	if row.Delete {
		refused = k.admitDelete(&c)
	} else {
		refused = k.admitRow(row, &c)
	}
	if refused == nil {
		refused = k.pack(&c)
	}
	if refused != nil {
		return refused
	}
	s.endRow(row)
	k.changes = append(k.changes, c)
	return nil
}

// place assigns a row's values to the shaper's columns, and validates the key and the version.
func (k *Keyed) place(row *sinks.Row) (refused error) {
	b := k.bound
	if k.eventKey != nil {
		if refused = k.eventKey.check(row); refused != nil {
			return refused
		}
	}
	if k.patcher != nil {
		k.patcher.noteNames(row, b.cells)
	}
	if refused = k.shaper.place(row); refused != nil {
		return refused
	}
	if refused = k.shaper.checkMaskedKey(); refused != nil {
		return refused
	}
	for _, i := range b.key {
		switch v := &k.shaper.values[i]; {
		case v.Class == typed.Unchanged:
			return bykey.NothingToKeep(b.columns[i].field.Name)
		case v.IsNil(), v.Class == typed.Bytes && v.Bytes == nil:
			return bykey.NoKey(b.columns[i].field.Name)
		}
	}
	if b.lacksVersion() && !row.Delete {
		return ErrOutgrown
	}
	if b.version < 0 {
		return nil
	}
	switch f, v := b.columns[b.version].field, &k.shaper.values[b.version]; {
	case v.Class == typed.Absent && b.Absent == Keep && !row.Delete && row.Op != sinks.OpRead:
		return bykey.NoVersion(f.Name)
	case v.IsNumber() && f.Type == iceberg.StringType{}:
		return fmt.Errorf("version column %q is a string, so 10 would sort before 9; use a numeric column", f.Name)
	}
	return nil
}

// admitDelete validates the key, the version and the soft-delete flag, and clears all other values.
func (k *Keyed) admitDelete(change *Change) (refused error) {
	k.shaper.binder.Unmatched = k.shaper.binder.Unmatched[:0]
	first := len(k.kept)
	for i, c := range k.bound.columns {
		v := &k.shaper.values[i]
		isNeeded := c.key || c.version || c.isFlag
		given := isNeeded && !v.IsNil() && v.Class != typed.Unchanged
		if k.bound.flag >= 0 && (!given || c.key) {
			k.kept = append(k.kept, i)
		}
		if !given {
			*v = typed.Value{}
		} else if refused = k.shaper.admit(i, v); refused != nil {
			return refused
		}
	}
	change.Kept = k.kept[first:]
	return nil
}

// admitRow validates the values of a row that is not a delete, and determines which columns keep
// their stored value.
func (k *Keyed) admitRow(row *sinks.Row, c *Change) (refused error) {
	s, first := k.shaper, len(k.kept)
	version := k.bound.version
	c.KeepsVersion = row.Op == sinks.OpRead && version >= 0 && s.values[version].IsNil()
	for i, column := range s.columns {
		if k.keeps(column, &s.values[i]) || (c.KeepsVersion && i == version) {
			k.keep(i, c)
		}
	}
	if k.patcher != nil {
		k.kept = append(k.kept, s.restColumn)
	}
	c.Kept = k.kept[first:]
	slices.Sort(c.Kept)
	if refused = s.check(row); refused != nil || !s.hasRest() {
		return refused
	}
	if refused = s.fillRest(); refused != nil || k.patcher == nil {
		return refused
	}
	c.restPatch, refused = k.patcher.patch(s.values[s.restColumn].Bytes)
	return refused
}

func (k *Keyed) keeps(c *column, v *typed.Value) bool {
	b := k.bound
	switch {
	case v.Class != typed.Absent:
		return v.Class == typed.Unchanged
	case b.isRest(c.cell), c.isExact:
		return false
	}
	return b.Absent == Keep || (!b.fields && c.cell < 0)
}

// keep marks column i, and its exact column if it has one, as keeping the stored value.
func (k *Keyed) keep(i int, c *Change) {
	column, v := k.bound.columns[i], &k.shaper.values[i]
	if unchanged := v.Class == typed.Unchanged; c.Needs < 0 && (unchanged || column.field.Required) {
		c.Needs, c.unchanged = i, unchanged
	}
	*v = typed.Value{}
	k.kept = append(k.kept, i)
	if column.exact >= 0 {
		k.kept = append(k.kept, column.exact)
	}
}

// pack encodes the shaper's values, and sets the key, version and row of c.
func (k *Keyed) pack(c *Change) (refused error) {
	s, start := k.shaper, len(k.bytes)
	for i := range s.values {
		v := &s.values[i]
		lacksRequired := v.IsNil() && s.columns[i].field.Required
		if lacksRequired && (c.Delete || slices.Contains(c.Kept, i)) {
			k.bytes = s.schema.AppendNull(k.bytes, i)
		} else if k.bytes, refused = s.schema.AppendCell(k.bytes, i, v); refused != nil {
			return refused
		}
	}
	packed := k.bytes[start:]
	k.bytes = k.KeyOf(k.bytes, packed)
	c.Key = k.bytes[start+len(packed):]
	c.Version = k.VersionOf(packed)
	if !c.Delete || k.bound.flag >= 0 {
		c.Row = packed
	}
	if c.Delete {
		return nil
	}
	k.partition, refused = s.AppendPacked(k.partition[:0], s.schema, packed)
	return refused
}

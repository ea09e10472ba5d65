package datafile

import (
	"context"
	"errors"
	"hash/maphash"
	"slices"

	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/parquet"
)

// maxTrialPlans limits how many times a trial changes the table's schema for one record.
const maxTrialPlans = 4

// Trial computes for a rewind what an upsert would do with each record. It creates and extends the
// table only in memory. It is not safe for concurrent use.
type Trial struct {
	writer *Writer
	// table is nil until the table has columns. keyed and identifier are nil while a column is
	// missing.
	table      *Table
	keyed      *Keyed
	identifier *identifier
	seed       maphash.Seed
	// filled contains the IDs of the columns for which at least one record has a value.
	filled map[int]bool
}

// NewTrial returns a Trial, which needs exclusive use of the writer. table may be nil.
func (w *Writer) NewTrial(table *Table) (*Trial, error) {
	t := &Trial{writer: w, seed: maphash.MakeSeed(), filled: map[int]bool{}}
	if table == nil {
		return t, nil
	}
	return t, t.follow(table)
}

func (t *Trial) follow(table *Table) error {
	t.table = table
	b, err := t.writer.layout.bind(table)
	if err == nil && !b.incomplete() {
		t.keyed = b.newKeyed()
		t.identifier = b.newIdentifier()
	}
	return err
}

// Try implements [readback.Evaluator], except that it does not set the table's name.
func (t *Trial) Try(ctx context.Context, rec *sinks.Record, into *readback.Outcome) error {
	for range maxTrialPlans {
		into.Reset()
		if err := t.try(ctx, rec, into); !errors.Is(err, ErrOutgrown) {
			return err
		}
		grown, err := t.writer.Plan(ctx, t.table, BatchOf(rec))
		if err == nil && grown != nil {
			err = t.follow(grown)
		}
		if err != nil {
			return err
		}
	}
	return ErrOutgrown
}

// BatchOf returns a batch of one record. Only its Read field is set.
func BatchOf(rec *sinks.Record) *record.Batch {
	return &record.Batch{Read: func(_ context.Context, fn func(*sinks.Record) error) error { return fn(rec) }}
}

func (t *Trial) try(ctx context.Context, rec *sinks.Record, into *readback.Outcome) error {
	if t.table == nil {
		refusals, err := t.writer.layout.refuseAll(ctx, BatchOf(rec))
		if len(refusals) > 0 {
			into.Refused = errors.New(refusals[0].Reason)
		}
		return err
	}
	if t.keyed == nil {
		return ErrOutgrown
	}
	err := t.identifier.evaluate(ctx, t.keyed, rec, into, func(w *readback.Write, c *Change) {
		w.Exact = t.identifier.Exact(t.seed)
		w.Flags |= t.reachOf(c)
		if c.Version != nil && !c.Delete { // only the version matters, because it holds an earlier snapshot back
			w.Columns = 1 << min(t.keyed.bound.version, 63)
		}
	})
	if into.Refused != nil {
		return t.addKeys(ctx, rec, into)
	}
	for _, row := range t.keyed.rows.List[:into.Rows] {
		for i, c := range t.keyed.bound.columns {
			if !row.Delete && !row.Cells[i].IsNil() {
				t.filled[c.field.ID] = true
			}
		}
	}
	return err
}

// Describer returns a function that extends [rowkey.Identifier.Describe]. The function also names a
// column in which another application has stored a value that an upsert would reset.
func (t *Trial) Describer(table *Table) (func(*parquet.StoredRow) readback.KeyedRow, error) {
	b, err := t.writer.layout.bind(table)
	if err != nil {
		return nil, err
	}
	resetsAbsent := b.fields && b.Absent != Keep
	var reset []int
	for i, c := range b.columns {
		hasSpecialRole := c.isFlag || c.key || c.isExact
		isFilledBySink := c.cell >= 0 || c.origin != "" || hasSpecialRole
		if resetsAbsent && !isFilledBySink && !t.filled[c.field.ID] {
			reset = append(reset, i)
		}
	}
	identifier := b.newIdentifier()
	return func(stored *parquet.StoredRow) readback.KeyedRow {
		row := identifier.Describe(stored)
		if at := slices.IndexFunc(reset, func(i int) bool { return !stored.IsNull(i) }); at >= 0 {
			row.Foreign = b.columns[reset[at]].field.Name
		}
		return row
	}, nil
}

// addKeys adds the keys and versions of a refused record, if it has valid ones. It treats each row
// as a delete, because a delete converts only the key and the version.
func (t *Trial) addKeys(ctx context.Context, rec *sinks.Record, into *readback.Outcome) error {
	k := t.keyed
	if _, err := k.bound.deleteVersion.ApplyAll(ctx, k.bound.mapper, rec, &k.rows); err != nil {
		return err
	}
	k.beginRecord()
	for i := range k.rows.List {
		row := &k.rows.List[i]
		deletes := row.Delete
		row.Delete = true
		if known := k.add(row) == nil; !known {
			into.Writes = into.Writes[:0]
			break
		}
		k.changes[i].Delete = deletes
		w := t.identifier.writeOf(&k.changes[i])
		w.Exact = t.identifier.Exact(t.seed)
		into.Writes = append(into.Writes, w)
	}
	return nil
}

// reachOf returns flags for how much of the stored row a change replaces. It ignores columns that
// the mapping never fills. With [Keep], no write replaces the whole row, as in the SQL sinks.
func (t *Trial) reachOf(c *Change) readback.WriteFlags {
	b := t.keyed.bound
	isMapped := func(i int) bool { return b.fields || b.columns[i].cell >= 0 }
	switch {
	case c.isSoftDelete():
		return 0
	case c.Delete:
		return readback.Whole
	case c.KeepsVersion && c.Needs < 0: // a snapshot event contains the whole row of its source
		return readback.KeepsVersion | readback.Unordered | readback.Whole
	case c.KeepsVersion:
		return readback.KeepsVersion | readback.Unordered | readback.NeedsRow
	case c.Needs >= 0:
		return readback.NeedsRow
	case slices.ContainsFunc(c.Kept, isMapped), b.Absent == Keep:
		return 0
	}
	return readback.Whole
}

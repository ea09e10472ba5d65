// Package upsert applies a batch to the rows of a table by key. It writes the new rows, and finds
// the positions of the stored rows that they replace. Between batches, it keeps only [Filters].
//
// A batch is applied in one or more passes. Each pass handles as many of the keys as fit in memory,
// which is usually all of them, in four steps:
//
//  1. It reads the batch to collect the keys.
//  2. It looks up the keys in the data files whose column bounds and filter admit one of them.
//  3. It fetches the stored rows from which a change retains columns.
//  4. It reads the batch again and applies the changes in order. The row for a key is written after
//     the key's last change.
//
// Steps 2 and 3 read several files at a time. A Run itself is not safe for concurrent use.
package upsert

import (
	"context"
	"hash/maphash"
	"slices"
	"time"

	"forebay/internal/record"
	"forebay/sinks/internal/bykey"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/datafile/output"
	"forebay/sinks/internal/kind/iceberg/datafile/rowkey"
	"forebay/sinks/internal/kind/iceberg/fanout"
	"forebay/sinks/parquet"
)

// File is a data file of the table. Different files may be read concurrently.
type File interface {
	Location() string
	// Rows includes the deleted ones.
	Rows() int64
	// ReadBytes estimates the memory that Read needs.
	ReadBytes() int64
	// ReadKeys passes on a few columns of all rows, including the deleted ones, in order.
	ReadKeys(ctx context.Context, s *parquet.Schema, each func(*parquet.StoredRow) error) error
	// Deleted returns the test for the positions of deleted rows.
	Deleted(ctx context.Context) (func(position int64) bool, error)
	// Bounds returns those of one of the key's columns. An empty one is unknown.
	Bounds(part int) (lower, upper []byte)
	// Read passes on the rows that are not deleted, in order.
	Read(ctx context.Context, s *parquet.Schema, each func(*parquet.StoredRow) error) error
}

// Config is the argument of [New].
type Config struct {
	Batch  *record.Batch
	Writer *datafile.Writer
	Table  *datafile.Table
	Create output.Create
	// Filters belongs to the table, and Pool to the lane.
	Filters *Filters
	Pool    *fanout.Pool
	// Memory bounds the keys and rows of a pass, in bytes. The budget of the context may lend more.
	Memory int
}

// Run is one batch on its way into one schema of the table.
type Run struct {
	cfg   Config
	keyed *datafile.Keyed
	// keySchema reads the key and the version.
	keySchema *parquet.Schema
	// observer is nil once it has seen the batch.
	observer *datafile.Observer
	refusals refusals
	rowless  bykey.RowlessUpdates[string]
	// outcomeMemory is that of the last outcome, which is needed until the commit.
	outcomeMemory debt
	// Scanning sums up the time spent on stored rows. Interrupted is true if the context ended then.
	Scanning    time.Duration
	Interrupted bool
}

// New may give [datafile.ErrOutgrown].
func New(cfg Config) (*Run, error) {
	keyed, err := cfg.Writer.NewKeyed(cfg.Table)
	if err != nil {
		return nil, err
	}
	r := &Run{cfg: cfg, keyed: keyed, observer: cfg.Writer.NewObserver(keyed)}
	r.keySchema, err = keyed.KeySchema(keyed.VersionID())
	return r, err
}

// Close returns the memory of the last outcome to the budget.
func (r *Run) Close() { r.outcomeMemory.set(0) }

// Keys describes the table's key.
func (r *Run) Keys() *rowkey.Keys { return r.keyed.Keys }

// Refusals returns those of the first Apply in order. A later Apply leaves these records out. It
// fails if it must refuse another.
func (r *Run) Refusals(ctx context.Context) []record.Refusal {
	return r.rowless.Resolve(ctx, r.refusals.settle())
}

// Apply applies the batch to the rows of all files of a snapshot. The first call may give
// [datafile.ErrOutgrown]. It may create files that the outcome leaves out. The outcome counts
// against the budget of the context until the next Apply, or Close.
func (r *Run) Apply(ctx context.Context, files []File) (*Outcome, error) {
	memory := newAllowance(ctx, r.cfg.Memory)
	defer memory.giveBack()
	r.Close()
	r.outcomeMemory.lender = memory.lender
	r.cfg.Filters.keepOnly(ctx, r.keyed.Form(), files)
	for {
		t := &try{
			Run: r, files: files, memory: memory,
			out:     r.cfg.Writer.NewSorter(r.keyed, r.cfg.Table, r.cfg.Create),
			outcome: &Outcome{Matches: map[string]*Matches{}},
		}
		if err := t.run(ctx); err != nil {
			return nil, err
		}
		if !t.spoiled {
			return t.outcome, nil
		}
	}
}

// try goes through all shares of the keys.
type try struct {
	*Run
	files   []File
	memory  *allowance
	out     *output.Sorter
	outcome *Outcome
	// buckets has that of each record, up to maxRemembered. A reading maps only those of its share.
	buckets []bucket
	// spoiled is true if a pass has refused a record that has rows in another pass.
	spoiled bool
}

func (t *try) run(ctx context.Context) (err error) {
	written, keys := writtenKeys{filters: t.cfg.Filters}, t.Keys().Clone()
	var key []byte
	t.out.Written = func(location string, row []byte) {
		key = keys.KeyOf(key[:0], row)
		written.add(location, t.hash(key))
	}
	for share := (share{0, buckets}); share.from < buckets; {
		p := &pass{try: t, keys: newKeySet(share, t.memory)}
		if err := p.run(ctx); err != nil {
			return err
		}
		t.outcomeMemory.set(t.outcome.memory())
		share = p.keys.nextShare()
	}
	if t.outcome.Data, err = t.out.Close(); err == nil {
		written.endFile()
	}
	return err
}

func (r *Run) hash(key []byte) uint64 { return maphash.Bytes(r.cfg.Filters.seed, key) }

// MayMatch tells whether files that an outcome has not seen may have one of its keys.
func (r *Run) MayMatch(ctx context.Context, o *Outcome, files []File) (bool, error) {
	if o.manyKeys || len(o.hashes) == 0 || len(files) == 0 {
		return o.manyKeys && len(files) > 0, nil
	}
	defer r.addScanning(ctx, time.Now())
	slices.Sort(o.hashes)
	found, err := r.search(ctx, files, o.hashes, func(_ []byte, hash uint64) (*entry, bool) {
		_, matches := slices.BinarySearch(o.hashes, hash)
		return nil, matches
	})
	for _, f := range found {
		if len(f.matches) > 0 {
			return true, nil
		}
		o.matchesIn(f.Location())
	}
	return false, err
}

func (r *Run) addScanning(ctx context.Context, since time.Time) {
	r.Scanning += time.Since(since)
	r.Interrupted = ctx.Err() != nil
}

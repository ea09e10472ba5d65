// Package upsert applies a batch to the rows of a table by key. It writes the new rows, and finds
// the positions of the stored rows that they replace. It keeps no state between batches.
//
// A batch is applied in one or more passes. Each pass handles as many of the keys as fit in memory,
// which is usually all of them, in four steps:
//
//  1. It reads the batch to collect the keys.
//  2. It looks up the keys in the data files whose column bounds could contain one of them.
//  3. It fetches the stored rows from which a change retains columns.
//  4. It reads the batch again and applies the changes in order. The row for a key is written after
//     the key's last change.
//
// The types of this package are not safe for concurrent use.
package upsert

import (
	"context"
	"hash/maphash"
	"slices"
	"time"

	"forebay/internal/record"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/parquet"
)

// File is a data file of the table.
type File interface {
	Location() string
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
	Create datafile.Create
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
	seed     maphash.Seed
	refusals refusals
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
	r := &Run{cfg: cfg, keyed: keyed, observer: cfg.Writer.NewObserver(keyed), seed: maphash.MakeSeed()}
	r.keySchema, err = keyed.KeySchema(keyed.VersionID())
	return r, err
}

// Close returns the memory of the last outcome to the budget.
func (r *Run) Close() { r.outcomeMemory.set(0) }

// Keys describes the table's key.
func (r *Run) Keys() *datafile.Keys { return &r.keyed.Keys }

// Refusals returns those of the first Apply in order. A later Apply leaves these records out. It
// fails if it must refuse another.
func (r *Run) Refusals() []record.Refusal { return r.refusals.settle() }

// Apply applies the batch to the rows of all files of a snapshot. The first call may give
// [datafile.ErrOutgrown]. It may create files that the outcome leaves out. The outcome counts
// against the budget of the context until the next Apply, or Close.
func (r *Run) Apply(ctx context.Context, files []File) (*Outcome, error) {
	memory := newAllowance(ctx, r.cfg.Memory)
	defer memory.giveBack()
	r.Close()
	r.outcomeMemory.lender = memory.lender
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
	out     *datafile.Sorter
	outcome *Outcome
	// buckets has that of each record, up to maxRemembered. A reading maps only those of its share.
	buckets []bucket
	// spoiled is true if a pass has refused a record that has rows in another pass.
	spoiled bool
}

func (t *try) run(ctx context.Context) (err error) {
	for share := (share{0, buckets}); share.from < buckets; {
		p := &pass{try: t, keys: newKeySet(share, t.memory)}
		if err := p.run(ctx); err != nil {
			return err
		}
		t.outcomeMemory.set(t.outcome.memory())
		share = p.keys.nextShare()
	}
	t.outcome.Data, err = t.out.Close()
	return err
}

func (r *Run) hash(key []byte) uint64 { return maphash.Bytes(r.seed, key) }

// MayMatch tells whether a file that an outcome has not seen may have one of its keys.
func (r *Run) MayMatch(ctx context.Context, o *Outcome, f File) (matches bool, err error) {
	if o.manyKeys || len(o.hashes) == 0 {
		return o.manyKeys, nil
	}
	defer r.addScanning(ctx, time.Now())
	slices.Sort(o.hashes)
	if o.Matches[f.Location()] == nil {
		o.Matches[f.Location()] = new(Matches)
	}
	err = f.Read(ctx, r.keySchema, func(row *parquet.StoredRow) error {
		if key, ok := r.keyed.StoredKey(row); ok && !matches {
			_, matches = slices.BinarySearch(o.hashes, r.hash(key))
		}
		return nil
	})
	return matches, err
}

func (r *Run) addScanning(ctx context.Context, since time.Time) {
	r.Scanning += time.Since(since)
	r.Interrupted = ctx.Err() != nil
}

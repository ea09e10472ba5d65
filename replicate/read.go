package replicate

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// ErrDamaged says that the log does not match the state. The record or batch cannot be read on
// this node.
var ErrDamaged = errors.New("the log does not match the lane's state")

// ReadBatch calls fn for the records of a batch, in the order of the log. want selects topics, and
// nil selects all. A record and its slices are valid only during the call of fn. An error of fn
// ends the read and is returned unchanged.
//
// Any number of reads may run at once. Each holds at most one block and one large record.
//
// The error is record.ErrReleased if the batch is released before or during the read. It is
// ErrDamaged if the log does not match the state. The records that fn got before such an error are
// correct.
func (l *Lane) ReadBatch(ctx context.Context, seq uint64, want func(topic string) bool, fn func(*record.Record) error) error {
	return l.read(seq, &blockReader{lane: l, entries: l.fetcher(ctx, l.ctx), want: want, fn: fn})
}

// Read is [Lane.ReadBatch] for a reader that must stop with the term. It starts at soFar, which is
// zero or a result of [Term.ReadOpen].
func (t *Term) Read(ctx context.Context, seq uint64, soFar record.ReadSoFar, want func(topic string) bool, fn func(*record.Record) error) error {
	r, release := t.newReader(ctx, soFar, want, fn)
	defer release()
	return t.lane.read(seq, r)
}

func (t *Term) newReader(ctx context.Context, soFar record.ReadSoFar, want func(string) bool, fn func(*record.Record) error) (r *blockReader, release func()) {
	buf := t.lane.entryBuffers.Get().(*[]byte)
	r = &blockReader{lane: t.lane, entries: t.lane.fetcherInto(ctx, t.ctx, buf), soFar: soFar, want: want, fn: fn}
	if query(t.views, (*state.State).SinkCount) > 1 {
		r.readCache = t.cache
		r.interrupted = func() error { return interrupted(ctx, t.ctx) }
	}
	return r, func() { t.lane.entryBuffers.Put(buf) }
}

// read streams the rest of a batch, and checks the totals against the state.
func (l *Lane) read(seq uint64, r *blockReader) error {
	info, ok := l.Batch(seq)
	layout, kept := l.Layout(seq)
	if !ok || !kept {
		return l.missingBatchError(seq)
	}
	err := layout.From(r.soFar.Next).Blocks(r.fetch, func(indexes []uint64, block []byte) error {
		if len(indexes) > 1 { // the block was joined from parts, and so is not the log's memory
			defer record.Recycle(block)
		}
		return r.stream(block)
	})
	if err != nil {
		return l.readError(seq, layout.FirstIndex, err)
	}
	soFar := r.soFar
	if soFar.Records != info.Records || soFar.Bytes != info.Bytes {
		return fmt.Errorf("reading batch %s: %w: entries %d to %d contain %d records (%d bytes), but the state expects %d records (%d bytes)",
			record.ShortBatch(info.ID), ErrDamaged, info.FirstIndex, info.LastIndex, soFar.Records, soFar.Bytes, info.Records, info.Bytes)
	}
	return nil
}

// openEntries bounds the entries of one ReadOpen, so that its caller can stop in between.
const openEntries = 16

// ReadOpen streams the next few MiB of the open batch from soFar on, and returns the new position.
// It returns soFar if nothing has arrived, or if seq is not the open batch. It stops for good at
// the first block that is larger than one entry, or that [Term.LargestBlock] may count. [Term.Read]
// reads the rest after the cut.
func (t *Term) ReadOpen(ctx context.Context, seq uint64, soFar record.ReadSoFar, want func(topic string) bool, fn func(*record.Record) error) (record.ReadSoFar, error) {
	l := t.lane
	layout, open := l.Growing(seq, soFar.Next)
	if !open || soFar.Stopped || layout.FirstIndex > layout.LastIndex {
		return soFar, nil
	}
	layout.LastIndex = min(layout.LastIndex, layout.FirstIndex+openEntries-1)
	r, release := t.newReader(ctx, soFar, want, fn)
	defer release()
	r.open = true
	large, known := l.machine.large.appliedIn(layout)
	if !known {
		large, _ = findLargeBlocks(layout, r.entries) // the read meets the error again
	}
	if len(large) > 0 {
		layout.LastIndex = large[0].index - 1
	}
	next, atPart, err := layout.WholeBlocks(r.fetch, r.stream)
	r.soFar.Next, r.soFar.Stopped = next, atPart || len(large) > 0
	return r.soFar, err
}

// blocks calls fn for each block of a batch, in order. fn also gets the indexes
// of the block's entries.
func (l *Lane) blocks(ctx, term context.Context, seq uint64, fn func(indexes []uint64, block []byte) error) error {
	layout, ok := l.Layout(seq)
	if !ok {
		return l.missingBatchError(seq)
	}
	return l.readError(seq, layout.FirstIndex, layout.Blocks(l.fetcher(ctx, term), fn))
}

// readError tells a released batch from a damaged one. first is the first entry that was wanted.
// It returns all other errors unchanged, and nil too.
func (l *Lane) readError(seq, first uint64, err error) error {
	// The entries may be missing because the batch was released during the read.
	if errors.Is(err, raft.ErrLogNotFound) || errors.Is(err, state.ErrLayout) {
		if _, ok := l.Layout(seq); !ok {
			return l.missingBatchError(seq)
		}
		if errors.Is(err, raft.ErrLogNotFound) && l.beginsBelowLog(first) {
			return l.missingBatchError(seq)
		}
		return fmt.Errorf("reading batch %d: %w: %w", seq, ErrDamaged, err)
	}
	return err
}

// beginsBelowLog reports whether the log no longer has a batch's first entry. The batch was
// released then, but this node's state has not caught up. An empty log begins after a snapshot.
func (l *Lane) beginsBelowLog(index uint64) bool {
	first, err := l.store.FirstIndex()
	return err == nil && (first == 0 || first > index)
}

func (l *Lane) missingBatchError(seq uint64) error {
	if seq > l.LastSeq() {
		return fmt.Errorf("batch %d has not been cut yet; the newest batch is %d", seq, l.LastSeq())
	}
	return fmt.Errorf("batch %d: %w", seq, record.ErrReleased)
}

// fetcher returns a function that reads entries until either context ends. It returns nil for
// Raft's own entries. An entry is valid until the next call.
func (l *Lane) fetcher(ctx, term context.Context) state.Fetch {
	return l.fetcherInto(ctx, term, new([]byte))
}

func (l *Lane) fetcherInto(ctx, term context.Context, buf *[]byte) state.Fetch {
	var entry raft.Log
	return func(index uint64) ([]byte, error) {
		if err := interrupted(ctx, term); err != nil {
			return nil, err
		}
		entry = raft.Log{}
		if err := l.store.ReadLog(index, &entry, buf); err != nil {
			return nil, fmt.Errorf("reading entry %d: %w", index, err)
		}
		if entry.Type != raft.LogCommand {
			return nil, nil
		}
		return entry.Data, nil
	}
}

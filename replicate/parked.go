package replicate

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// ReadParked returns a copy of a parked record. The error is record.ErrReleased if no such record
// is parked.
func (l *Lane) ReadParked(ctx context.Context, id uint64) (record.Parked, *record.Record, error) {
	ref, ok := l.ParkedRecord(id)
	if !ok {
		return record.Parked{}, nil, fmt.Errorf("parked record %d: %w", id, record.ErrReleased)
	}
	rec, _, err := l.parkedRecord(ctx, ref)
	if err == nil {
		rec.Headers = state.AppendNotes(rec.Headers, ref.Batch.Lane, ref.Notes)
	}
	return ref.Parked, rec, err
}

// parkedRecord reads a parked record from the log. The span gives the id of its topic.
func (l *Lane) parkedRecord(ctx context.Context, ref state.ParkedRef) (*record.Record, record.Span, error) {
	block, err := ref.Block(l.fetcher(ctx, l.ctx))
	if err != nil {
		if now, ok := l.ParkedRecord(ref.ID); !ok {
			return nil, record.Span{}, fmt.Errorf("parked record %d: %w", ref.ID, record.ErrReleased)
		} else if now.Copied != ref.Copied || now.Indexes[0] != ref.Indexes[0] {
			return l.parkedRecord(ctx, now) // it was copied meanwhile
		}
		return nil, record.Span{}, fmt.Errorf("reading parked record %d: %w", ref.ID, err)
	}
	sum, err := record.ParseSummary(block)
	if err != nil {
		return nil, record.Span{}, fmt.Errorf("reading parked record %d: %w: %w", ref.ID, ErrDamaged, err)
	}
	var got *record.Record
	var span record.Span
	for _, sp := range sum.Spans {
		if sp.Topic == ref.Record.Topic && sp.Partition == ref.Record.Partition {
			span = sp
		}
	}
	err = l.decode(block, func(topic string) bool { return topic == ref.Record.Topic }, func(rec *record.Record) error {
		if rec.Partition == ref.Record.Partition && rec.Offset == ref.Record.Offset {
			got = record.Clone(rec)
		}
		return nil
	})
	if err == nil && got == nil {
		err = fmt.Errorf("%w: entries %d do not contain the record", ErrDamaged, ref.Indexes)
	}
	if err != nil {
		return nil, record.Span{}, fmt.Errorf("reading parked record %d: %w", ref.ID, err)
	}
	return got, span, nil
}

// parkedBlock makes a block that holds just one parked record.
func (l *Lane) parkedBlock(ctx context.Context, ref state.ParkedRef) ([]byte, error) {
	rec, span, err := l.parkedRecord(ctx, ref)
	if err != nil {
		return nil, err
	}
	var run record.Buffer
	run.Reset(rec.Topic, span.TopicID, rec.Partition, rec.Offset)
	if err := run.Append(rec); err != nil {
		return nil, fmt.Errorf("copying parked record %d: %w", ref.ID, err)
	}
	return record.NewSealer(record.Zstd).Seal([]*record.Buffer{&run}, nil), nil
}

const (
	// copiesPerRound bounds the parked records that are copied between two checks for room.
	copiesPerRound = 256
	// concurrentCopies is how many copies are proposed at once, so that they share syncs. It
	// leaves control slots for other entries. A record above largeCopyBytes is copied alone.
	concurrentCopies = 8
	largeCopyBytes   = 64 << 10
)

// copyParked appends the parked records of batches up to due again, so that those batches can be
// released. It also renews the copies that recopyBelow selects. This may take minutes. Meanwhile
// the due batches do not count as freed.
func (t *Term) copyParked(due uint64) error {
	below := t.recopyBelow()
	if due == 0 && below == 0 {
		return nil
	}
	for {
		left := query(t.views, func(st *state.State) int64 { return st.BytesToCopy(due, below) })
		if left == 0 || !t.lane.space.roomForCopies(left) {
			return nil
		}
		t.lane.space.setStuck(true)
		t.lane.space.measure()
		if err := t.copyAll(query(t.views, func(st *state.State) []state.ParkedRef { return st.ToCopy(due, below, copiesPerRound) })); err != nil {
			return err
		}
	}
}

// copyAll copies parked records. The order of the copies in the log does not matter.
func (t *Term) copyAll(refs []state.ParkedRef) error {
	var group errgroup.Group
	group.SetLimit(concurrentCopies)
	for _, ref := range refs {
		if ref.Bytes <= largeCopyBytes {
			group.Go(func() error { return t.copyOne(ref) })
			continue
		}
		if err := errors.Join(group.Wait(), t.copyOne(ref)); err != nil {
			return err
		}
	}
	return group.Wait()
}

// recopyBelow returns the index below which copies of parked records should be copied again, or 0.
// Old copies keep the log from shrinking. Those before the newest checkpoint are always copied
// again, so that released records leave the disk in time. For later ones, it pays when both of
// these hold:
//
//   - The log that only they keep is more than twice their size.
//   - That part of the log is larger than SnapshotBytes, or room is low.
func (t *Term) recopyBelow() uint64 {
	if t.ParkedBytes() == 0 {
		return 0
	}
	below := t.lane.needed(t.Released())
	floor := t.Floor()
	if below <= floor {
		return 0
	}
	behind := t.lane.store.BytesBefore(below) - t.lane.store.BytesBefore(floor)
	if behind > 2*t.ParkedBytes() && (behind > t.lane.limits.Load().SnapshotBytes || t.lane.space.lowOnRoom()) {
		return below
	}
	return min(below, t.checkpointHistory().Newest())
}

// copyOne appends one parked record again.
func (t *Term) copyOne(ref state.ParkedRef) error {
	block, err := t.lane.parkedBlock(t.ctx, ref)
	if errors.Is(err, record.ErrReleased) {
		return nil // discarded meanwhile
	}
	if err != nil {
		return err
	}
	for _, entry := range state.Copies(ref.ID, block) {
		if err := t.proposeEncoded(t.ctx, entry); err != nil {
			if errors.Is(err, record.ErrRefused) {
				return nil // discarded meanwhile
			}
			return err
		}
	}
	t.lane.metrics.copied.Add(float64(len(block)))
	return nil
}

// DiscardRemaining forgets those of any number of records that are still parked. It returns their
// number, even with an error. After record.ErrLeadLost the true number may be higher.
func (t *Term) DiscardRemaining(ctx context.Context, ids []uint64) (discarded int, err error) {
	gone := func(id uint64) bool {
		_, parked := t.ParkedRecord(id)
		return !parked
	}
	for some := range slices.Chunk(slices.Clone(ids), state.MaxLetters) {
		err := t.Discard(ctx, some)
		for errors.Is(err, record.ErrRefused) && slices.ContainsFunc(some, gone) {
			some = slices.DeleteFunc(some, gone)
			err = t.Discard(ctx, some)
		}
		if err != nil {
			return discarded, err
		}
		discarded += len(some)
	}
	return discarded, nil
}

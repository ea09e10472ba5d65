package positions

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"forebay/internal/record"
	"forebay/internal/selection"
	"forebay/replicate/state"
)

// Batches is the part of a lane that says which offsets lie in which batch.
type Batches interface {
	// Batches describes up to limit kept batches from a number on, oldest first.
	Batches(from uint64, limit int) []record.BatchInfo
	// RangesOf may have to read the batch from the disk.
	RangesOf(ctx context.Context, info record.BatchInfo) ([]record.Range, error)
	// Uncut lists each partition's first offset after the batch last.
	Uncut() (positions []state.PartitionPosition, last uint64)
	FirstSeq() uint64
}

// stretch is a run of ascending offsets of one partition, both ends included.
type stretch struct{ first, last int64 }

// window holds the offsets of the batches from a cursor to the last cut. A batch is looked at once
// when it enters and once when it leaves, so a backlog costs no more per batch than none.
//
// A call that fails or is cancelled keeps its progress.
type window struct {
	// The window has the kept batches from `from` on and below `to`.
	from, to uint64
	// stretches has more than one item for a partition whose offsets go back.
	stretches map[Partition][]stretch
	// head holds the ranges of batch headSeq, which may be released before it leaves the window.
	head    []record.Range
	headSeq uint64
}

// before returns each partition's lowest offset in the batch seq and all after it.
func (w *window) before(ctx context.Context, log Batches, seq uint64) (Offsets, error) {
	uncut, err := w.slide(ctx, log, seq)
	return lowest(uncut, w.stretches), err
}

// after is like before, without the consecutive cut batches from seq to last.
func (w *window) after(ctx context.Context, log Batches, seq, last uint64) (Offsets, error) {
	uncut, err := w.slide(ctx, log, seq)
	if err == nil {
		err = w.readHead(ctx, log)
	}
	if err != nil {
		return nil, err
	}
	rest := maps.Clone(w.stretches)
	leave(rest, w.head)
	for next := seq + 1; next <= last; next++ {
		info := log.Batches(next, 1)
		if len(info) == 0 || info[0].ID.Seq != next {
			return nil, fmt.Errorf("batch %d: %w", next, record.ErrReleased)
		}
		ranges, err := log.RangesOf(ctx, info[0])
		if err != nil {
			return nil, err
		}
		leave(rest, ranges)
	}
	return lowest(uncut, rest), nil
}

// slide makes the window begin at seq, and end where the returned positions begin.
func (w *window) slide(ctx context.Context, log Batches, seq uint64) ([]state.PartitionPosition, error) {
	for w.from < seq && seq < w.to {
		if err := w.readHead(ctx, log); errors.Is(err, record.ErrReleased) {
			break
		} else if err != nil {
			return nil, err
		}
		if w.headSeq >= seq { // the numbers in between were given up
			w.from = seq
			break
		}
		leave(w.stretches, w.head)
		w.from = w.headSeq + 1
	}
	if w.from != seq || w.stretches == nil {
		*w = window{from: seq, to: seq, stretches: map[Partition][]stretch{}}
	}
	uncut, last := log.Uncut()
	for w.to <= last {
		next := log.Batches(w.to, 1)
		if len(next) == 0 || next[0].ID.Seq > last {
			break
		}
		ranges, err := log.RangesOf(ctx, next[0])
		if err != nil {
			return nil, err
		}
		enter(w.stretches, ranges)
		w.to = next[0].ID.Seq + 1
	}
	if seq < log.FirstSeq() {
		*w = window{}
		return nil, fmt.Errorf("batch %d: %w", seq, record.ErrReleased)
	}
	return uncut, nil
}

// readHead reads the ranges of the window's first batch, unless it has them.
func (w *window) readHead(ctx context.Context, log Batches) error {
	if w.headSeq >= w.from {
		return nil
	}
	first := log.Batches(w.from, 1)
	if len(first) == 0 || w.from < log.FirstSeq() {
		return fmt.Errorf("batch %d: %w", w.from, record.ErrReleased)
	}
	ranges, err := log.RangesOf(ctx, first[0])
	if err == nil {
		w.head, w.headSeq = ranges, first[0].ID.Seq
	}
	return err
}

func enter(all map[Partition][]stretch, ranges []record.Range) {
	for _, r := range ranges {
		p := Partition{r.Topic, r.Partition}
		if list := all[p]; len(list) > 0 && r.First > list[len(list)-1].last {
			list[len(list)-1].last = r.Last
		} else {
			all[p] = append(list, stretch{r.First, r.Last})
		}
	}
}

// leave takes out the ranges that entered first. It changes the map, and none of its slices.
func leave(all map[Partition][]stretch, ranges []record.Range) {
	for _, r := range ranges {
		p := Partition{r.Topic, r.Partition}
		switch list := all[p]; {
		case len(list) == 0:
		case r.Last < list[0].last:
			all[p] = append([]stretch{{r.Last + 1, list[0].last}}, list[1:]...)
		default:
			all[p] = list[1:]
		}
	}
}

func lowest(uncut []state.PartitionPosition, all map[Partition][]stretch) Offsets {
	offsets := make(Offsets, len(uncut))
	for _, at := range uncut {
		p := Partition{at.Topic, at.Partition}
		for _, s := range all[p] {
			at.Next = min(at.Next, s.first)
		}
		offsets[p] = at.Position
	}
	return offsets
}

// Before returns each partition's lowest offset in the batch seq and all after it, posted topics
// included. A partition without such a record has the log's position. Before reads the batches
// whose offsets the state has forgotten.
func Before(ctx context.Context, log Batches, seq uint64) (Offsets, error) {
	return new(window).before(ctx, log, seq)
}

// BeforeNarrowed is [Before] for a destination that may already have later records of some topics.
func BeforeNarrowed(ctx context.Context, log Batches, seq uint64, narrowed selection.Narrowing) (Offsets, error) {
	offsets, err := Before(ctx, log, seq)
	if err != nil || !narrowed.Covers(seq) {
		return offsets, err
	}
	return offsets, new(window).raiseOthers(ctx, log, offsets, narrowed)
}

// raiseOthers moves the topics that are not redelivered to the end of the narrowing.
func (w *window) raiseOthers(ctx context.Context, log Batches, offsets Offsets, narrowed selection.Narrowing) error {
	ends, err := w.before(ctx, log, narrowed.Until)
	isRewound := selection.Selects(narrowed.Topics)
	for p, end := range ends {
		if !isRewound(p.Topic) {
			offsets[p] = end
		}
	}
	return err
}

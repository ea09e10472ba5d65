package destinations

import (
	"cmp"
	"context"
	"iter"
	"math"
	"slices"
	"sync"

	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/record"
	"forebay/replicate"
)

// Feed reads what a rewind gives to a sink in one lane, on any node. It is safe for concurrent use.
type Feed struct {
	lane *replicate.Lane
	sink string

	mu sync.Mutex
	// redriven has the last batch that carries each redriven record. parcels has the indexes
	// of the parcels that were read for it.
	redriven map[record.RecordID]uint64
	parcels  map[uint64]bool
}

// NewFeed reads nothing yet.
func NewFeed(lane *replicate.Lane, sink string) *Feed {
	return &Feed{lane: lane, sink: sink, redriven: map[record.RecordID]uint64{}, parcels: map[uint64]bool{}}
}

// Retriable lists the refused records of a batch, without those that a redrive has put into a later
// one.
func (f *Feed) Retriable(ctx context.Context, seq uint64) ([]record.RecordID, error) {
	refused := f.lane.Refusals(f.sink, seq)
	if len(refused) == 0 {
		return nil, nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, p := range f.lane.RedrivesTo(f.sink) {
		carrier := cmp.Or(p.Seq, math.MaxUint64)
		if carrier <= seq || f.parcels[p.Index] {
			continue
		}
		letters, err := f.lane.LettersOf(ctx, p.Parcel)
		if err != nil {
			return nil, err
		}
		for _, l := range letters {
			f.redriven[l.RecordID] = max(f.redriven[l.RecordID], carrier)
		}
		f.parcels[p.Index] = true
	}
	return slices.DeleteFunc(refused, func(id record.RecordID) bool { return f.redriven[id] > seq }), nil
}

// Fed is a record of a [Feed]. It is valid only during the call that gets it.
type Fed struct {
	*record.Record
	// Index is that of record.Slot.
	Index int64
	// Retried is true if the sink has refused the record before.
	Retried bool
}

// Read streams a batch as the batcher would.
func (f *Feed) Read(ctx context.Context, seq uint64, withRefused bool, fn func(Fed) error) error {
	comes := map[record.RecordID]bool{}
	for _, id := range f.lane.Refusals(f.sink, seq) {
		comes[id] = false
	}
	if withRefused {
		retried, err := f.Retriable(ctx, seq)
		if err != nil {
			return err
		}
		for _, id := range retried {
			comes[id] = true
		}
	}
	index := int64(-1)
	return f.readAll(ctx, seq, func(rec *record.Record) error {
		index++
		retried, refused := comes[record.RecordID{Topic: rec.Topic, Partition: rec.Partition, Offset: rec.Offset}]
		if refused && !retried {
			return nil
		}
		return fn(Fed{Record: rec, Index: index, Retried: retried})
	})
}

func (f *Feed) readAll(ctx context.Context, seq uint64, fn func(*record.Record) error) error {
	adopted, err := positions.AdoptedBy(f.lane, f.sink)
	if err != nil {
		return err
	}
	omits := adopted.Omits(seq)
	gets, _ := TopicsAt(f.lane, f.sink, seq)
	err = f.lane.ReadBatch(ctx, seq, gets, func(rec *record.Record) error {
		if omits != nil && omits(rec) {
			return nil
		}
		return fn(rec)
	})
	if err != nil {
		return err
	}
	return f.lane.ReadLetters(ctx, seq, f.sink, fn)
}

// batchPage bounds the batches that are described at once.
const batchPage = 256

// BatchesBetween yields a lane's kept batches from `from` on and below `until`.
func BatchesBetween(lane *replicate.Lane, from, until uint64) iter.Seq[record.BatchInfo] {
	return func(yield func(record.BatchInfo) bool) {
		for page := lane.Batches(from, batchPage); len(page) > 0; page = lane.Batches(page[len(page)-1].ID.Seq+1, batchPage) {
			for _, b := range page {
				if b.ID.Seq >= until || !yield(b) {
					return
				}
			}
		}
	}
}

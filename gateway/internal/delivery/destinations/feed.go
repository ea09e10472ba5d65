package destinations

import (
	"cmp"
	"context"
	"iter"
	"math"
	"slices"
	"sync"

	"forebay/gateway/internal/delivery/deletions"
	"forebay/internal/record"
	"forebay/internal/selection"
	"forebay/replicate"
)

// Feed reads what a rewind gives to a sink in one lane, on any node. It is safe for concurrent use.
type Feed struct {
	lane *replicate.Lane
	sink string
	// topics apply if the log has recorded none.
	topics  []string
	deleted deletions.Follower

	mu sync.Mutex
	// redriven has the last batch that carries each redriven record. parcels has the indexes
	// of the parcels that were read for it.
	redriven map[record.RecordID]uint64
	parcels  map[uint64]bool
}

// NewFeed reads nothing yet. topics are the sink's [ConfiguredTopics].
func NewFeed(lane *replicate.Lane, sink string, topics []string) *Feed {
	return &Feed{
		lane: lane, sink: sink, topics: topics, deleted: deletions.Follower{Log: lane, Sink: sink},
		redriven: map[record.RecordID]uint64{}, parcels: map[uint64]bool{},
	}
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

// Read streams a batch as the batcher would deliver it again, without the records whose rows were
// deleted on purpose. A record that the sink has refused is
// included, and marked as refused, only if withRefused is set and the record is retriable.
func (f *Feed) Read(ctx context.Context, seq uint64, withRefused bool, fn func(selection.Item) error) error {
	rules, err := SelectionRules(f.lane, f.sink, f.topics)
	if err != nil {
		return err
	}
	deleted, err := f.deleted.List()
	if err != nil {
		return err
	}
	refused := setOf(f.lane.Refusals(f.sink, seq))
	var retried []record.RecordID
	if withRefused {
		if retried, err = f.Retriable(ctx, seq); err != nil {
			return err
		}
	}
	isRetried := setOf(retried)
	selected := rules.At(seq).WithRefusals(func(id record.RecordID) bool { return refused[id] })
	return selected.Read(ctx, f.lane, func(item selection.Item) error {
		if deleted.Has(item.Record) || (item.Refused && !isRetried[record.IDOf(item.Record)]) {
			return nil
		}
		return fn(item)
	})
}

func setOf(ids []record.RecordID) map[record.RecordID]bool {
	set := make(map[record.RecordID]bool, len(ids))
	for _, id := range ids {
		set[id] = true
	}
	return set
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

package recordview

import (
	"context"
	"fmt"
	"iter"
	"slices"

	"forebay/gateway/internal/cluster/forward"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/replicate/state"
)

// batchesAtOnce bounds the batches that are listed under one lock of the lane's state.
const batchesAtOnce = 256

// lane reads one lane for one request.
type lane struct {
	Log
	number  uint32
	fetch   state.Fetch
	decoder record.Decoder
}

func newLane(ctx context.Context, number uint32, log Log) *lane {
	return &lane{Log: log, number: number, fetch: log.EntryReader(ctx)}
}

func (l *lane) id(seq uint64) record.BatchID { return record.BatchID{Lane: l.number, Seq: seq} }

// failure turns the error of a read into a refusal after which the client may ask again.
func (l *lane) failure(err error) error {
	if err == nil {
		return nil
	}
	return forward.Refuse(api.ErrNotLeader, "reading lane %d: %s", l.number, api.OneLine(err))
}

// warnings says why this copy may be out of date.
func (l *lane) warnings() []string {
	if l.Leader() != "" {
		return nil
	}
	return []string{fmt.Sprintf("lane %d has no known leader on this node, so the node's copy of the lane may be out of date", l.number)}
}

// cutFrom yields the kept batches from a number on.
func (l *lane) cutFrom(seq uint64) iter.Seq[record.BatchInfo] {
	return func(yield func(record.BatchInfo) bool) {
		for page := l.Batches(seq, batchesAtOnce); len(page) > 0; page = l.Batches(seq, batchesAtOnce) {
			for _, info := range page {
				seq = info.ID.Seq + 1
				if !yield(info) {
					return
				}
			}
		}
	}
}

// layoutOf finds a batch that is open or cut. The order of the two questions allows for a cut
// between them.
func (l *lane) layoutOf(seq uint64) (layout state.Layout, open, found bool) {
	if layout, open = l.Growing(seq, 0); open {
		return layout, true, true
	}
	layout, found = l.Layout(seq)
	return layout, false, found
}

// block is an accepted block. It is valid until the lane reads another entry.
type block struct {
	record.Summary
	// index and entry are those of the block, or of its last part.
	index uint64
	entry []byte
	skip  []uint64
}

// blocks calls fn for each block of a batch that ends at the index from or later. Unlike the
// readers of deliveries, it can begin anywhere, and passes large blocks before the cut.
func (l *lane) blocks(layout state.Layout, from uint64, fn func(block) error) error {
	for index := max(from, layout.FirstIndex); index <= layout.LastIndex; index++ {
		b, err := l.blockAt(index, layout.Skip)
		if err == nil && b.entry != nil && b.Part >= b.Parts-1 {
			err = fn(b)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// blockAt reads a block or a part. For any other entry it returns the zero value.
func (l *lane) blockAt(index uint64, skip []uint64) (block, error) {
	if _, skipped := slices.BinarySearch(skip, index); skipped {
		return block{}, nil
	}
	entry, err := l.fetch(index)
	if err != nil || len(entry) == 0 || (entry[0] != record.TagBlock && entry[0] != record.TagPart) {
		return block{}, err
	}
	sum, err := record.ParseSummary(entry)
	return block{Summary: sum, index: index, entry: entry, skip: skip}, err
}

// whole returns a block's bytes. It looks for the parts of a large block backwards from the last.
func (l *lane) whole(b block) ([]byte, error) {
	if b.Parts == 0 {
		return b.entry, nil
	}
	indexes := make([]uint64, b.Parts)
	for index, wanted := b.index, b.Part; wanted >= 0; index-- {
		part, err := l.blockAt(index, b.skip)
		if err != nil {
			return nil, err
		}
		if part.Part == wanted && part.Parts == b.Parts && slices.Equal(part.Spans, b.Spans) {
			indexes[wanted] = index
			wanted--
		}
	}
	return state.ParkedRef{Indexes: indexes}.Block(l.fetch)
}

// records passes a block's records to fn. want selects topics, and nil selects all.
func (l *lane) records(b block, want func(topic string) bool, fn func(*record.Record) error) error {
	data, err := l.whole(b)
	if err != nil {
		return err
	}
	if err := l.decoder.Open(data, want); err != nil {
		return err
	}
	var rec record.Record
	for {
		if more, err := l.decoder.Next(&rec); err != nil || !more {
			return err
		}
		if err := fn(&rec); err != nil {
			return err
		}
	}
}

// letters passes the dead letters or redriven records of a parcel to fn.
func (l *lane) letters(p state.Parcel, fn func(*record.Record) error) error {
	return p.Read(l.fetch, &l.decoder, l.number, fn)
}

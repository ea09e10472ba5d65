package audit

import (
	"context"

	"forebay/internal/record"
)

// A group of held records has at most this many records or bytes.
const maxHeldRecords, maxHeldBytes = 512, 2 << 20

// heldRecords delays records, in their order, so that a reader can ask its server about many at once.
type heldRecords struct {
	// needsPrefetch and prefetch are nil if the reader never asks.
	needsPrefetch func() bool
	prefetch      func(context.Context, []*record.Record) error
	records       []given
	bytes         int64
}

func (h *heldRecords) add(ctx context.Context, to comparison, g given) error {
	if h.needsPrefetch == nil || !h.needsPrefetch() {
		return to.expect(ctx, g)
	}
	g.Record = record.Clone(g.Record)
	g.Topic = g.share.Topic // the record's own may lie in its buffer
	h.records = append(h.records, g)
	h.bytes += g.Size()
	if len(h.records) < maxHeldRecords && h.bytes < maxHeldBytes {
		return nil
	}
	return h.flush(ctx, to)
}

func (h *heldRecords) flush(ctx context.Context, to comparison) error {
	held := h.records
	if len(held) == 0 {
		return nil
	}
	h.records, h.bytes = nil, 0
	records := make([]*record.Record, len(held))
	for i, g := range held {
		records[i] = g.Record
	}
	if err := h.prefetch(ctx, records); err != nil {
		return err
	}
	for _, g := range held {
		if err := to.expect(ctx, g); err != nil {
			return err
		}
	}
	return nil
}

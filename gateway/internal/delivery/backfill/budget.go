package backfill

import "context"

const (
	// fetchMemory is what one fetch may take: a response, an unpacked batch and a block.
	fetchMemory = 8 << 20
	// fetchShare is node.memory divided by the part for all fetches.
	fetchShare = 8
)

// Budget bounds what all backfills of a node take of its memory and its disk. It is safe for
// concurrent use.
type Budget struct {
	fetches chan struct{}
	room    func() int64
}

// NewBudget returns that of a node.memory. room tells the free bytes above wal.minFree.
func NewBudget(memory int64, room func() int64) *Budget {
	return &Budget{fetches: make(chan struct{}, max(1, memory/fetchShare/fetchMemory)), room: room}
}

// admit waits until another fetch may begin.
func (b *Budget) admit(ctx context.Context) (done func(), _ error) {
	select {
	case b.fetches <- struct{}{}:
		return func() { <-b.fetches }, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// diskIsLow tells whether further spooling could hold the intake.
func (b *Budget) diskIsLow() bool { return b.room() < int64(cap(b.fetches))*fetchMemory }

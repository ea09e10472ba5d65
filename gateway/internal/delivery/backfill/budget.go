package backfill

import "context"

const (
	// fetchMemory is what one fetch may take: a response, an unpacked batch and a block.
	fetchMemory = 8 << 20
	// fetchShare is node.memory divided by the part for all fetches.
	fetchShare = 8
	// fetchesPerCheck is the memory of a KeyCheck, which also sorts, in units of fetchMemory.
	fetchesPerCheck = 4
)

// Budget bounds what all backfills of a node take of its memory and its disk. It is safe for
// concurrent use.
type Budget struct {
	fetches, checks chan struct{}
	room            func() int64
}

// NewBudget returns that of a node.memory. room tells the free bytes above wal.minFree.
func NewBudget(memory int64, room func() int64) *Budget {
	fetches := max(1, memory/fetchShare/fetchMemory)
	return &Budget{fetches: make(chan struct{}, fetches), checks: make(chan struct{}, max(1, fetches/fetchesPerCheck)), room: room}
}

// admit waits until another fetch may begin.
func (b *Budget) admit(ctx context.Context) (done func(), _ error) { return enter(ctx, b.fetches) }

// AdmitCheck waits until another KeyCheck may read.
func (b *Budget) AdmitCheck(ctx context.Context) (done func(), _ error) { return enter(ctx, b.checks) }

func enter(ctx context.Context, slots chan struct{}) (leave func(), _ error) {
	select {
	case slots <- struct{}{}:
		return func() { <-slots }, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// DiskIsLow tells whether further temporary files could hold the intake.
func (b *Budget) DiskIsLow() bool { return b.room() < int64(cap(b.fetches))*fetchMemory }

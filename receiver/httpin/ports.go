package httpin

import (
	"context"

	"forebay/internal/record"
)

// Log is one term of a lane that this node leads. *replicate.Term implements it. All methods are
// safe for concurrent use. Durable means synced to disk on a majority.
type Log interface {
	BlockLog
	OffsetLog
	KeyClockLog
	ReceiptIndex
}

// BlockLog takes the blocks of posts. They enter the log in the order of the calls.
type BlockLog interface {
	// Append proposes nothing if it returns an error. Otherwise it calls done once, in the order
	// of the calls. done(nil) means durable, and visible to the other methods of [Log]. done must
	// not block.
	Append(ctx context.Context, block []byte, done func(error)) error
	// Held says why a full log holds the intake, or "" if it does not. The channel is closed
	// when that changes.
	Held() (reason string, changed <-chan struct{})
	// TakesPosts returns an error while some node cannot read blocks of posted records.
	TakesPosts() error
}

// OffsetLog keeps the next offset of each partition. It shows only durable entries, so a block in
// flight does not count. A partition's base must be recorded before its first block.
type OffsetLog interface {
	// Position returns a partition's next offset, or false if the partition has no base yet.
	Position(topic string, partition int32) (record.Position, bool)
	// SetBases records the offsets at which partitions begin, and returns when that is durable.
	SetBases(ctx context.Context, bases []record.Base) error
	// PostedFloor is the lowest offset for a new posted record. It is 0 until the log loses its
	// end.
	PostedFloor() int64
}

// KeyClockLog keeps the clock by which idempotency keys age, in milliseconds.
type KeyClockLog interface {
	// KeyClock is the highest durable reading of a block or of SetKeyClock.
	KeyClock() int64
	// SetKeyClock stores a reading without a block, and returns when that is durable.
	SetKeyClock(ctx context.Context, clock int64) error
}

// ReceiptIndex says which idempotency keys the log has. It shows only durable blocks. A key is
// there before Append calls the done of its block. at gives the receiver, clock and window.
type ReceiptIndex interface {
	// KeyReceivers lists the receivers that have receipts, including expired ones.
	KeyReceivers() []string
	// Receipt returns the receipt of a key, or false if the key is unknown or has expired.
	Receipt(at *record.Posted, key record.PostKey) (record.Receipt, bool)
	// Receipts counts the keys that have not expired. next is the number of milliseconds until
	// the oldest of them expires.
	Receipts(at *record.Posted) (count int, next int64)
}

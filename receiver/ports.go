package receiver

import (
	"context"

	"forebay/internal/record"
)

// Log is all that the receiver needs of its lane. It is bound to one term of the lead. When the
// term is over, every method that can fail returns record.ErrLeadLost. All methods are safe for
// concurrent use. Durable means synced to disk on a majority.
type Log interface {
	LeadVerifier
	BlockLog
	OffsetLog
	EpochLog
	TopicLog
	ValueLog
}

// LeadVerifier checks the lead. It writes nothing.
type LeadVerifier interface {
	// Verify asks a majority, now, whether this node still leads the lane in this term. A node
	// that is cut off gets record.ErrLeadLost when its lease ends. Any other error is that of ctx.
	Verify(ctx context.Context) error
}

// BlockLog takes blocks. They enter the log in the order of the Appends, and several may be in
// flight at once.
type BlockLog interface {
	// Append hands over a sealed block, without waiting until it is durable. It blocks while too
	// much is in flight or the intake is held, and returns early when ctx ends.
	//
	// If Append returns nil, done is called exactly once. All calls come from one goroutine, in
	// the order of the Appends. done(nil) means that the block is durable and accepted. After
	// record.ErrRefused its partitions must be read again from their Position.
	Append(ctx context.Context, block []byte, done func(error)) error
	// Held says why the intake is held, or "" if it is not. The channel is closed when that
	// changes.
	Held() (reason string, changed <-chan struct{})
}

// OffsetLog keeps each partition's next offset. Its writes return when they are durable.
type OffsetLog interface {
	// Position returns a partition's durable next offset. Blocks in flight do not count.
	Position(topic string, partition int32) (record.Position, bool)
	// SetBases records first offsets. It must return before their partitions are fetched.
	SetBases(ctx context.Context, bases []record.Base) error
	// Advance moves a next offset without records. It is refused unless a.Base is the next
	// offset, so it must follow the partition's blocks in flight.
	Advance(ctx context.Context, a record.Advance) error
}

// EpochLog keeps Kafka's leader epochs. Its writes return when they are durable, and no block of
// their partitions may be in flight. They fail with record.ErrTooNew while a node of the cluster
// cannot read them.
type EpochLog interface {
	// Epochs returns the known epochs of a partition's records, oldest first.
	Epochs(topic string, partition int32) []record.Epoch
	// SetEpochs adds epochs that start at the log's next offsets. It must return before their
	// first records are appended.
	SetEpochs(ctx context.Context, epochs []record.Epoch) error
	// Rewind moves a partition back to where Kafka's log diverges from the records that were read.
	Rewind(ctx context.Context, r record.Rewind) error
}

// FingerprintLog keeps a fingerprint of each partition's last record. A Log may have these methods
// too. Without them, a Kafka that is restored between two sessions shows only in its epochs.
type FingerprintLog interface {
	// Fingerprint returns that of the last durable record. It is the zero value if that record's
	// block had none, or if anything but holes has moved the position since.
	Fingerprint(topic string, partition int32) record.Fingerprint
	// TakesFingerprints fails with record.ErrTooNew while a node of the cluster cannot read blocks
	// with fingerprints. It is called for each block.
	TakesFingerprints() error
}

// TopicLog keeps which incarnation of each topic the log holds. It shows only durable entries.
type TopicLog interface {
	// TopicID returns the incarnation of a topic.
	TopicID(topic string) (record.TopicID, bool)
	// Topics lists the topics that the log has positions of, sorted.
	Topics() []string
	// ReplaceTopic switches to a topic's new incarnation, at offset 0. It returns when that is
	// durable, and no block of the topic may be in flight. suspect is the first entry that may
	// hold new records under the old id, or 0 if that is unknown.
	ReplaceTopic(ctx context.Context, c record.TopicChange, suspect uint64) error
	// Retired lists the replaced incarnations. A broker that still reports one is lagging.
	Retired() []record.TopicID
	// AppliedIndex is the newest entry that the log's state includes. suspect is derived from it.
	AppliedIndex() uint64
}

// ValueLog keeps small named values. Writes take effect in the order in which they return.
type ValueLog interface {
	// Value returns a durable value.
	Value(key string) (string, bool)
	// Set stores a value, and returns when that is durable. "" removes the value.
	Set(ctx context.Context, key, value string) error
}

package sinks

import "context"

// This file defines the optional interfaces that affect how batches are delivered to a Sink.

// Advancer is an optional interface for a [Sink] that needs to know when its cursor advances.
//
// Advanced is called after each done entry is recorded, and before the next delivery. It receives
// the next batch to be delivered, and the oldest batch that may ever be redelivered. An error is
// logged and otherwise ignored, because the next call provides the complete information again.
type Advancer interface {
	Advanced(ctx context.Context, next, oldest BatchID) error
}

// Watcher is an optional interface for a [Sink] whose destination can be emptied, replaced or
// unmounted.
type Watcher interface {
	// Watch checks that the destination is still the one that the sink opened. It is called
	// periodically while nothing is being delivered. If the sink is an [OpenBatchTaker], the Read
	// function of an open batch also calls Watch between records. Errors have the same meaning as
	// errors from Deliver.
	Watch(ctx context.Context) error
}

// OpenBatchTaker is an optional interface for a [Sink] that can start processing a batch before the
// batch is cut. The batch's Read function then blocks for new records until the cut, which may take
// hours, and returns an error if the sink is paused or removed, or if the node stops. During that
// time, the sink must not hold a lock or a transaction that others may wait for.
type OpenBatchTaker interface{ TakesOpenBatches() }

// Overlapper is an optional interface for a [Sink] that can process several batches concurrently.
// Deliver is then called from multiple goroutines, for consecutive batches of the term for which
// the sink was opened. Advanced may run concurrently with those calls, but Open and Close never do.
//
// Batches are prepared concurrently but become durable in order, because settle returns only after
// all earlier batches are done. To preserve that order, the sink must follow three rules:
//
//   - Call settle for every batch that is not already in the destination, including an empty batch.
//   - Until settle returns, make nothing visible, and hold no lock that an earlier batch needs.
//   - Check that the destination contains the preceding batch only after settle has returned.
//
// When a batch fails, the contexts of all later batches are canceled. The context of an overlapping
// attempt has no deadline, because the time spent waiting for earlier batches does not count toward
// the timeout.
type Overlapper interface{ OverlapsBatches() }

// LoopGuard is an optional interface for a [Sink] that could create a loop by writing to a topic
// that the gateway consumes.
type LoopGuard interface {
	// SetSource is called before Open. The readers function returns the receivers that consume a
	// topic with the given name, or that would consume the topic if it existed. The function does
	// not block.
	SetSource(readers func(topic string) []Reader)
}

// Reader describes a Kafka receiver that consumes a topic.
type Reader struct {
	// Table is the name of the receiver's table in the configuration file, such as
	// "receiver.kafka".
	Table string
	// ByPattern is true if the topic matches the receiver's pattern, and false if the receiver
	// lists the topic by name.
	ByPattern bool
	// Clusters are the IDs of the Kafka clusters that the log has recorded. The list is empty if
	// none has been recorded yet.
	Clusters []string
}

// OriginUser is an optional interface for a [Sink] that configures its destination to match the
// source topics of its records.
type OriginUser interface {
	// SetOrigins is called before Open.
	SetOrigins(find FindOrigins)
}

// FindOrigins queries the receivers' brokers for information about topics, which are named as in
// Record.Topic. An empty list of topics selects every topic that the sink receives. Topics that do
// not exist are omitted from the result. The keys select the topic configuration entries to return,
// which requires the receiver's Kafka user to have the DescribeConfigs permission.
type FindOrigins func(ctx context.Context, topics, keys []string) ([]Origin, error)

// Origin describes a source topic.
type Origin struct {
	// Topic is the topic's name as it appears in Record.Topic.
	Topic      string
	Partitions int32
	// Posted is true if the topic belongs to an HTTP receiver. Such a topic has no Config.
	Posted bool
	// Config contains the effective values, including those that the topic inherits from the
	// broker.
	Config map[string]string
}

package sinks

import "context"

// This file has the optional parts of a Sink that affect how batches reach it.

// Advancer is an optional part of a Sink. Advanced is called after each done entry and before the
// next delivery. It gets the next batch, and the oldest batch that may ever come again. An error
// is only logged, because the next call carries all the information again.
type Advancer interface {
	Advanced(ctx context.Context, next, oldest BatchID) error
}

// Watcher is an optional part of a Sink whose destination can be emptied, replaced or unmounted.
type Watcher interface {
	// Watch checks that the destination is still the one that was opened. It is called now and
	// then while nothing is delivered. For an [OpenBatchTaker], the Read of an open batch also
	// calls it, between two records. Its errors mean the same as those of Deliver.
	Watch(ctx context.Context) error
}

// OpenBatchTaker is an optional part of a Sink that can start on a batch before its cut. The
// batch's Read then waits for records until the cut, perhaps for hours. It returns an error if the
// sink is paused or removed, or the node stops. Meanwhile the sink must hold no lock and no
// transaction that others wait for.
type OpenBatchTaker interface{ TakesOpenBatches() }

// Overlapper is an optional part of a Sink that can work on several batches at a time. Deliver is
// then called from several goroutines, for consecutive batches of the open term. Advanced may run
// beside them. Open and Close never do.
//
// The batches are prepared side by side, and become durable in order: settle returns only when all
// earlier batches are done. So the sink must keep three rules.
//
//   - It calls settle for every batch that is not there yet, even for an empty one.
//   - Before settle returns, nothing is visible, and it holds no lock that an earlier batch needs.
//   - It checks only after settle that the destination has the batch before this one.
//
// When a batch fails, the contexts of the later ones end. The context of an overlapping attempt
// has no deadline, because the time in which it waits for earlier batches does not count.
type Overlapper interface{ OverlapsBatches() }

// LoopGuard is an optional part of a Sink that could write where the gateway reads.
type LoopGuard interface {
	// SetSource is called before Open. readers lists the receivers that read a topic of this name,
	// or would read it if it existed. It does not block.
	SetSource(readers func(topic string) []Reader)
}

// Reader is a Kafka receiver that reads a topic.
type Reader struct {
	// Table is the receiver's table in the configuration, such as "receiver.kafka".
	Table string
	// ByPattern is false if the table names the topic.
	ByPattern bool
	// Clusters are the ids of the Kafka clusters that the log has recorded, perhaps none yet.
	Clusters []string
}

// OriginUser is an optional part of a Sink that shapes its destination after the topics that its
// records come from.
type OriginUser interface {
	// SetOrigins is called before Open.
	SetOrigins(find FindOrigins)
}

// FindOrigins asks the receivers' brokers about topics, named as in Record.Topic. No topics means
// all that the sink gets. It leaves out those that do not exist. keys name the wanted parts of
// their configuration, for which the receiver's user needs DescribeConfigs.
type FindOrigins func(ctx context.Context, topics, keys []string) ([]Origin, error)

// Origin is a topic that records come from.
type Origin struct {
	// Topic is the name in Record.Topic.
	Topic      string
	Partitions int32
	// Posted is true for a topic of an HTTP receiver. It has no Config.
	Posted bool
	// Config has the values in force, also those that the topic inherits from its broker.
	Config map[string]string
}

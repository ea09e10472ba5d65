package sinks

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

// TopicSettings is an optional part of Settings, for a kind that writes to Kafka.
type TopicSettings interface {
	// TopicsOn lists the topics that the settings and the mapping name. The list is empty unless
	// the sink uses one of the given brokers. A receiver's topic pattern skips the listed topics.
	// mapping may be nil.
	TopicsOn(brokers []string, mapping *Mapping) []string
}

package sinks

import "context"

// PatternSettings is an optional interface for the [Settings] of a kind that can store each topic
// separately, for example in its own table. Sinks that receive different topics may then share a
// destination.
type PatternSettings interface {
	// TopicPattern returns the pattern that names the location of each topic, such as
	// "kafka_{topic}". It returns "" if two topics may be stored in the same location.
	TopicPattern() string
}

// Neighbours lists the configured sinks that have the same kind and the same TopicPattern as a
// given sink. The configuration does not show which of them write to the same destination; only the
// destination itself can determine that.
type Neighbours struct {
	// Gateway is the name of the gateway, and Self is the name of the given sink.
	Gateway, Self string
	// Apart lists the other sinks that have no topic in common with Self. Overlapping lists the
	// remaining ones.
	Apart, Overlapping []string
}

// TopicEnds says where a destination's records of one topic end. It has the first missing offset of
// each partition, under the topic's Kafka ID in hexadecimal. It has several IDs if several receivers
// have consumed topics of the same name.
type TopicEnds map[string]map[int32]int64

// Raise adds an offset, unless the partition already has a higher one.
func (e TopicEnds) Raise(topicID string, partition int32, next int64) {
	if e[topicID] == nil {
		e[topicID] = map[int32]int64{}
	}
	e[topicID][partition] = max(e[topicID][partition], next)
}

// Merge raises e to all offsets of other.
func (e TopicEnds) Merge(other TopicEnds) {
	for id, partitions := range other {
		for partition, next := range partitions {
			e.Raise(id, partition, next)
		}
	}
}

// LaneTopics is what a lane's log knows about the topics of one sink. It lets a topic move between
// gateways that share a destination. Its topics have Kafka's names in lower case, without a
// receiver's prefix. The value belongs to one opening, and its functions may be called concurrently.
type LaneTopics struct {
	// Lanes is the number of lanes in the log.
	Lanes uint32
	// List returns the topics that the sink receives in any lane, and those that it has stopped
	// receiving because the configuration has changed.
	List func() (current, former []string)
	// Finished returns the ends of this lane's partitions of a former topic. It returns false unless
	// the log can show that the sink has received exactly the records below them.
	Finished func(ctx context.Context, topic string) (TopicEnds, bool)
	// Continue asks the log to omit the records that another gateway has delivered. It returns nil
	// only if this opening already omits them, and then returns the ends that are left for other
	// lanes. Otherwise the sink must fail its attempt with the error, which either asks for the sink
	// to be reopened or explains why the log cannot continue at those ends.
	Continue func(ctx context.Context, h Handover) (left TopicEnds, err error)
}

// Handover says where another gateway has stopped delivering a topic.
type Handover struct {
	Topic string
	Ends  TopicEnds
	// Begins is true while the other gateway is still the owner, and could resume the topic.
	Begins bool
}

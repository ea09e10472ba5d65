package audit

import (
	"context"
	"maps"
	"slices"
	"strings"

	"forebay/internal/record"
	"forebay/receiver"
)

// cleanup is a topic's cleanup policy.
type cleanup uint8

const (
	unknownCleanup cleanup = iota
	deletesOnly
	compacts
)

// kafkaTopics asks Kafka once about each topic that some sink gets.
type kafkaTopics struct {
	audit    *audit
	clusters map[string]*cluster // by receiver
	topics   map[string][]*partitionReader
}

// cluster is a receiver's Kafka, or the reason why it cannot be read.
type cluster struct {
	brokers *receiver.Rereader
	config  receiver.Config
	err     error
}

// connect returns a reader that outlasts a change of leader, because an audit may have run for hours.
func connect(ctx context.Context, cfg receiver.Config, topics []string) (*receiver.Rereader, error) {
	brokers, err := receiver.NewRereader(ctx, cfg, topics)
	if err == nil {
		brokers.Patience = receiver.ElectionPatience
	}
	return brokers, err
}

func newKafkaTopics(a *audit) *kafkaTopics {
	return &kafkaTopics{audit: a, clusters: map[string]*cluster{}, topics: map[string][]*partitionReader{}}
}

func (s *kafkaTopics) close() {
	for _, c := range s.clusters {
		if c.err == nil {
			c.brokers.Close()
		}
	}
}

// partitions lists those of the topics that were asked for, in order.
func (s *kafkaTopics) partitions() (all []*partitionReader) {
	for _, topic := range slices.Sorted(maps.Keys(s.topics)) {
		all = append(all, s.topics[topic]...)
	}
	return all
}

// topic takes the log's name of a topic. The list is empty if Kafka does not have it.
func (s *kafkaTopics) topic(ctx context.Context, topic string) ([]*partitionReader, error) {
	if partitions, asked := s.topics[topic]; asked {
		return partitions, nil
	}
	c := s.clusterOf(ctx, topic)
	if c.err != nil {
		return nil, c.err
	}
	_, name := record.SplitTopic(topic)
	extents, err := c.brokers.Extents(ctx, []string{name}, func(string, int32) bool { return true }, s.audit.Since.Time)
	if err != nil {
		return nil, err
	}
	if len(extents) > 0 && !s.isLogged(topic, extents[0].TopicID) {
		return nil, errOtherTopic
	}
	policy := c.cleanupOf(ctx, name)
	var partitions []*partitionReader
	for _, e := range extents {
		p := partition{Topic: topic, Number: e.Partition}
		from := &partitionReader{partition: p, brokers: c.brokers, extent: e, first: e.AtTime, firstTimestamp: never, cleanup: policy}
		for _, gap := range s.audit.history.gaps[p] {
			from.gaps.add(gap.first, gap.last)
		}
		partitions = append(partitions, from)
	}
	s.topics[topic] = partitions
	return partitions, nil
}

func (s *kafkaTopics) clusterOf(ctx context.Context, topic string) *cluster {
	owner := record.ReceiverOf(topic)
	c := s.clusters[owner]
	if c == nil {
		from, _ := s.audit.File.Source(owner)
		_, name := record.SplitTopic(topic)
		c = &cluster{config: s.audit.Kafka(from)}
		c.brokers, c.err = connect(ctx, c.config, []string{name})
		s.clusters[owner] = c
	}
	return c
}

// isLogged tells whether an id may be that of the log's topic. Brokers before 2.8 have no ids.
func (s *kafkaTopics) isLogged(topic string, id record.TopicID) bool {
	var none record.TopicID
	return id == none || !slices.ContainsFunc(s.audit.views, func(v *view) bool {
		logged, _ := v.TopicID(topic)
		return logged != none && logged != id
	})
}

// cleanupOf needs a permission that reading does not, so a failure is no error.
func (c *cluster) cleanupOf(ctx context.Context, name string) cleanup {
	const key = "cleanup.policy"
	one := c.config
	one.Topics, one.Pattern = []string{name}, nil
	switch found, err := receiver.DescribeTopics(ctx, one, []string{key}); {
	case err != nil || len(found) == 0 || found[0].Config[key] == "":
		return unknownCleanup
	case strings.Contains(found[0].Config[key], "compact"):
		return compacts
	}
	return deletesOnly
}

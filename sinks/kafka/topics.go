package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/record"
	"forebay/sinks"
)

const (
	// defaultMaxBytes is Kafka's default of max.message.bytes.
	defaultMaxBytes = 1<<20 + 12
	// maxRequestBytes leaves room for headers below Kafka's default of socket.request.max.bytes.
	maxRequestBytes = 100<<20 - 64<<10
	// topicAge is how long a description is used. New partitions get records after that time.
	topicAge = time.Minute

	topicRule = `Kafka allows at most 249 letters, digits, '-', '_' or '.', and does not allow the names "." and ".."`
)

// errStartOver asks for a new producer, because the library keeps its stale view of a topic.
var errStartOver = errors.New("the batch must be written again")

// unusableError says why no record can go to a topic.
type unusableError struct{ reason string }

func (e *unusableError) Error() string { return e.reason }

// topic is the brokers' description of a topic.
type topic struct {
	rules
	name   string
	asked  time.Time
	config configs
	// maxAge is the age in milliseconds above which a new record is due for deletion.
	maxAge int64
	// warnedAt is the start of the last attempt that wrote such a record.
	warnedAt time.Time
	// fixed is true if the brokers have refused to add partitions.
	fixed bool
}

// rules are the facts that decide which records a topic takes.
type rules struct {
	cluster    string
	id         [16]byte
	partitions int32
	maxBytes   int
	compacted  bool
}

func validTopic(name string) bool {
	foreign := func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && r != '.' && r != '_' && r != '-'
	}
	return name != "" && len(name) <= 249 && name != "." && name != ".." && !strings.ContainsFunc(name, foreign)
}

// quoted formats a topic name for a message. A name that comes from the mapping is private,
// because it may contain record data.
func (s *Sink) quoted(name string) string {
	if name == s.cfg.Topic {
		return strconv.Quote(name)
	}
	return record.Private(strconv.Quote(name))
}

// topic asks the brokers about a topic, and creates it if the settings allow that. If no record
// can go there, the error is an unusableError. The exception is Settings.Topic, which gives a
// permanent error instead, because no record is at fault. from is the log's topic of the record
// that goes there, or "".
func (s *Sink) topic(ctx context.Context, name, from string) (*topic, error) {
	p, own := s.producer, name == s.cfg.Topic
	t, err := p.describe(ctx, name, false)
	// Kafka removes the offsets of a deleted topic only after a moment.
	delivered := s.open || (s.id.Claimed && !s.id.Accepted)
	if errors.Is(err, kerr.UnknownTopicOrPartition) && own && delivered {
		return nil, sinks.Reopen(fmt.Errorf("%w: topic %q was deleted, along with the records delivered to it. The sink is not writing anything. Run `%s` to continue without those records",
			sinks.ErrAbsent, name, s.id.AcceptCommand()))
	}
	if errors.Is(err, kerr.UnknownTopicOrPartition) && s.cfg.Create {
		if err = s.checkLoop(t); err == nil { // once created, a pattern would match the topic
			t, err = s.create(ctx, name, from)
		}
	}
	if err == nil {
		err = s.checkLoop(t)
	}
	switch {
	case errors.Is(err, kerr.UnknownTopicOrPartition) && !s.cfg.Create:
		err = &unusableError{"does not exist: create the topic, or set create = true"}
	case errors.Is(err, kerr.InvalidTopicException):
		err = &unusableError{"has a name that the brokers reject"}
	case errors.Is(err, kerr.PolicyViolation) && !own:
		err = &unusableError{"does not exist, and a broker policy forbids creating it"}
	case errors.Is(err, kerr.TopicAuthorizationFailed) && !own && !s.awaitsPermission(name):
		err = &unusableError{"does not exist, or the sink has no permission to access it"}
	case err == nil:
		err = p.readRules(ctx, t)
	}
	var unusable *unusableError
	switch {
	case errors.As(err, &unusable) && own:
		return nil, sinks.Permanent(fmt.Errorf("topic %q %s", name, unusable.reason))
	case unusable != nil:
		return nil, fmt.Errorf("topic %s %w", s.quoted(name), unusable)
	case err != nil:
		return nil, fmt.Errorf("checking topic %s: %w", s.quoted(name), err)
	}
	if known := p.topics[name]; known != nil && known.rules != t.rules {
		return nil, fmt.Errorf("%w: the partitions or settings of topic %s have changed", errStartOver, s.quoted(name))
	}
	p.topics[t.name], s.deniedSince[t.name] = t, time.Time{}
	p.limits.Store(t.name, s.packing.limit(t.maxBytes))
	return t, nil
}

// permissionWait outlasts a tool that replaces a topic's ACLs. After that, the denial counts as intended.
const permissionWait = 5 * time.Minute

// awaitsPermission notes a denial, and reports whether it may be brief because the topic has worked before.
func (s *Sink) awaitsPermission(topic string) bool {
	since, isKnown := s.deniedSince[topic]
	if isKnown && since.IsZero() {
		since = time.Now()
		s.deniedSince[topic] = since
	}
	return isKnown && time.Since(since) < permissionWait
}

// checkLoop refuses a topic that the gateway reads. Comparing broker addresses is not enough,
// because one cluster has many addresses.
func (s *Sink) checkLoop(t *topic) error {
	if s.readers == nil {
		return nil
	}
	const loop = "every record would be consumed again in an endless loop"
	var unknown error
	for _, reader := range s.readers(t.name) {
		switch {
		case len(reader.Clusters) == 0:
			unknown = errors.New("cannot rule out a loop yet, because the gateway consumes a topic with the same name from a cluster that it has not identified: " +
				"waiting for the receiver to connect to its brokers")
		case !slices.Contains(reader.Clusters, t.cluster):
		case reader.ByPattern:
			return &unusableError{fmt.Sprintf("in cluster %s matches %s.topicsPattern, so %s. Add the topic to topicsExclude, or write to a different topic", t.cluster, reader.Table, loop)}
		default:
			return &unusableError{fmt.Sprintf("in cluster %s is also listed in %s.topics, so %s. Write to a different topic", t.cluster, reader.Table, loop)}
		}
	}
	return unknown
}

// describe asks for a topic's partitions. It waits for a topic that was just made.
func (p *producer) describe(ctx context.Context, name string, justMade bool) (*topic, error) {
	t := &topic{name: strings.Clone(name), asked: time.Now()}
	var answer kmsg.MetadataResponseTopic
	err := ask(ctx, func(ctx context.Context) error {
		req := kmsg.NewPtrMetadataRequest()
		req.Topics, req.AllowAutoTopicCreation = []kmsg.MetadataRequestTopic{{Topic: &t.name}}, false
		resp, err := req.RequestWith(ctx, p)
		if err != nil {
			return err
		}
		if len(resp.Topics) != 1 {
			return errors.New("the broker's response does not include the topic")
		}
		answer = resp.Topics[0]
		if resp.ClusterID != nil {
			t.cluster = *resp.ClusterID
		}
		if answer.ErrorCode == kerr.UnknownTopicOrPartition.Code && !justMade {
			return nil // ask would try again
		}
		if answer.ErrorCode == 0 && len(answer.Partitions) == 0 {
			return kerr.LeaderNotAvailable
		}
		return kerr.ErrorForCode(answer.ErrorCode)
	})
	if err != nil {
		return nil, err
	}
	if answer.IsInternal {
		return nil, &unusableError{"is internal to Kafka"}
	}
	t.id, t.partitions = answer.TopicID, int32(len(answer.Partitions))
	return t, kerr.ErrorForCode(answer.ErrorCode)
}

// readRules adds what the topic's configuration says.
func (p *producer) readRules(ctx context.Context, t *topic) error {
	const segmentBytes = "segment.bytes"
	c, err := p.readConfigs(ctx, kmsg.ConfigResourceTypeTopic, t.name,
		[]string{maxMessageBytes, segmentBytes, cleanupPolicy, retentionMs, timestampType})
	if err != nil {
		return err
	}
	t.maxBytes = int(min(cmp.Or(c.number(maxMessageBytes), defaultMaxBytes), cmp.Or(c.number(segmentBytes), maxRequestBytes), maxRequestBytes))
	t.config, t.compacted, t.maxAge = c, c.compacts(), c.retention(retentionMs)
	if c[timestampType] == "LogAppendTime" {
		t.maxAge = unlimited
	}
	return nil
}

// readConfigs asks for some keys of a topic or a broker.
func (c *client) readConfigs(ctx context.Context, kind kmsg.ConfigResourceType, name string, keys []string) (configs, error) {
	values := configs{}
	err := ask(ctx, func(ctx context.Context) error {
		req := kmsg.NewPtrDescribeConfigsRequest()
		req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: name, ConfigNames: keys}}
		resp, err := req.RequestWith(ctx, c)
		if err != nil {
			return err
		}
		if len(resp.Resources) != 1 {
			return errors.New("the broker's response does not include the configuration")
		}
		for _, entry := range resp.Resources[0].Configs {
			if entry.Value != nil {
				values[entry.Name] = *entry.Value
			}
		}
		return kerr.ErrorForCode(resp.Resources[0].ErrorCode)
	})
	if err != nil {
		return nil, err
	}
	return values, nil
}

// place chooses the partition of m, unless it has one. An error refuses the record.
func (s *Sink) place(t *topic, m *message, from *record.Record) error {
	m.Topic, m.limit = t.name, t.maxBytes
	switch {
	case m.partition >= 0:
		m.Partition = m.partition
	case m.Key != nil:
		m.Partition = int32(s.builder.byKey.Partition(&m.Record, int(t.partitions)))
	default: // this keeps the order of the partition that the record came from
		m.Partition = max(from.Partition, 0) % t.partitions
	}
	switch {
	case m.Partition >= t.partitions && t.fixed:
		return fmt.Errorf("topic %s has %d partitions, and the sink is not allowed to add partition %d: add the partition manually, or grant Alter on the topic",
			s.quoted(t.name), t.partitions, m.Partition)
	case m.Partition >= t.partitions && s.followsPartitions():
		return fmt.Errorf(`topic %s has %d partitions, so partition %d does not exist: add partitions, or set like = "source" to let the sink add them`,
			s.quoted(t.name), t.partitions, m.Partition)
	case m.Partition >= t.partitions:
		return fmt.Errorf("topic %s has %d partitions, so partition %s does not exist",
			s.quoted(t.name), t.partitions, record.Private(strconv.Itoa(int(m.Partition))))
	case m.Key == nil && t.compacted:
		return fmt.Errorf("the record has no key, but topic %s is compacted and requires one", s.quoted(t.name))
	}
	return s.checkSize(t, m)
}

// javaPartitioner chooses by murmur2 of the key, as Java's producer does.
func javaPartitioner() kgo.TopicPartitioner { return kgo.StickyKeyPartitioner(nil).ForTopic("") }

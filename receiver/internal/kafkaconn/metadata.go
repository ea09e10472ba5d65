package kafkaconn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/record"
)

// Key names a partition.
type Key struct {
	Topic     string
	Partition int32
}

func (k Key) String() string { return fmt.Sprintf("%s/%d", k.Topic, k.Partition) }

// CompareKeys orders partitions by topic, and then by number.
func CompareKeys(a, b Key) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}

// Leader is a partition's leading broker and its epoch. The epoch is -1 before Kafka 2.1.
type Leader struct{ Broker, Epoch int32 }

// Topic is one incarnation of a topic. ID is zero before Kafka 2.8.
type Topic struct {
	ID         record.TopicID
	Partitions []int32
}

// Metadata is the brokers' metadata for the wanted topics.
type Metadata struct {
	Cluster string // the cluster's id; "" if brokers have none
	Topics  map[string]Topic
	Missing map[string]error // wanted topics that are not in Topics, and why
	Leaders map[Key]Leader   // only partitions that have a leader
	Asked   time.Time
}

// Has reports whether a topic is in Topics.
func (t Metadata) Has(topic string) bool {
	_, ok := t.Topics[topic]
	return ok
}

// Metadata queries the metadata of the named topics.
func (k *Client) Metadata(ctx context.Context, topics []string) (Metadata, error) {
	return k.metadata(ctx, topics, func(*kmsg.MetadataResponseTopic) bool { return true })
}

// MetadataWhere queries the metadata of all topics, and keeps the wanted ones.
func (k *Client) MetadataWhere(ctx context.Context, wanted func(*kmsg.MetadataResponseTopic) bool) (Metadata, error) {
	return k.metadata(ctx, nil, wanted)
}

func metadataRequest(topics []string) *kmsg.MetadataRequest {
	req := kmsg.NewPtrMetadataRequest()
	for _, name := range topics {
		topic := kmsg.NewMetadataRequestTopic()
		topic.Topic = kmsg.StringPtr(name)
		req.Topics = append(req.Topics, topic)
	}
	return req
}

// metadata queries the named topics, or all topics if none is named. It keeps the wanted ones.
func (k *Client) metadata(
	ctx context.Context, topics []string, wanted func(*kmsg.MetadataResponseTopic) bool,
) (Metadata, error) {
	t := Metadata{
		Topics: make(map[string]Topic), Missing: make(map[string]error),
		Leaders: make(map[Key]Leader), Asked: time.Now(),
	}
	resp, err := askAnyBroker[*kmsg.MetadataResponse](ctx, k, queryTimeout, func() kmsg.Request {
		return metadataRequest(topics)
	})
	if err != nil {
		return t, &UnreachableError{err}
	}
	if resp.ClusterID != nil {
		t.Cluster = *resp.ClusterID
	}
	for _, m := range resp.Topics {
		if m.Topic == nil || !wanted(&m) {
			continue
		}
		name := *m.Topic
		if err := kerr.ErrorForCode(m.ErrorCode); err != nil && !errors.Is(err, kerr.LeaderNotAvailable) {
			t.Missing[name] = err
			continue
		}
		meta := Topic{ID: m.TopicID}
		for _, p := range m.Partitions {
			meta.Partitions = append(meta.Partitions, p.Partition)
			if p.Leader >= 0 {
				t.Leaders[Key{name, p.Partition}] = Leader{p.Leader, p.LeaderEpoch}
			}
		}
		slices.Sort(meta.Partitions)
		t.Topics[name] = meta
	}
	k.mergeLeaders(t)
	return t, nil
}

// lowerEpochAnswers is how many answers in a row must name a lower epoch before it counts. Queries
// go to the brokers in turn, so one that lags behind does not give that many. A Kafka that was
// restored from a copy does, and so does a recreated topic without an id.
const lowerEpochAnswers = 5

// mergeLeaders remembers the leaders of t. It corrects those of t that are older than the known
// ones. The epochs of a recreated topic restart, so they are not compared with the old ones.
func (k *Client) mergeLeaders(t Metadata) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.lower == nil {
		k.lower = make(map[Key]int)
	}
	for name, m := range t.Topics {
		same := k.ids[name] == m.ID
		k.ids[name] = m.ID
		for _, p := range m.Partitions {
			at := Key{name, p}
			is, led := t.Leaders[at]
			lower := k.lower[at] + 1
			delete(k.lower, at)
			switch was, known := k.leaders[at]; {
			case !led:
				delete(k.leaders, at)
			case known && same && is.Epoch < was.Epoch && is.Epoch >= 0 && lower < lowerEpochAnswers:
				t.Leaders[at], k.lower[at] = was, lower // that broker lags behind
			default:
				k.leaders[at] = is
			}
		}
	}
}

// ForgetOthers drops the leaders of all topics but those of t. A pattern's topics come and go.
func (k *Client) ForgetOthers(t Metadata) {
	k.mu.Lock()
	defer k.mu.Unlock()
	maps.DeleteFunc(k.ids, func(name string, _ record.TopicID) bool { return !t.Has(name) })
	maps.DeleteFunc(k.leaders, func(p Key, _ Leader) bool { return !t.Has(p.Topic) })
	maps.DeleteFunc(k.lower, func(p Key, _ int) bool { return !t.Has(p.Topic) })
}

// Leader returns the last known leader of a partition.
func (k *Client) Leader(p Key) (Leader, bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	l, ok := k.leaders[p]
	return l, ok
}

// UnreachableError means that no broker answered. It wraps the last broker's error.
type UnreachableError struct{ last error }

func (e *UnreachableError) Error() string { return e.last.Error() }
func (e *UnreachableError) Unwrap() error { return e.last }

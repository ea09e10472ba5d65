package receiver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"forebay/internal/record"
)

// key names a partition.
type key struct {
	topic     string
	partition int32
}

func (k key) String() string { return fmt.Sprintf("%s/%d", k.topic, k.partition) }

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// leader is a partition's leading broker and its epoch. The epoch is -1 before Kafka 2.1.
type leader struct{ broker, epoch int32 }

// topicMeta is one incarnation of a topic. id is zero before Kafka 2.8.
type topicMeta struct {
	id         record.TopicID
	partitions []int32
}

// topology is the brokers' metadata for the wanted topics.
type topology struct {
	cluster string // the cluster's id; "" if brokers have none
	topics  map[string]topicMeta
	missing map[string]error // wanted topics that are not in topics, and why
	leaders map[key]leader   // only partitions that have a leader
	asked   time.Time
	applied uint64 // the log's applied index before the query
}

// fingerprint changes when a topic appears, disappears, grows or is recreated.
func (t topology) fingerprint() string {
	h := fnv.New64a()
	for _, name := range sortedKeys(t.topics) {
		m := t.topics[name]
		_, _ = fmt.Fprintf(h, "%s %x %d\n", name, m.id, len(m.partitions))
	}
	return fmt.Sprintf("%016x", h.Sum64())
}

// lane lists the partitions of a lane, in order.
func (t topology) lane(lane, lanes uint32) []key {
	var keys []key
	for _, name := range sortedKeys(t.topics) {
		for _, p := range t.topics[name].partitions {
			if Lane(name, p, lanes) == lane {
				keys = append(keys, key{name, p})
			}
		}
	}
	return keys
}

func (t topology) has(topic string) bool {
	_, ok := t.topics[topic]
	return ok
}

// count is the number of partitions of all lanes.
func (t topology) count() int {
	n := 0
	for _, m := range t.topics {
		n += len(m.partitions)
	}
	return n
}

// kafka queries brokers for topics, offsets, epochs and records. A hanging broker delays only the
// requests sent to it. Safe for concurrent use.
type kafka struct {
	client *kgo.Client
	group  string

	mu      sync.Mutex
	leaders map[key]leader            // the last known leaders
	ids     map[string]record.TopicID // the incarnations that those leaders belong to
	lower   map[key]int               // answers in a row with a lower epoch than the known one
}

// connect returns a client. It opens no connection yet.
func (c Config) connect(dial *dialer, group string) (*kafka, error) {
	dial.tls = c.CurrentTLS
	opts := []kgo.Opt{
		kgo.SeedBrokers(c.Brokers...), kgo.ClientID(c.ClientID), kgo.Dialer(dial.DialContext),
		kgo.DisableClientMetrics(),
		kgo.RequestTimeoutOverhead(c.RequestTimeout), kgo.RequestRetries(2),
		kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }),
		kgo.BrokerMaxReadBytes(maxResponse), kgo.MetadataMinAge(100 * time.Millisecond),
		kgo.SoftwareNameAndVersion("forebay", "0.3"),
	}
	if versions := kversion.FromString(c.KafkaVersion); versions != nil && c.KafkaVersion != defaultKafkaVersion {
		opts = append(opts, kgo.MaxVersions(versions))
	}
	if c.Login != nil {
		opts = append(opts, kgo.SASL(c.Login))
	}
	client, err := kgo.NewClient(opts...)
	if err != nil {
		return nil, err
	}
	return &kafka{client: client, group: group, leaders: make(map[key]leader), ids: make(map[string]record.TopicID)}, nil
}

// hedgeDelay is how long a request may take before another broker is asked as well.
const hedgeDelay = time.Second

// askAnyBroker returns the first successful response. It starts another attempt after each
// hedgeDelay, up to three. It fails when all started attempts have failed. Each attempt builds its
// own request.
func askAnyBroker[R kmsg.Response](
	ctx context.Context, k *kafka, limit time.Duration, request func() kmsg.Request,
) (R, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	type answer struct {
		resp R
		err  error
	}
	answers := make(chan answer, 3)
	ask := func() {
		resp, err := k.client.Request(ctx, request())
		typed, _ := resp.(R)
		answers <- answer{typed, err}
	}
	go ask()
	again := time.NewTicker(hedgeDelay)
	defer again.Stop()
	asked, failed := 1, 0
	for {
		select {
		case a := <-answers:
			if failed++; a.err == nil || failed == asked {
				return a.resp, a.err
			}
		case <-again.C:
			if asked < cap(answers) {
				asked++
				go ask()
			}
		}
	}
}

// topology queries the metadata of the named topics.
func (k *kafka) topology(ctx context.Context, topics []string) (topology, error) {
	return k.metadata(ctx, topics, func(*kmsg.MetadataResponseTopic) bool { return true })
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
func (k *kafka) metadata(
	ctx context.Context, topics []string, wanted func(*kmsg.MetadataResponseTopic) bool,
) (topology, error) {
	t := topology{
		topics: make(map[string]topicMeta), missing: make(map[string]error),
		leaders: make(map[key]leader), asked: time.Now(),
	}
	resp, err := askAnyBroker[*kmsg.MetadataResponse](ctx, k, queryTimeout, func() kmsg.Request {
		return metadataRequest(topics)
	})
	if err != nil {
		return t, &unreachableError{err}
	}
	if resp.ClusterID != nil {
		t.cluster = *resp.ClusterID
	}
	for _, m := range resp.Topics {
		if m.Topic == nil || !wanted(&m) {
			continue
		}
		name := *m.Topic
		if err := kerr.ErrorForCode(m.ErrorCode); err != nil && !errors.Is(err, kerr.LeaderNotAvailable) {
			t.missing[name] = err
			continue
		}
		meta := topicMeta{id: m.TopicID}
		for _, p := range m.Partitions {
			meta.partitions = append(meta.partitions, p.Partition)
			if p.Leader >= 0 {
				t.leaders[key{name, p.Partition}] = leader{p.Leader, p.LeaderEpoch}
			}
		}
		slices.Sort(meta.partitions)
		t.topics[name] = meta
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
func (k *kafka) mergeLeaders(t topology) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.lower == nil {
		k.lower = make(map[key]int)
	}
	for name, m := range t.topics {
		same := k.ids[name] == m.id
		k.ids[name] = m.id
		for _, p := range m.partitions {
			at := key{name, p}
			is, led := t.leaders[at]
			lower := k.lower[at] + 1
			delete(k.lower, at)
			switch was, known := k.leaders[at]; {
			case !led:
				delete(k.leaders, at)
			case known && same && is.epoch < was.epoch && is.epoch >= 0 && lower < lowerEpochAnswers:
				t.leaders[at], k.lower[at] = was, lower // that broker lags behind
			default:
				k.leaders[at] = is
			}
		}
	}
}

// forgetOthers drops the leaders of all topics but those of t. A pattern's topics come and go.
func (k *kafka) forgetOthers(t topology) {
	k.mu.Lock()
	defer k.mu.Unlock()
	maps.DeleteFunc(k.ids, func(name string, _ record.TopicID) bool { return !t.has(name) })
	maps.DeleteFunc(k.leaders, func(p key, _ leader) bool { return !t.has(p.topic) })
	maps.DeleteFunc(k.lower, func(p key, _ int) bool { return !t.has(p.topic) })
}

// leader returns the last known leader of a partition.
func (k *kafka) leader(p key) (leader, bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	l, ok := k.leaders[p]
	return l, ok
}

// queryTimeout bounds a query.
const queryTimeout = 10 * time.Second

// unreachableError means that no broker answered. It wraps the last broker's error.
type unreachableError struct{ last error }

func (e *unreachableError) Error() string { return e.last.Error() }
func (e *unreachableError) Unwrap() error { return e.last }

// eachLeader sends one request to each leader of the partitions. It sends them concurrently,
// because a dead broker takes long to fail. begin creates a request, add puts a partition into it,
// and take gets the responses one at a time. The result is the last error.
func eachLeader[Q kmsg.Request, R kmsg.Response](
	ctx context.Context, k *kafka, keys []key, begin func() Q, add func(Q, key, leader), take func(R),
) error {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	requests := make(map[int32]Q)
	for _, p := range keys {
		l, ok := k.leader(p)
		if !ok {
			continue
		}
		req, begun := requests[l.broker]
		if !begun {
			req = begin()
			requests[l.broker] = req
		}
		add(req, p, l)
	}
	type answer struct {
		resp kmsg.Response
		err  error
	}
	answers := make(chan answer, len(requests))
	for broker, req := range requests {
		go func() {
			resp, err := k.client.Broker(int(broker)).Request(ctx, req)
			answers <- answer{resp, err}
		}()
	}
	var failed error
	for range requests {
		a := <-answers
		if a.err != nil {
			failed = a.err
			continue
		}
		if typed, ok := a.resp.(R); ok {
			take(typed)
		}
	}
	return failed
}

func compareKeys(a, b key) int {
	return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.partition, b.partition))
}

package recoverytest

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/test/await"
)

// There are nine users. Those with the same id modulo groups share a partition, and pass four
// addresses around.
const users, groups, addresses = 9, 3, 4

// change is one change of a user. Each goes to both topics: as plain JSON, and as Debezium's event.
type change struct {
	seq, id, total int
	email          string
	// op is Debezium's. An update leaves out the body, which is that of the last create.
	op, body string
	// isPosted is true for a change that arrives over HTTP instead.
	isPosted bool
	// isOld is true if the change's column made is older than any expiresAfter.
	isOld bool
}

// The values of the column made.
const longAgo, farAhead = "2001-01-01T00:00:00Z", "2999-01-01T00:00:00Z"

func (c change) made() string {
	if c.isOld {
		return longAgo
	}
	return farAhead
}

// source is the application that writes to Kafka.
type source struct {
	t              *testing.T
	rand           *rand.Rand
	brokers        []string
	client         *kgo.Client
	plain, changes string
	// other goes only to the witness. It is never recreated, because a lane in which all topics were
	// would suspect another cluster.
	other            string
	partitions, sent int
	poisons          int
	last             map[int]change
	history          []change
}

func newSource(t *testing.T, r *rand.Rand, brokers []string, name string) *source {
	s := &source{t: t, rand: r, brokers: brokers, plain: name + "_plain", changes: name + "_changes", other: name + "_other", last: map[int]change{}}
	s.connect()
	s.createTopic(s.other, groups)
	s.createTopic(s.plain+twinSuffix, groups)
	s.createTopic(s.changes+twinSuffix, groups)
	s.createTopics(1 + r.IntN(2))
	return s
}

func (s *source) connect() {
	client, err := kgo.NewClient(kgo.SeedBrokers(s.brokers...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerLinger(0), kgo.MetadataMinAge(10*time.Millisecond), kgo.UnknownTopicRetries(-1))
	must(s.t, err)
	s.t.Cleanup(client.Close)
	s.client = client
}

func (s *source) createTopic(name string, partitions int) {
	await.Success(s.t, "a new topic", func() error {
		_, err := kadm.NewClient(s.client).CreateTopic(s.t.Context(), int32(partitions), 1, nil, name)
		return err
	})
}

func (s *source) createTopics(partitions int) {
	s.createTopic(s.plain, partitions)
	s.createTopic(s.changes, partitions)
	s.partitions = partitions
	s.reconnect()
}

// reconnect drops what the producer knows of the topics, once the broker shows their partitions.
func (s *source) reconnect() {
	await.That(s.t, "the partitions", func() bool {
		ends, err := kadm.NewClient(s.client).ListEndOffsets(s.t.Context(), s.plain, s.changes)
		return err == nil && ends.Error() == nil && len(ends[s.plain]) == s.partitions && len(ends[s.changes]) == s.partitions
	})
	s.connect()
}

func (s *source) makeAnew() {
	deleted, err := kadm.NewClient(s.client).DeleteTopics(s.t.Context(), s.plain, s.changes)
	must(s.t, err)
	must(s.t, deleted.Error())
	s.createTopics(s.partitions)
}

func (s *source) addPartition() {
	added, err := kadm.NewClient(s.client).CreatePartitions(s.t.Context(), 1, s.plain, s.changes)
	must(s.t, err)
	must(s.t, added.Error())
	s.partitions++
	s.reconnect()
}

func (s *source) work() {
	for range 4 + s.rand.IntN(8) {
		c := s.draw()
		s.last[c.id] = c
		s.history = append(s.history, c)
		s.send(c, fmt.Sprint(c.total), "")
		c.isOld = false
		s.send(c, fmt.Sprint(c.total), twinSuffix)
	}
}

func (s *source) draw() change {
	c := change{seq: len(s.history) + 1, id: s.rand.IntN(users), total: 1 + s.rand.IntN(90), op: "u", isOld: s.rand.IntN(4) == 0}
	taken := map[string]bool{"": true}
	for id, other := range s.last {
		taken[other.email] = id != c.id
	}
	for taken[c.email] {
		c.email = fmt.Sprintf("%d@%d", s.rand.IntN(addresses), c.id%groups)
	}
	before := s.last[c.id]
	c.body = before.body
	if before.op == "" || before.op == "d" {
		c.op = "c"
		c.body = fmt.Sprint("body", c.seq)
	} else if s.rand.IntN(4) == 0 {
		c.op = "d"
	}
	return c
}

// workElsewhere writes to each partition of the topic that only the witness receives.
func (s *source) workElsewhere() {
	for partition := range int32(groups) {
		must(s.t, s.client.ProduceSync(s.t.Context(), &kgo.Record{Topic: s.other, Partition: partition, Value: []byte("{}")}).FirstErr())
		s.sent++
	}
}

// expireElsewhere deletes all records of that topic, as Kafka's retention does after a long time.
func (s *source) expireElsewhere() { s.expire(func(end int64) int64 { return end }, s.other) }

// expire deletes the records of each partition below an offset, which it derives from the partition's end.
func (s *source) expire(below func(end int64) int64, topics ...string) {
	admin := kadm.NewClient(s.client)
	ends, err := admin.ListEndOffsets(s.t.Context(), topics...)
	must(s.t, err)
	starts, err := admin.ListStartOffsets(s.t.Context(), topics...)
	must(s.t, err)
	var offsets kadm.Offsets
	for _, end := range ends.Offsets().Sorted() {
		start, _ := starts.Lookup(end.Topic, end.Partition)
		offsets.AddOffset(end.Topic, end.Partition, max(start.Offset, below(end.At)), -1)
	}
	deleted, err := admin.DeleteRecords(s.t.Context(), offsets)
	must(s.t, err)
	must(s.t, deleted.Error())
}

// configure changes a setting of the sinks' topics.
func (s *source) configure(name, value string) {
	_, err := kadm.NewClient(s.client).AlterTopicConfigs(s.t.Context(), []kadm.AlterConfig{{Name: name, Value: &value}}, s.plain, s.changes)
	must(s.t, err)
}

// poison writes a record that every mapping refuses.
func (s *source) poison() {
	s.poisons++
	s.send(change{id: 99, email: "poison", op: "c"}, `"much"`, "")
}

// send appends a suffix to the names of both topics.
func (s *source) send(c change, total, suffix string) {
	fields := fmt.Sprintf(`"seq":%d,"id":%d,"total":%s,"made":%q`, c.seq, c.id, total, c.made())
	if c.op == "u" {
		c.body = "__debezium_unavailable_value"
	}
	before, after := "null", fmt.Sprintf(`{%s,"note":%q}`, fields, c.body)
	if c.op == "d" {
		before, after = after, before
	}
	event := fmt.Appendf(nil, `{"op":%q,"before":%s,"after":%s,"source":{"connector":"postgresql","table":"users"}}`, c.op, before, after)
	key, partition := fmt.Appendf(nil, `{"id":%d}`, c.id), int32(c.id%groups)
	if suffix == "" {
		partition %= int32(s.partitions)
	}
	must(s.t, s.client.ProduceSync(s.t.Context(),
		&kgo.Record{Topic: s.plain + suffix, Partition: partition, Key: key, Value: fmt.Appendf(nil, `{%s,"note":%q}`, fields, c.email)},
		&kgo.Record{Topic: s.changes + suffix, Partition: partition, Key: key, Value: event},
	).FirstErr())
	s.sent += 2
}

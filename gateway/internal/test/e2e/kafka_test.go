package e2e_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/test/await"
	"forebay/internal/test/realkafka"
)

func millis(ms int64) time.Time { return time.UnixMilli(ms) }

// broker administers and reads a Kafka cluster, with its own franz-go clients.
type broker struct {
	t       *testing.T
	cluster *realkafka.Cluster
	client  *kgo.Client
	admin   *kadm.Client
	prefix  string // for the names of this test's topics
}

func newBroker(t *testing.T, c *realkafka.Cluster) *broker {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Internal()...))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	name := strings.NewReplacer("/", "-", "#", "-", " ", "-", "=", "-").Replace(t.Name())
	return &broker{t: t, cluster: c, client: client, admin: kadm.NewClient(client), prefix: name}
}

// topic creates a topic for this test, and returns its name.
func (b *broker) topic(name string, partitions int32, configs ...string) string {
	b.t.Helper()
	full := b.prefix + "-" + name
	b.create(full, partitions, configs...)
	return full
}

func (b *broker) create(topic string, partitions int32, configs ...string) {
	b.t.Helper()
	set := map[string]*string{}
	for _, c := range configs {
		key, value, _ := strings.Cut(c, "=")
		set[key] = &value
	}
	// A topic that was just deleted may be there for another moment.
	var err error
	await.That(b.t, "topic "+topic+" to be made", func() bool {
		_, err = b.admin.CreateTopic(b.t.Context(), partitions, -1, set, topic)
		return err == nil
	}, func() string { return fmt.Sprint(err) })
	b.awaitServed(topic)
}

// awaitServed waits for a new topic's leaders. The controller answers before a busy broker knows
// the topic, and producers soon give up. It has its own client, so b caches no metadata.
func (b *broker) awaitServed(topic string) {
	b.t.Helper()
	admin, err := kadm.NewOptClient(kgo.SeedBrokers(b.cluster.Internal()...), kgo.MetadataMinAge(10*time.Millisecond))
	if err != nil {
		b.t.Fatal(err)
	}
	defer admin.Close()
	b.retry("the leaders of "+topic, func() error {
		listed, err := admin.ListEndOffsets(b.t.Context(), topic)
		if err != nil {
			return err
		}
		return listed.Error()
	})
}

// settings returns the settings for this broker and these topics, with the test's own group.
func (b *broker) settings(topics ...string) settings {
	return settings{brokers: b.cluster.Brokers(), group: b.prefix, topics: topics}
}

// retry repeats a request while brokers come and go.
func (b *broker) retry(what string, ask func() error) {
	b.t.Helper()
	var err error
	await.That(b.t, what, func() bool {
		err = ask()
		return err == nil
	}, func() string { return fmt.Sprint(err) })
}

// ends returns each partition's last stable offset.
func (b *broker) ends(topics ...string) map[partitionID]int64 {
	b.t.Helper()
	var listed kadm.ListedOffsets
	b.retry("the partitions' ends", func() (err error) {
		if listed, err = b.admin.ListCommittedOffsets(b.t.Context(), topics...); err == nil {
			err = listed.Error()
		}
		return err
	})
	out := map[partitionID]int64{}
	listed.Each(func(o kadm.ListedOffset) { out[partitionID{o.Topic, o.Partition}] = o.Offset })
	return out
}

// stableEnds is like ends, but waits until no transaction is open. A producer learns of a
// transaction's end before every partition does.
func (b *broker) stableEnds(topics ...string) (ends map[partitionID]int64) {
	b.t.Helper()
	await.That(b.t, "the transactions to end in all partitions", func() bool {
		high, err := b.admin.ListEndOffsets(b.t.Context(), topics...)
		if err != nil || high.Error() != nil {
			return false
		}
		ends = b.ends(topics...)
		open := false
		high.Each(func(o kadm.ListedOffset) { open = open || ends[partitionID{o.Topic, o.Partition}] < o.Offset })
		return !open
	})
	return ends
}

// committed returns the group's committed offsets.
func (b *broker) committed(group string) map[partitionID]int64 {
	b.t.Helper()
	var fetched kadm.OffsetResponses
	fetch := func(admin *kadm.Client) (err error) {
		if fetched, err = admin.FetchOffsets(b.t.Context(), group); err == nil {
			err = fetched.Error()
		}
		return err
	}
	b.retry("the group's offsets", func() error {
		if fetch(b.admin) == nil {
			return nil
		}
		// franz-go keeps asking a coordinator that is dead. A new client finds the next one.
		fresh, err := kadm.NewOptClient(kgo.SeedBrokers(b.cluster.Internal()...))
		if err != nil {
			return err
		}
		defer fresh.Close()
		return fetch(fresh)
	})
	out := map[partitionID]int64{}
	fetched.Each(func(o kadm.OffsetResponse) { out[partitionID{o.Topic, o.Partition}] = o.At })
	return out
}

// deleteBelow deletes the records below these offsets.
func (b *broker) deleteBelow(offsets map[partitionID]int64) {
	b.t.Helper()
	below := kadm.Offsets{}
	for p, at := range offsets {
		below.Add(kadm.Offset{Topic: p.topic, Partition: p.partition, At: at})
	}
	responses, err := b.admin.DeleteRecords(b.t.Context(), below)
	if err == nil {
		err = responses.Error()
	}
	if err != nil {
		b.t.Fatal(err)
	}
}

// kafkaView holds the records that a read_committed reader sees. Each is read once.
type kafkaView struct {
	b      *broker
	topics []string
	got    ledger
	next   map[partitionID]int64
	// uncommitted includes aborted records too.
	uncommitted bool
	// rewrite may change each record before it is counted.
	rewrite func(*kgo.Record)
}

func (b *broker) view(topics ...string) *kafkaView {
	return &kafkaView{b: b, topics: topics, got: ledger{}, next: map[partitionID]int64{}}
}

// update reads the new records. No transaction may be open meanwhile.
func (tr *kafkaView) update() {
	t := tr.b.t
	t.Helper()
	ends := tr.b.stableEnds(tr.topics...)
	from, open := map[string]map[int32]kgo.Offset{}, 0
	for p, end := range ends {
		if tr.next[p] >= end {
			continue
		}
		if from[p.topic] == nil {
			from[p.topic] = map[int32]kgo.Offset{}
		}
		from[p.topic][p.partition] = kgo.NewOffset().At(tr.next[p])
		open++
	}
	if open == 0 {
		return
	}
	level := kgo.ReadCommitted()
	if tr.uncommitted {
		level = kgo.ReadUncommitted()
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(tr.b.cluster.Internal()...), kgo.ConsumePartitions(from),
		kgo.FetchIsolationLevel(level), kgo.KeepControlRecords(), kgo.FetchMaxBytes(32<<20),
		kgo.FetchMaxWait(100*time.Millisecond),
		kgo.BrokerMaxReadBytes(1<<30))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Duration(size(2, 10))*time.Minute)
	defer cancel()
	h := newHasher()
	for open > 0 {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("reading the topics: %v", err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			p := partitionID{r.Topic, r.Partition}
			if r.Offset >= ends[p] {
				return
			}
			if tr.next[p] = r.Offset + 1; tr.next[p] == ends[p] {
				open--
			}
			if r.Attrs.IsControl() {
				return
			}
			if tr.rewrite != nil {
				tr.rewrite(r)
			}
			tr.got.add(partitionID{r.Topic, r.Partition}, entry{r.Offset, h.record(r)})
		})
	}
}

// emptyGroup removes the group's members, as a session timeout would.
func (b *broker) emptyGroup(group string) {
	b.t.Helper()
	described, err := b.admin.DescribeGroups(b.t.Context(), group)
	if err != nil {
		b.t.Fatal(err)
	}
	for _, member := range described[group].Members {
		leave := kadm.LeaveGroup(group).Reason("test")
		if member.InstanceID != nil {
			leave = leave.InstanceIDs(*member.InstanceID)
		}
		if _, err := b.admin.LeaveGroup(b.t.Context(), leave); err != nil {
			b.t.Fatal(err)
		}
	}
	await.That(b.t, "the group to be empty", func() bool {
		described, err := b.admin.DescribeGroups(b.t.Context(), group)
		return err == nil && len(described[group].Members) == 0
	})
}

// inGroup reports whether the group is stable and has a static member.
func (b *broker) inGroup(group, instance string) bool {
	b.t.Helper()
	described, err := b.admin.DescribeGroups(b.t.Context(), group)
	if err != nil || described[group].State != "Stable" {
		return false
	}
	return slices.ContainsFunc(described[group].Members, func(m kadm.DescribedGroupMember) bool {
		return m.InstanceID != nil && *m.InstanceID == instance
	})
}

// moveCommitted moves the committed offsets of a group without members.
func (b *broker) moveCommitted(group string, by int64) {
	b.t.Helper()
	offsets := kadm.Offsets{}
	for p, at := range b.committed(group) {
		offsets.Add(kadm.Offset{Topic: p.topic, Partition: p.partition, At: max(0, at+by), LeaderEpoch: -1})
	}
	responses, err := b.admin.CommitOffsets(b.t.Context(), group, offsets)
	if err == nil {
		err = responses.Error()
	}
	if err != nil {
		b.t.Fatal(err)
	}
}

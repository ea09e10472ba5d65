package kafka

import (
	"bytes"
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/record"
	"forebay/internal/test/await"
	"forebay/sinks"
	"forebay/sinks/sinktest"
)

func keeping(policy, ms, size string) configs {
	return configs{cleanupPolicy: policy, retentionMs: ms, retentionBytes: size}
}

func fedBy(s *Sink, all ...sinks.Origin) *Sink {
	s.SetOrigins(func(_ context.Context, topics, _ []string) ([]sinks.Origin, error) {
		return slices.DeleteFunc(slices.Clone(all), func(o sinks.Origin) bool { return topics != nil && !slices.Contains(topics, o.Topic) }), nil
	})
	return s
}

func recordOf(topic string, partition int32, age time.Duration) []record.Record {
	return []record.Record{{Topic: topic, Partition: partition, Key: []byte("k"), Value: []byte("v"), Timestamp: time.Now().Add(-age).UnixMilli()}}
}

// failedOver opens a new sink with the notices that the old one has saved.
func failedOver(t *testing.T, old *Sink, next uint64) *Sink {
	t.Helper()
	s, id := made(t, old.cfg), old.id
	s.SetOrigins(old.findOrigins)
	s.NoticeSet().Restore(old.NoticeSet().Save())
	id.Term, id.Next.Seq = id.Term+1, next
	check(t, s.Open(t.Context(), id))
	return s
}

// awaitNotice waits for one notice with these words, or with "" for none.
func awaitNotice(t *testing.T, s *Sink, words string) {
	t.Helper()
	got := func() string { return record.Reveal(strings.Join(s.Notices(), "\n")) }
	await.That(t, "the notice "+words, func() bool {
		s.lookout.due = time.Time{}
		check(t, s.Watch(t.Context()))
		return len(s.Notices()) == min(len(words), 1) && strings.Contains(got(), words)
	}, got)
}

func TestConfigLike(t *testing.T) {
	short, long, table := keeping("delete", "5", "100"), keeping("delete", "9", "200"), keeping("compact", "7", "-1")
	large := configs{cleanupPolicy: "compact", retentionMs: "7", retentionBytes: "-1", tombstonesMs: "0", maxMessageBytes: "5000000"}
	for name, tc := range map[string]struct {
		sources    []configs // nil is posted
		partitions int32
		want       configs // nil is an error
	}{
		"one":              {[]configs{short}, 2, short},
		"large records":    {[]configs{large}, 2, large},
		"fewer partitions": {[]configs{short}, 1, keeping("delete", "5", "200")},
		"two":              {[]configs{long, short}, 2, keeping("delete", "9", "300")},
		"one compacted":    {[]configs{table, short}, 2, keeping("delete", "-1", "-1")},
		"both compacted":   {[]configs{table, keeping("compact,delete", "1", "1")}, 2, keeping("compact", "-1", "-1")},
		"also posted":      {[]configs{table, nil}, 2, keeping("delete", "-1", "-1")},
		"only posted":      {[]configs{nil}, 2, configs{}},
		"untold":           {[]configs{{}}, 2, nil},
	} {
		var origins []sinks.Origin
		for _, c := range tc.sources {
			origins = append(origins, sinks.Origin{Partitions: 2, Config: c, Posted: c == nil})
		}
		got, err := configLike(origins, tc.partitions)
		if diff := cmp.Diff(tc.want, got); diff != "" || (err != nil) != (tc.want == nil) {
			t.Errorf("%s: %v (-want +got):\n%s", name, err, diff)
		}
	}
}

func TestEachTopicIsMadeLikeItsSource(t *testing.T) {
	c := fakeCluster(t)
	cfg := c.settings(newName())
	cfg.Create, cfg.Like = true, "source"
	s := made(t, cfg, "topic", `topic == "table" ? "tables" : "events"`)
	temporary(t, s.Open(t.Context(), sinktest.Identity(1, 1)))
	sources := []sinks.Origin{
		{Topic: "table", Partitions: 3, Config: keeping("compact", "1", "-1")},
		{Topic: "short", Partitions: 2, Config: keeping("delete", "3600000", "-1")},
		{Topic: "long", Partitions: 2, Config: keeping("delete", "-1", "-1")},
	}
	opened(t, fedBy(s, sources...))

	// A source's error must not count as the fault of a record.
	s.SetOrigins(func(context.Context, []string, []string) ([]sinks.Origin, error) {
		return nil, kerr.TopicAuthorizationFailed
	})
	recs := slices.Concat(recordOf("table", 0, time.Hour), recordOf("short", 0, 0))
	temporary(t, s.Deliver(t.Context(), sinktest.NewBatch(1, 1, recs), sinktest.Accept))

	refusedAre(t, deliver(t, fedBy(s, sources...), 1, recs), nil)
	if a, b := c.partitions(t, "tables"), c.partitions(t, "events"); a != 3 || b != 2 {
		t.Errorf("the topics have %d and %d partitions, want 3 and 2", a, b)
	}
	awaitNotice(t, s, "")
	sources[0].Partitions = 4
	awaitNotice(t, s, `has 3 partitions, but its source "table" has 4`)
	sources[0].Partitions = 3
	deliver(t, s, 2, recordOf("long", 0, 0))
	awaitNotice(t, s, `"events" retains records for 1h0m0s, but its source "long" retains them for an unlimited time`)

	s = failedOver(t, s, 3)
	awaitNotice(t, s, `but its source "long"`)
	cfg.TopicConfig = map[string]string{retentionMs: "3600000"}
	if got := failedOver(t, s, 3).Notices(); len(got) > 0 {
		t.Errorf("the notices %q outlive the setting", got)
	}
}

func TestANewCopyOfACompactedTopicSuggestsLike(t *testing.T) {
	cfg := fakeCluster(t).settings(newName())
	cfg.Create = true
	var log bytes.Buffer
	s := fedBy(made(t, cfg), sinks.Origin{Topic: "table", Partitions: 1, Config: keeping("compact", "1", "-1")})
	s.env.Logger = slog.New(slog.NewTextHandler(&log, nil))
	opened(t, s)
	if !strings.Contains(log.String(), "source is compacted") {
		t.Errorf("the log says %q", log.String())
	}
}

func TestKeptPartitionsAreMade(t *testing.T) {
	onBoth(t, func(t *testing.T, c *cluster) {
		cfg := c.settings(newName())
		cfg.Create, cfg.Partition = true, keep
		s := opened(t, fedBy(made(t, cfg), sinks.Origin{Topic: "in", Partitions: 11}))
		c.awaitPartitions(t, cfg.Topic, 11)
		recs := slices.Concat(recordOf("in", 0, 0), recordOf("in", 11, 0))
		fedBy(s, sinks.Origin{Topic: "in", Partitions: 13})
		refusedAre(t, deliver(t, s, 1, recs[1:]), map[int64]string{0: `set like = "source"`})
		if n := c.partitions(t, cfg.Topic); n != 11 {
			t.Fatalf("without like, the topic grew to %d partitions", n)
		}
		cfg.Like = "source"
		refusedAre(t, deliver(t, s, 2, recs), nil)
		c.awaitPartitions(t, cfg.Topic, 13)
		c.holds(t, cfg.Topic, recs)
		if c.fake != nil {
			c.fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.CreatePartitions}, Err: kerr.TopicAuthorizationFailed})
			refusedAre(t, deliver(t, s, 3, recordOf("in", 13, 0)), map[int64]string{0: "grant Alter"})
			refusedAre(t, deliver(t, s, 4, recordOf("gone", 13, 0)), nil)
		}
	})
}

// A source that hangs must not use up the time of an attempt that can do without it.
func TestKeptPartitionsDoNotWaitForTheSource(t *testing.T) {
	cfg := fakeCluster(t).settings(newName())
	cfg.Create, cfg.Partition = true, keep
	s := made(t, cfg)
	s.SetOrigins(func(ctx context.Context, _, _ []string) ([]sinks.Origin, error) {
		if end, bounded := ctx.Deadline(); !bounded || time.Until(end) > dialTimeout {
			t.Error("the source may take as long as the attempt")
		}
		return nil, context.DeadlineExceeded
	})
	opened(t, s)
	cfg.Like = "source"
	refusedAre(t, deliver(t, s, 1, recordOf("in", 20, 0)), nil)
}

func TestRecordsOlderThanTheRetention(t *testing.T) {
	c := fakeCluster(t)
	const day = 24 * time.Hour
	for _, safe := range [][]string{{cleanupPolicy, "compact"}, {retentionMs, "-1"}, {timestampType, "LogAppendTime"}} {
		s := opened(t, made(t, c.settings(c.makeTopic(t, newName(), 1, safe...))))
		deliver(t, s, 1, recordOf("in", 0, 30*day))
		if len(s.Notices()) > 0 {
			t.Errorf("with %v: %q", safe, s.Notices())
		}
	}
	s := opened(t, made(t, c.settings(c.makeTopic(t, newName(), 1))))
	deliver(t, s, 1, append(recordOf("in", 0, 6*day), record.Record{Timestamp: -1}))
	awaitNotice(t, s, "")
	deliver(t, s, 2, recordOf("in", 0, 30*day))
	saved := s.NoticeSet().Revision()
	deliver(t, s, 3, recordOf("in", 0, 40*day))
	deliver(t, s, 4, recordOf("in", 0, 0))
	if s.NoticeSet().Revision() != saved {
		t.Error("an even older record has changed the saved notice")
	}
	s = failedOver(t, s, 5)
	awaitNotice(t, s, "retains records for 7 days")
	_, err := c.admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: retentionMs, Value: kmsg.StringPtr("-1")}}, s.cfg.Topic)
	check(t, err)
	awaitNotice(t, s, "")
}

package receiver

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/record"
)

func prefixed(prefix string) func(string) bool {
	return func(topic string) bool { return strings.HasPrefix(topic, prefix) }
}

// makeFilled makes a topic, and writes n numbered records.
func (b *broker) makeFilled(topic string, partitions int32, n int) {
	b.t.Helper()
	if _, err := b.adm.CreateTopic(b.t.Context(), partitions, 1, nil, topic); err != nil {
		b.t.Fatal(err)
	}
	b.produce(numbered(topic, partitions, 0, n)...)
}

func (b *broker) remove(topic string) {
	b.t.Helper()
	if _, err := b.adm.DeleteTopic(b.t.Context(), topic); err != nil {
		b.t.Fatal(err)
	}
	b.cl.PurgeTopicsFromClient(topic)
}

func TestAPatternFindsTopics(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 2, "a1", "named", "other", "__internal")
	for _, topic := range []string{"a1", "named", "other", "__internal"} {
		b.produce(numbered(topic, 2, 0, 10)...)
	}
	l, cfg := newMemLog(t), b.config("named", "absent")
	cfg.Pattern = func(topic string) bool { return topic != "other" && topic != "named" }
	r := start(t, cfg, l)
	l.await("the first topics", func() bool { return l.total() >= 20 })
	b.makeFilled("a2", 3, 10)
	l.await("the new topic", func() bool { return l.total() >= 30 })
	if got := slices.Sorted(slices.Values(l.Topics())); !slices.Equal(got, []string{"a1", "a2", "named"}) {
		t.Errorf("the log has the topics %q", got)
	}
	onceInOrder(t, l, "a2", 10)
	r.awaitStatus("the named topic to be missed", func(s Status) bool { return s.Problem == `topic "absent" does not exist` })
}

func TestADeletedTopicOfAPatternIsNoProblem(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "a")
	b.produce(numbered("a", 1, 0, 10)...)
	l, cfg := newMemLog(t), b.config()
	cfg.Pattern = prefixed("a")
	r := start(t, cfg, l)
	l.await("the records", func() bool { return l.total() == 10 })
	if err := r.stop(); err != nil {
		t.Fatal(err)
	}
	l.hold("the test")
	b.produce(numbered("a", 1, 10, 5)...)
	r = start(t, cfg, l)
	r.awaitStatus("the lag", func(s Status) bool { return s.partition("a", 0).End == 15 })

	b.remove("a")
	calm := func(s Status) bool { return s.Problem == "" && len(s.Partitions) == 0 && s.Joined }
	s := r.awaitStatus("the topic to go", calm)
	if len(s.Notes) != 1 || !strings.Contains(s.Notes[0].Text, "at least 5 of its offsets were not consumed") {
		t.Errorf("the notes are %v, want one of the unread offsets", s.Notes)
	}
	if err := r.stop(); err != nil {
		t.Fatal(err)
	}
	l.hold("")
	r = start(t, cfg, l)
	r.awaitStatus("the next term to miss nothing", calm)

	b.makeFilled("a", 1, 3)
	r.awaitStatus("the new incarnation", func(s Status) bool { return s.partition("a", 0).Next == 3 })
}

// Latest applies only to topics that exist at the first start. A topic that the pattern finds
// later is read from its beginning, even if it is the first match.
func TestAPatternThatMatchesNothingYet(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "other")
	l, cfg := newMemLog(t), b.config()
	cfg.Pattern, cfg.StartFrom = prefixed("a"), Latest
	r := start(t, cfg, l)
	r.awaitStatus("the problem", func(s Status) bool { return s.Problem == noMatchText && s.Joined })
	if err := r.stop(); err != nil {
		t.Fatal(err)
	}
	b.makeFilled("a", 2, 10)
	r = start(t, cfg, l)
	l.await("all records", func() bool { return l.total() == 10 })
	r.awaitStatus("the problem to end", func(s Status) bool { return s.Problem == "" })
}

func TestLanesAgreeOnAPatternOrSaySo(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 2, "a1")
	var lanes []*running
	var logs []*memLog
	for lane, prefix := range []string{"a", "a1"} {
		cfg := b.config()
		cfg.Pattern, cfg.Lane, cfg.Lanes, cfg.InstanceID = prefixed(prefix), uint32(lane), 2, fmt.Sprint("gw-lane-", lane)
		logs = append(logs, newMemLog(t))
		lanes = append(lanes, start(t, cfg, logs[lane]))
	}
	b.makeFilled("a11", 4, 40)
	for _, l := range logs {
		l.await("the lane's half", func() bool { return l.total() == 20 })
	}
	b.makeFilled("a2", 2, 2)
	lanes[1].awaitStatus("the difference", func(s Status) bool {
		return strings.Contains(s.Problem, "other lanes consume topics that this lane does not, such as a2,")
	})
	b.remove("a2")
	for _, r := range lanes {
		r.awaitStatus("agreement", func(s Status) bool { return s.Problem == "" && len(s.Partitions) == 3 })
	}
}

func TestStartAtATime(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 3, "a", "later")
	at := time.Now().Add(-time.Hour).Truncate(time.Millisecond)
	fill := func(topic string, partition int32, seconds ...time.Duration) {
		for _, s := range seconds {
			b.produce(&kgo.Record{Topic: topic, Partition: partition, Timestamp: at.Add(s * time.Second)})
		}
	}
	fill("a", 0, -2, -1, 0, 1)
	fill("a", 1, -2, -1)
	fill("a", 2, -2, -1, 0, 1)
	b.commit("g", "a", 2, 1)
	fill("later", 0, -1, 1, -1)
	l, cfg := newMemLog(t), b.config("a")
	cfg.StartAt = at
	r := start(t, cfg, l)
	l.await("the records", func() bool { return l.total() >= 5 })
	if err := r.stop(); err != nil {
		t.Fatal(err)
	}
	fill("a", 1, -1)
	cfg.Topics = []string{"a", "later"}
	start(t, cfg, l)
	l.await("the records", func() bool { return l.total() >= 8 })
	for p, want := range map[key][]int64{
		partKey("a", 0):     {2, 3},
		partKey("a", 1):     {2},       // it began at its end
		partKey("a", 2):     {1, 2, 3}, // the group's offset takes precedence
		partKey("later", 0): {1, 2},
	} {
		var got []int64
		for _, rec := range recordsOf(l, p.Topic, p.Partition) {
			got = append(got, rec.Offset)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s has the offsets %v, want %v", p, got, want)
		}
	}
}

// A new topic often has no leader yet, so its partitions go on the awaited list. They must leave
// it again, because a pattern finds topics for years and the list's size is limited.
func TestAwaitedPartitionsThatHaveBegunAreForgotten(t *testing.T) {
	t.Parallel()
	l := newMemLog(t)
	r, err := New(Config{Brokers: []string{"127.0.0.1:1"}, Group: "g", Pattern: prefixed("a")}, l)
	if err != nil {
		t.Fatal(err)
	}
	for topic, begin := range map[string]int32{"a1": 2, "a2": 1, "a3": 2} {
		lane := []key{partKey(topic, 0), partKey(topic, 1)}
		err := r.recordAwaited(t.Context(), lane, map[key]bool{lane[0]: true, lane[1]: true})
		for p := range begin {
			err = errors.Join(err, l.SetBases(t.Context(), []record.Base{{Topic: topic, Partition: p}}))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	last := partKey("a4", 0)
	if err := r.recordAwaited(t.Context(), []key{last}, map[key]bool{last: true}); err != nil {
		t.Fatal(err)
	}
	if got, _ := l.Value(awaitedKey); got != `{"a2":[1],"a4":[0]}` {
		t.Errorf("awaited are %s", got)
	}
}

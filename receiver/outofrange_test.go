package receiver

import (
	"bytes"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"forebay/internal/record"
	"forebay/receiver/internal/kafkaconn"
)

// TestBeyondTheEndCountsAfterThreeChecks: an offset beyond the end counts as truncated only after
// three checks, spread over the wait. An expired offset counts at once.
func TestBeyondTheEndCountsAfterThreeChecks(t *testing.T) {
	const wait = 9 * time.Second
	t0 := time.Unix(1000, 0)
	if o := examine(nil, 5, kafkaconn.Range{Oldest: 10, Latest: 15, End: 20}, t0, wait); o == nil || o.reason != record.AdvanceExpired || !o.certain(wait) || o.resume(Earliest) != 10 || o.resume(Latest) != 15 {
		t.Errorf("expired: %+v", o)
	}
	for next, in := range map[int64]bool{9: false, 10: true, 20: true, 21: false} {
		if (examine(nil, next, kafkaconn.Range{Oldest: 10, Latest: 15, End: 20}, t0, wait) == nil) != in {
			t.Errorf("offset %d in [10, 20]: want %v", next, in)
		}
	}
	var o *outOfRange
	for i, at := range []time.Duration{0, 1, 2, 3, 4, 5, 6, 7} {
		o = examine(o, 25, kafkaconn.Range{Oldest: 10, Latest: 15, End: 20}, t0.Add(at*time.Second), wait)
		if o.certain(wait) != (at >= 6) {
			t.Errorf("check %d, after %d s: certain %v", i, at, o.certain(wait))
		}
	}
	if o.resume(Earliest) != 20 || o.resume(Latest) != 20 {
		t.Errorf("a truncated partition resumes at %d", o.resume(Earliest))
	}
	if o := examine(o, 25, kafkaconn.Range{Oldest: 10, Latest: 15, End: 30}, t0.Add(time.Minute), wait); o != nil {
		t.Errorf("the end came back: %+v", o)
	}
	if again := examine(o, 26, kafkaconn.Range{Oldest: 10, Latest: 15, End: 20}, t0.Add(time.Minute), wait); again.certain(wait) {
		t.Error("another offset is another matter")
	}
}

func TestFirstOffset(t *testing.T) {
	for name, c := range map[string]struct {
		formation, known          bool
		committed, oldest, newest int64
		from                      string
		want                      int64
	}{
		"formed from the group":                {true, false, 70, 50, 100, Earliest, 70},
		"formed from an expired offset":        {true, false, 10, 50, 100, Earliest, 10},
		"formed without a commit":              {true, false, -1, 50, 100, Earliest, 50},
		"formed without a commit, from latest": {true, false, -1, 50, 100, Latest, 100},
		"a topic later":                        {false, false, 70, 50, 100, Latest, 50},
		"a partition later":                    {false, true, 70, 0, 100, Latest, 0},
		"a partition later, already expired":   {false, true, -1, 3, 100, Earliest, 0},
	} {
		t.Run(name, func(t *testing.T) {
			if got := firstOffset(c.formation, c.known, c.committed, c.oldest, c.newest, c.from); got != c.want {
				t.Errorf("got %d, want %d", got, c.want)
			}
		})
	}
}

// TestTruncatedPartition: both policies resume at Kafka's end, and warn that records may have been
// missed.
func TestTruncatedPartition(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{Earliest, Latest} {
		t.Run(policy, func(t *testing.T) {
			t.Parallel()
			b := newBroker(t, 2, "a")
			b.produce(numbered("a", 2, 0, 20)...)
			l := newMemLog(t)
			info := b.k.TopicInfo("a")
			// The log's offset is beyond Kafka's end, as after an unclean election.
			if err := l.SetBases(t.Context(), []record.Base{
				{Topic: "a", TopicID: record.TopicID(info.TopicID), Next: 15},
				{Topic: "a", TopicID: record.TopicID(info.TopicID), Partition: 1},
			}); err != nil {
				t.Fatal(err)
			}
			cfg := b.config("a")
			cfg.OffsetOutOfRange = policy
			var logged bytes.Buffer
			cfg.Logger = slog.New(slog.NewTextHandler(&logged, nil))
			r := start(t, cfg, l)
			l.await("the other partition", func() bool { return len(l.records[partKey("a", 1)]) == 10 })
			l.await("the move back", func() bool { return len(l.advances) == 1 })
			if a := l.advances[0]; a.Reason != record.AdvanceTruncated || a.Base != 15 || a.Next != 10 {
				t.Errorf("advance %+v", a)
			}
			b.produce(numbered("a", 2, 20, 20)...)
			l.await("what came after", func() bool { return l.total() == 30 })
			if err := r.stop(); err != nil {
				t.Fatal(err)
			}
			const doubt = "records below offset 10 may never have been consumed"
			const wayOut = "`forebay offsets set a --partition 0 --to OFFSET`"
			if s := r.Status(); !s.hasNote(doubt + ". To consume from a different offset, run " + wayOut) {
				t.Errorf("notes %+v", s.Notes)
			}
			warns := func(line string) bool {
				return strings.Contains(line, "level=WARN") && strings.Contains(line, doubt) && strings.Contains(line, wayOut)
			}
			if !slices.ContainsFunc(strings.Split(logged.String(), "\n"), warns) {
				t.Errorf("no warning names the records:\n%s", &logged)
			}
		})
	}
}

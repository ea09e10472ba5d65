package receiver

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"forebay/internal/record"
	"forebay/receiver/internal/kafkaconn"
)

const oldPulse = "forebay/1 log=old lane=0 at=5 stopped=true"

// withSafe gives all partitions the safe offset that the result holds.
func withSafe(cfg *Config) *atomic.Int64 {
	safe := new(atomic.Int64)
	cfg.LogID = "new"
	cfg.Safe = func(context.Context) (SafeOffsets, error) {
		now := safe.Load()
		return func(string, int32) (int64, bool) { return now, true }, nil
	}
	return safe
}

// progress returns what the group says of a/0.
func (b *broker) progress() progress {
	offsets, _ := b.adm.FetchOffsets(b.t.Context(), "g") // the group may not exist yet
	o, _ := offsets.Lookup("a", 0)
	return progress{o.At, safeOffset(kafkaconn.Commit{Offset: o.At, Metadata: o.Metadata})}
}

func (b *broker) awaitProgress(next, safe int64) {
	b.t.Helper()
	want := progress{next, safe}
	poll(b.t, fmt.Sprintf("the commit %+v", want), b.progress, func(p progress) bool { return p == want })
}

func (b *broker) commitText(at int64, text string) {
	b.t.Helper()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: "a", At: at, LeaderEpoch: -1, Metadata: text})
	if err := b.adm.CommitAllOffsets(b.t.Context(), "g", offsets); err != nil {
		b.t.Fatal(err)
	}
}

// a/0 stands still at offset 10. It is not the partition that carries the pulse.
func TestAStillPartitionCommitsItsSafeOffset(t *testing.T) {
	t.Parallel()
	for state, prepare := range map[string]func(*broker, *memLog){
		StateConsuming: func(*broker, *memLog) {},
		StateBlocked:   func(b *broker, _ *memLog) { b.produce(beyond("a", 0)) },
		StateDiverged:  func(_ *broker, l *memLog) { l.last[partKey("a", 0)] = record.Fingerprint{Offset: 9, Hash: 1} },
		StateOutOfRange: func(b *broker, _ *memLog) {
			b.produce(numbered("a", 1, 10, 5)...)
			b.deleteBelow(12)
		},
	} {
		t.Run(state, func(t *testing.T) {
			t.Parallel()
			b, l := newBroker(t, 2, "a"), newMemLog(t)
			b.produce(numbered("a", 1, 0, 10)...)
			l.hasRead(b, 0, 10, nil)
			prepare(b, l)
			cfg := b.config("a")
			safe := withSafe(&cfg)
			start(t, cfg, l).awaitStatus(state, func(s Status) bool { return s.partition("a", 0).State == state })
			for _, at := range []int64{7, 2, 99} {
				safe.Store(at)
				b.awaitProgress(10, min(at, 10))
			}
		})
	}
}

func TestTheLastReleaseReadsAPulseWithASafeOffset(t *testing.T) {
	t.Parallel()
	for _, want := range []pulse{{log: "x", lane: 2, at: 5}, {log: "x", stopped: true}} {
		var p pulse
		text := progress{next: 9, safe: 4}.metadata(want.String())
		// This is the parser of 0.3.
		_, err := fmt.Sscanf(text, "forebay/1 log=%s lane=%d at=%d stopped=%t", &p.log, &p.lane, &p.at, &p.stopped)
		if err != nil || p != want {
			t.Errorf("%q is read as %+v, %v", text, p, err)
		}
	}
}

func TestANewLogStartsAtTheSafeOffsets(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		text      string
		committed bool
		first     int64
		says      string
	}{
		"safe":                   {text: " safe=3 of=8", first: 3, says: "5 offsets that some of its sinks may not have received. These offsets will be consumed again"},
		"inherit = committed":    {text: " safe=3 of=8", committed: true, first: 8, says: "These offsets are skipped"},
		"all was delivered":      {text: " safe=8 of=8", first: 8},
		"a commit of 0.3":        {first: 8},
		"mirrored with its text": {text: " safe=3 of=700", first: 8},
		"beyond the commit":      {text: " safe=9 of=8", first: 8},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, l := newBroker(t, 1, "a"), newMemLog(t)
			b.produce(numbered("a", 1, 0, 10)...)
			b.commitText(8, oldPulse+c.text)
			cfg := b.config("a")
			cfg.InheritCommitted = c.committed
			r := start(t, cfg, l)
			l.await("a record", func() bool { return l.total() > 0 })
			if got := recordsOf(l, "a", 0)[0].Offset; got != c.first {
				t.Errorf("reading began at %d, want %d", got, c.first)
			}
			if s := r.Status(); (c.says == "" && s.hasNote("may not have received")) || (c.says != "" && !s.hasNote(c.says)) {
				t.Errorf("notes %+v", s.Notes)
			}
		})
	}
}

func TestCommitReturnsWhenKafkaHasTheSafeOffsets(t *testing.T) {
	t.Parallel()
	b, l := newBroker(t, 2, "a"), newMemLog(t)
	b.produce(numbered("a", 1, 0, 10)...)
	l.hasRead(b, 0, 10, nil)
	cfg := b.config("a")
	cfg.CommitInterval = time.Hour
	safe := withSafe(&cfg)
	r := start(t, cfg, l)
	for _, at := range []int64{10, 4} { // the first call comes before the join
		safe.Store(at)
		if err := r.Commit(t.Context()); err != nil || b.progress() != (progress{10, at}) {
			t.Fatalf("Kafka has %+v, want the safe offset %d; error %v", b.progress(), at, err)
		}
	}
	l.set(func() { l.deposed = true })
	if err := r.Commit(t.Context()); !errors.Is(err, record.ErrLeadLost) {
		t.Errorf("a deposed leader's commit gave %v", err)
	}
}

// Without commits the lag would stand still, and another gateway would take the group for free.
func TestCommitsGoOnWhileTheSafeOffsetsAreSlow(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		text string
		kept int64
	}{"after 0.4": {oldPulse + " safe=3 of=6", 3}, "after 0.3": {oldPulse, 6}, "in a new group": {"", 8}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, l := newBroker(t, 1, "a"), newMemLog(t)
			b.produce(numbered("a", 1, 0, 10)...)
			l.hasRead(b, 0, 8, nil)
			if c.text != "" {
				b.commitText(6, c.text)
			}
			cfg := b.config("a")
			withSafe(&cfg).Store(9)
			find, found := cfg.Safe, make(chan struct{})
			cfg.Safe = func(ctx context.Context) (SafeOffsets, error) {
				select {
				case <-found:
					return find(ctx)
				case <-ctx.Done():
					return nil, ctx.Err()
				}
			}
			r := start(t, cfg, l)
			b.awaitProgress(10, c.kept)
			ctx, cancel := context.WithTimeout(t.Context(), 3*safeWait)
			defer cancel()
			if r.Commit(ctx) == nil {
				t.Error("Commit succeeded with old safe offsets")
			}
			close(found)
			b.awaitProgress(10, 9)
		})
	}
}

// A drain and a rewind rely on Commit for every partition of the lane.
func TestCommitWaitsForAllPartitions(t *testing.T) {
	s := &session{r: new(Receiver), plan: &plan{want: map[key]bool{{Topic: "a"}: true}}}
	if newCommitter(s).commitFresh(t.Context()) == nil {
		t.Error("the commit has succeeded without its partition")
	}
}

func TestMovedOffsetsDoNotWaitForThePulse(t *testing.T) {
	t.Parallel()
	b, l := newBroker(t, 1, "a"), newMemLog(t)
	cfg := b.config("a")
	cfg.CommitInterval, cfg.BusyCommitInterval = time.Hour, time.Millisecond
	withSafe(&cfg).Store(3)
	start(t, cfg, l)
	b.awaitProgress(0, 0)
	for first := 0; first < 30; first += 10 {
		b.produce(numbered("a", 1, first, 10)...)
		b.awaitProgress(int64(first+10), 3)
	}
}

// Ticks come a little early as often as late. Missing one would make 1.5 s of one second.
func TestThePulseTakesTheNearestHeartbeat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitter(&session{r: &Receiver{cfg: Config{Heartbeat: time.Second / 2, CommitInterval: time.Second}}})
		for ago, want := range map[time.Duration]bool{510 * time.Millisecond: false, 990 * time.Millisecond: true} {
			c.began = time.Now().Add(-ago)
			if got := c.pulseDue(); got != want {
				t.Errorf("due %v after a commit: %v", ago, got)
			}
		}
	})
}

func TestEarlyCommitsWriteAtMost250OffsetsASecond(t *testing.T) {
	r := &Receiver{cfg: Config{BusyCommitInterval: 200 * time.Millisecond}}
	for partitions, want := range map[int32]time.Duration{1: 200 * time.Millisecond, 250: time.Second, 1000: 4 * time.Second} {
		s := &session{r: r, start: map[key]record.Position{}}
		for p := range partitions {
			s.start[key{Topic: "a", Partition: p}] = record.Position{}
		}
		if got := newCommitter(s).busyInterval(); got != want {
			t.Errorf("%d partitions are committed every %v, want %v", partitions, got, want)
		}
	}
}

// Until the check has ended, the group may be another gateway's.
func TestEarlyCommitsWaitForTheCheckOfTheOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lead := &hangingLead{asked: make(chan struct{})}
		s := &session{r: &Receiver{lead: lead, cfg: Config{Heartbeat: time.Hour, BusyCommitInterval: time.Second}}}
		s.commits = newCommitter(s)
		s.commits.mark(key{Topic: "a"}, 1)
		owned := make(chan struct{})
		go s.heartbeatLoop(t.Context(), owned)

		select {
		case <-lead.asked:
			t.Fatal("a commit began before the check had ended")
		case <-time.After(time.Minute):
		}
		close(owned)
		select {
		case <-lead.asked:
		case <-time.After(time.Millisecond):
			t.Error("no commit followed the check at once")
		}
	})
}

// hangingLead holds a commit at its last step before Kafka.
type hangingLead struct{ asked chan struct{} }

func (l *hangingLead) Verify(ctx context.Context) error {
	close(l.asked)
	<-ctx.Done()
	return ctx.Err()
}

package receiver

import (
	"context"
	"errors"
	"testing"
	"time"

	"forebay/internal/record"
)

// splitLog loses the lead inside SetBases, after it has stored the first keep of the list.
type splitLog struct {
	*memLog
	keep    int
	crashed chan struct{}
}

func (l *splitLog) SetBases(ctx context.Context, bases []record.Base) error {
	defer close(l.crashed)
	return errors.Join(l.memLog.SetBases(ctx, bases[:l.keep]), record.ErrLeadLost)
}

// perTopic is the number of partitions of each of two topics. Together they may need two entries.
const perTopic = basesPerEntry/2 + 1

// crashInFormation leaves a log that has only the first keep of all first offsets.
func crashInFormation(t *testing.T, cfg Config, keep int) *memLog {
	t.Helper()
	l := &splitLog{memLog: newMemLog(t), keep: keep, crashed: make(chan struct{})}
	r := start(t, cfg, l)
	select {
	case <-l.crashed:
	case <-time.After(patience):
		t.Fatal("the receiver records no first offsets")
	}
	_ = r.stop() // the error is the lost lead
	return l.memLog
}

// A crash between two entries of first offsets changes no first offset. The group has read one
// record of partition 1 in both topics. startFrom would pass all three.
func TestAFormationGoesOnAfterACrash(t *testing.T) {
	t.Parallel()
	for name, keep := range map[string]int{"inside a topic": 1, "between topics": perTopic, "after the last": 2 * perTopic} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBroker(t, perTopic, "a", "b")
			for _, topic := range []string{"a", "b"} {
				b.produce(numbered(topic, 3, 0, 9)...)
				b.commit("g", topic, 1, 1)
			}
			cfg := b.config("a", "b")
			cfg.StartAt = time.Now().Add(time.Hour)
			l := crashInFormation(t, cfg, keep)
			start(t, cfg, l)
			l.await("the end of the formation", func() bool {
				return len(l.bases) == 2*perTopic && l.values[unfinishedKey] == ""
			})
			l.mu.Lock()
			defer l.mu.Unlock()
			for _, base := range l.bases {
				if want := map[int32]int64{0: 3, 1: 1, 2: 3}[base.Partition]; base.Next != want {
					t.Errorf("%s/%d begins at %d, want %d", base.Topic, base.Partition, base.Next, want)
				}
			}
		})
	}
}

// A partition has lost its leader when the formation goes on. It begins at its oldest record, and
// not at 0, which would count as a gap.
func TestAFormationGoesOnWithoutALeader(t *testing.T) {
	t.Parallel()
	b := newBroker(t, perTopic, "a", "b")
	b.produce(numbered("a", 2, 0, 10)...)
	if err := b.k.DeleteRecords("a", 1, 2); err != nil {
		t.Fatal(err)
	}
	cfg := b.config("a", "b")
	l := crashInFormation(t, cfg, 1)
	show := b.hideOffsets(1, 0)
	r := start(t, cfg, l)
	l.await("the end of the formation", func() bool { return len(l.bases) == 2*perTopic-2 && l.values[unfinishedKey] == "" })
	_ = r.stop()
	show()
	start(t, cfg, l)
	l.await("the last partitions", func() bool { return len(l.bases) == 2*perTopic })
	l.mu.Lock()
	defer l.mu.Unlock()
	if late := l.bases[2*perTopic-2]; late.Topic != "a" || late.Partition != 1 || late.Next != 2 {
		t.Errorf("the late partition begins as %+v, want a/1 at 2", late)
	}
}

// A leader of 0.2 records the other first offsets, and leaves the value. A later topic is then an
// added one, so Latest does not pass its records.
func TestAFormationThatAnOlderReleaseHasEnded(t *testing.T) {
	t.Parallel()
	b := newBroker(t, perTopic, "a", "b")
	cfg := b.config("a", "b", "c")
	cfg.StartFrom = Latest
	l := crashInFormation(t, cfg, 2*perTopic)
	b.makeFilled("c", 1, 5)
	start(t, cfg, l)
	l.await("the records of the later topic", func() bool { return l.total() == 5 })
}

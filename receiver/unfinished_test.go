package receiver

import (
	"context"
	"errors"
	"slices"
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
const perTopic = record.BasesPerEntry/2 + 1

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

// The group's offsets still count after a crash between two entries of first offsets. The group
// has read one record of partition 1 in both topics. startFrom would pass all three.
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
			got := []int64{l.firstOffset("a", 1), l.firstOffset("b", 1), l.firstOffset("b", 2)}
			if want := []int64{1, 1, 3}; !slices.Equal(got, want) {
				t.Errorf("a/1, b/1 and b/2 begin at %v, want %v", got, want)
			}
		})
	}
}

// A topic is created between the crash and the restart. Latest must not pass its records.
func TestAResumedFormationStartsNothingAtItsEnd(t *testing.T) {
	t.Parallel()
	b := newBroker(t, perTopic, "a", "b")
	cfg := b.config("a", "b", "c")
	cfg.StartFrom = Latest
	l := crashInFormation(t, cfg, perTopic)
	b.makeFilled("c", 1, 5)
	start(t, cfg, l)
	l.await("the last first offset", func() bool { return len(l.bases) == 2*perTopic+1 })
	if at := l.firstOffset("c", 0); at != 0 {
		t.Errorf("the new topic begins at %d", at)
	}
}

// firstOffset returns where a partition began, or -1.
func (l *memLog) firstOffset(topic string, partition int32) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	i := slices.IndexFunc(l.bases, func(b record.Base) bool { return b.Topic == topic && b.Partition == partition })
	if i < 0 {
		return -1
	}
	return l.bases[i].Next
}

// A leader of 0.2 records the other first offsets, and leaves the value. A later topic is then an
// added one, so an old commit of the group does not pass its records.
func TestAFormationThatAnOlderReleaseHasEnded(t *testing.T) {
	t.Parallel()
	b := newBroker(t, perTopic, "a", "b")
	cfg := b.config("a", "b", "c")
	l := crashInFormation(t, cfg, 2*perTopic)
	b.makeFilled("c", 1, 5)
	b.commit("g", "c", 0, 3)
	start(t, cfg, l)
	l.await("the last first offset", func() bool { return len(l.bases) == 2*perTopic+1 })
	if at := l.firstOffset("c", 0); at != 0 {
		t.Errorf("the later topic begins at %d", at)
	}
}

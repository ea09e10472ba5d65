package e2e_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"forebay/internal/record"
)

// laneLog is one lane's log in memory, which outlives its leaders. It accepts blocks by the rules
// of the state machine. Its receivers run against a real Kafka.
type laneLog struct {
	mu     sync.Mutex
	term   int // the newest
	next   map[partitionID]record.Position
	ids    map[string]record.TopicID
	old    []record.TopicID
	values map[string]string
	took   []intake
}

// intake is an accepted block.
type intake struct {
	at      time.Time
	term    int
	records int64
}

func newLaneLog() *laneLog {
	return &laneLog{
		next: map[partitionID]record.Position{}, ids: map[string]record.TopicID{},
		values: map[string]string{},
	}
}

// elect begins a term. The previous leader learns that it is deposed at its next call.
func (l *laneLog) elect() *laneTerm {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.term++
	t := &laneTerm{laneLog: l, number: l.term, queue: make(chan appended, 8)}
	go t.applyLoop()
	return t
}

// end returns a partition's next offset.
func (l *laneLog) end(p partitionID) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.next[p].Next
}

// blocks returns the blocks accepted so far.
func (l *laneLog) blocks() []intake {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.took)
}

// laneTerm is the log as one leader sees it. It implements receiver.Log.
type laneTerm struct {
	*laneLog
	number int
	queue  chan appended
	once   sync.Once
}

type appended struct {
	block []byte
	done  func(error)
}

// close ends applyLoop. Nothing may be appended afterwards.
func (t *laneTerm) close() { t.once.Do(func() { close(t.queue) }) }

func (t *laneTerm) applyLoop() {
	for a := range t.queue {
		a.done(t.apply(a.block))
	}
}

// change runs a change of the log, unless the term is over.
func (t *laneTerm) change(fn func() error) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.term != t.number {
		return record.ErrLeadLost
	}
	return fn()
}

func (t *laneTerm) apply(block []byte) error {
	summary, err := record.ParseSummary(block)
	if err != nil {
		return err
	}
	return t.change(func() error {
		for _, s := range summary.Spans {
			if at := t.next[partitionID{s.Topic, s.Partition}]; at.TopicID != s.TopicID || at.Next != s.Base {
				return fmt.Errorf("%w: %s/%d goes on at %d, not at %d", record.ErrRefused, s.Topic,
					s.Partition, at.Next, s.Base)
			}
		}
		for _, s := range summary.Spans {
			t.next[partitionID{s.Topic, s.Partition}] = record.Position{TopicID: s.TopicID, Next: s.Last + 1}
		}
		t.took = append(t.took, intake{time.Now(), t.number, summary.Records})
		return nil
	})
}

func (t *laneTerm) Verify(ctx context.Context) error {
	return t.change(ctx.Err)
}

func (t *laneTerm) Append(ctx context.Context, block []byte, done func(error)) error {
	if err := t.Verify(ctx); err != nil {
		return err
	}
	select {
	case t.queue <- appended{block, done}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (t *laneTerm) Position(topic string, partition int32) (record.Position, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	at, ok := t.next[partitionID{topic, partition}]
	return at, ok
}

func (t *laneTerm) TopicID(topic string) (record.TopicID, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	id, ok := t.ids[topic]
	return id, ok
}

func (t *laneTerm) Topics() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Sorted(maps.Keys(t.ids))
}

func (t *laneTerm) SetBases(_ context.Context, bases []record.Base) error {
	return t.change(func() error {
		for _, b := range bases {
			if _, known := t.next[partitionID{b.Topic, b.Partition}]; !known {
				t.next[partitionID{b.Topic, b.Partition}] = record.Position{TopicID: b.TopicID, Next: b.Next}
				t.ids[b.Topic] = b.TopicID
			}
		}
		return nil
	})
}

// Epochs are not kept, because these tests have no unclean elections.
func (t *laneTerm) Epochs(string, int32) []record.Epoch             { return nil }
func (t *laneTerm) SetEpochs(context.Context, []record.Epoch) error { return nil }
func (t *laneTerm) Rewind(context.Context, record.Rewind) error {
	return errors.New("nothing is lost here")
}

func (t *laneTerm) Advance(_ context.Context, a record.Advance) error {
	return t.change(func() error {
		p := partitionID{a.Topic, a.Partition}
		if at := t.next[p]; at.TopicID != a.TopicID || at.Next != a.Base {
			return record.ErrRefused
		}
		t.next[p] = record.Position{TopicID: a.TopicID, Next: a.Next}
		return nil
	})
}

func (t *laneTerm) ReplaceTopic(_ context.Context, c record.TopicChange, _ uint64) error {
	return t.change(func() error {
		if t.ids[c.Topic] != c.Old {
			return record.ErrRefused
		}
		t.ids[c.Topic] = c.New
		t.old = append(t.old, c.Old)
		maps.DeleteFunc(t.next, func(p partitionID, _ record.Position) bool { return p.topic == c.Topic })
		return nil
	})
}

func (t *laneTerm) Retired() []record.TopicID {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.old)
}

func (t *laneTerm) AppliedIndex() uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return uint64(len(t.took))
}

func (t *laneTerm) Value(key string) (string, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	v, ok := t.values[key]
	return v, ok
}

func (t *laneTerm) Set(_ context.Context, key, value string) error {
	return t.change(func() error { t.values[key] = value; return nil })
}

func (t *laneTerm) Held() (reason string, changed <-chan struct{}) { return "", nil }

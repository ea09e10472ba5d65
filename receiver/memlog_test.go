package receiver

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"

	"forebay/internal/record"
)

// memLog is a log in memory that follows the state machine's rules. A block applies only if every
// span continues from the state. Results are reported in order, from one goroutine. Its fields
// inject faults.
type memLog struct {
	t testing.TB

	mu        sync.Mutex
	positions map[key]record.Position
	ids       map[string]record.TopicID
	records   map[key][]record.Record
	spans     []record.Span // of the blocks, in order
	bases     []record.Base
	advances  []record.Advance
	changes   []record.TopicChange
	epochs    map[key][]record.Epoch
	last      map[key]record.Fingerprint
	rewinds   []record.Rewind
	suspects  []uint64
	values    map[string]string
	blocks    int
	verified  int // calls of Verify
	refusals  int
	changed   chan struct{} // closed at every change, for await

	refuse  int           // how many of the next blocks are refused, even if valid
	gate    chan struct{} // if not nil, results wait for it
	lost    bool
	tooNew  error // the answer of TakesFingerprints
	deposed bool  // only Verify fails; the term does not know yet
	held    string
	heldCh  chan struct{}
	queue   chan memBlock
	done    chan struct{}
	stopped chan struct{}
}

type memBlock struct {
	data []byte
	done func(error)
}

func newMemLog(t testing.TB) *memLog {
	l := &memLog{
		t: t, last: make(map[key]record.Fingerprint), positions: make(map[key]record.Position), ids: make(map[string]record.TopicID),
		epochs: make(map[key][]record.Epoch), records: make(map[key][]record.Record), values: make(map[string]string), changed: make(chan struct{}), heldCh: make(chan struct{}),
		queue: make(chan memBlock, 8), done: make(chan struct{}), stopped: make(chan struct{}),
	}
	go l.run()
	t.Cleanup(func() { close(l.done); <-l.stopped })
	return l
}

func (l *memLog) run() {
	defer close(l.stopped)
	for {
		select {
		case b := <-l.queue:
			l.mu.Lock()
			gate := l.gate
			l.mu.Unlock()
			if gate != nil {
				select {
				case <-gate:
				case <-l.done:
				}
			}
			b.done(l.apply(b.data))
		case <-l.done:
			return
		}
	}
}

func (l *memLog) apply(block []byte) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.touch()
	if l.lost {
		return record.ErrLeadLost
	}
	if l.refuse > 0 {
		l.refuse--
		l.refusals++
		return fmt.Errorf("%w: as the test wanted", record.ErrRefused)
	}
	sum, err := record.ParseSummary(block)
	if err != nil {
		return err
	}
	for _, s := range sum.Spans {
		if pos, ok := l.positions[partKey(s.Topic, s.Partition)]; !ok || pos.TopicID != s.TopicID || pos.Next != s.Base {
			l.refusals++
			return fmt.Errorf("%w: %s/%d continues from %d, the log is at %d", record.ErrRefused, s.Topic, s.Partition, s.Base, pos.Next)
		}
	}
	var d record.Decoder
	if err := d.Open(block, nil); err != nil {
		return err
	}
	for {
		var rec record.Record
		ok, err := d.Next(&rec)
		if err != nil {
			return err
		}
		if !ok {
			break
		}
		rec.Key, rec.Value = bytes.Clone(rec.Key), bytes.Clone(rec.Value)
		rec.Headers = slices.Clone(rec.Headers)
		for i := range rec.Headers {
			rec.Headers[i] = record.Header{Key: bytes.Clone(rec.Headers[i].Key), Value: bytes.Clone(rec.Headers[i].Value)}
		}
		k := partKey(rec.Topic, rec.Partition)
		l.records[k] = append(l.records[k], rec)
	}
	l.spans = append(l.spans, sum.Spans...)
	for i, s := range sum.Spans {
		delete(l.last, partKey(s.Topic, s.Partition))
		if sum.Hashes != nil {
			l.last[partKey(s.Topic, s.Partition)] = record.Fingerprint{Offset: s.Last, Hash: sum.Hashes[i]}
		}
		l.positions[partKey(s.Topic, s.Partition)] = record.Position{TopicID: s.TopicID, Next: s.Last + 1}
	}
	l.blocks++
	return nil
}

// touch is called with the lock held.
func (l *memLog) touch() {
	close(l.changed)
	l.changed = make(chan struct{})
}

func (l *memLog) Verify(ctx context.Context) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.verified++
	if l.lost || l.deposed {
		return record.ErrLeadLost
	}
	return ctx.Err()
}

func (l *memLog) Append(ctx context.Context, block []byte, done func(error)) error {
	for {
		l.mu.Lock()
		held, ch, lost := l.held, l.heldCh, l.lost
		l.mu.Unlock()
		if lost {
			return record.ErrLeadLost
		}
		if held == "" {
			break
		}
		select {
		case <-ch:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	select {
	case l.queue <- memBlock{block, done}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (l *memLog) Position(topic string, partition int32) (record.Position, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p, ok := l.positions[partKey(topic, partition)]
	return p, ok
}

func (l *memLog) TopicID(topic string) (record.TopicID, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	id, ok := l.ids[topic]
	return id, ok
}

func (l *memLog) Topics() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Sorted(maps.Keys(l.ids))
}

func (l *memLog) SetBases(_ context.Context, bases []record.Base) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.touch()
	if l.lost {
		return record.ErrLeadLost
	}
	for _, b := range bases {
		k := partKey(b.Topic, b.Partition)
		if _, ok := l.positions[k]; ok {
			continue
		}
		l.positions[k] = record.Position{TopicID: b.TopicID, Next: b.Next}
		l.ids[b.Topic] = b.TopicID
		l.bases = append(l.bases, b)
	}
	return nil
}

func (l *memLog) Advance(_ context.Context, a record.Advance) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.touch()
	if l.lost {
		return record.ErrLeadLost
	}
	k := partKey(a.Topic, a.Partition)
	if pos := l.positions[k]; pos.TopicID != a.TopicID || pos.Next != a.Base {
		return fmt.Errorf("%w: advance of %s from %d, the log is at %d", record.ErrRefused, k, a.Base, pos.Next)
	}
	l.positions[k] = record.Position{TopicID: a.TopicID, Next: a.Next}
	if a.Next < a.Base {
		l.epochs[k] = slices.DeleteFunc(l.epochs[k], func(e record.Epoch) bool { return e.From >= a.Next })
	}
	if a.Reason != record.AdvanceControl {
		delete(l.last, k)
	}
	l.advances = append(l.advances, a)
	return nil
}

func (l *memLog) Fingerprint(topic string, partition int32) (last record.Fingerprint) {
	l.set(func() { last = l.last[partKey(topic, partition)] })
	return last
}

func (l *memLog) TakesFingerprints() (err error) {
	l.set(func() { err = l.tooNew })
	return err
}

func (l *memLog) Epochs(topic string, partition int32) []record.Epoch {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.epochs[partKey(topic, partition)])
}

func (l *memLog) SetEpochs(_ context.Context, epochs []record.Epoch) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.touch()
	for _, e := range epochs {
		k := partKey(e.Topic, e.Partition)
		// An epoch without records is replaced, even by a lower one.
		known := slices.DeleteFunc(slices.Clone(l.epochs[k]), func(was record.Epoch) bool { return was.From >= e.From })
		if pos, ok := l.positions[k]; !ok || pos.TopicID != e.TopicID || pos.Next != e.From || e.Epoch < 0 || (len(known) > 0 && known[len(known)-1].Epoch > e.Epoch) {
			return fmt.Errorf("%w: epoch %d of %s from %d, the log is at %d", record.ErrRefused, e.Epoch, k, e.From, pos.Next)
		}
		if len(known) == 0 || known[len(known)-1].Epoch < e.Epoch {
			known = append(known, e)
		}
		l.epochs[k] = known[max(0, len(known)-16):] // the state machine keeps the newest 16
	}
	return nil
}

func (l *memLog) Rewind(_ context.Context, r record.Rewind) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.touch()
	k := partKey(r.Topic, r.Partition)
	pos := l.positions[k]
	if pos.TopicID != r.TopicID || pos.Next != r.Base || r.Next >= r.Base {
		return fmt.Errorf("%w: rewinding %s from %d to %d, the log is at %d", record.ErrRefused, k, r.Base, r.Next, pos.Next)
	}
	l.positions[k] = record.Position{TopicID: r.TopicID, Next: r.Next}
	l.epochs[k] = slices.DeleteFunc(l.epochs[k], func(e record.Epoch) bool { return e.From >= r.Next })
	l.records[k] = slices.DeleteFunc(l.records[k], func(rec record.Record) bool { return rec.Offset >= r.Next })
	delete(l.last, k)
	l.rewinds = append(l.rewinds, r)
	return nil
}

func (l *memLog) Retired() []record.TopicID {
	l.mu.Lock()
	defer l.mu.Unlock()
	var ids []record.TopicID
	for _, c := range l.changes {
		ids = append(ids, c.Old)
	}
	return ids
}

// AppliedIndex counts blocks, because they are this log's only entries.
func (l *memLog) AppliedIndex() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return uint64(l.blocks)
}

func (l *memLog) ReplaceTopic(_ context.Context, c record.TopicChange, suspect uint64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.touch()
	if id, ok := l.ids[c.Topic]; !ok || id != c.Old || c.Old == c.New {
		return record.ErrRefused
	}
	l.ids[c.Topic] = c.New
	for p := range l.positions {
		if p.Topic == c.Topic {
			l.positions[p], l.epochs[p] = record.Position{TopicID: c.New}, nil
			delete(l.last, p)
		}
	}
	l.changes = append(l.changes, c)
	l.suspects = append(l.suspects, suspect)
	return nil
}

func (l *memLog) Value(key string) (string, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	v, ok := l.values[key]
	return v, ok
}

func (l *memLog) Set(_ context.Context, key, value string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.lost {
		return record.ErrLeadLost
	}
	if len(value) > maxValue {
		return fmt.Errorf("%w: a value of %d bytes", record.ErrRefused, len(value))
	}
	defer l.touch()
	l.values[key] = value
	if value == "" {
		delete(l.values, key)
	}
	return nil
}

func (l *memLog) Held() (string, <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.held, l.heldCh
}

func (l *memLog) hold(reason string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.held = reason
	close(l.heldCh)
	l.heldCh = make(chan struct{})
}

func (l *memLog) set(fn func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	fn()
}

// await waits until cond, called with the lock held, is true.
func (l *memLog) await(what string, cond func() bool) {
	l.t.Helper()
	ctx, cancel := context.WithTimeout(l.t.Context(), patience)
	defer cancel()
	for {
		l.mu.Lock()
		ok, ch := cond(), l.changed
		l.mu.Unlock()
		if ok {
			return
		}
		select {
		case <-ch:
		case <-ctx.Done():
			l.mu.Lock()
			defer l.mu.Unlock()
			counts := make(map[key]int)
			for k, recs := range l.records {
				counts[k] = len(recs)
			}
			l.t.Fatalf("waited in vain for %s; positions %v, records %v, blocks %d, refusals %d, advances %v", what, l.positions, counts, l.blocks, l.refusals, l.advances)
		}
	}
}

// total is called with the lock held.
func (l *memLog) total() int {
	n := 0
	for _, recs := range l.records {
		n += len(recs)
	}
	return n
}

func TestMemLogRefusesWhatDoesNotContinue(t *testing.T) {
	l := newMemLog(t)
	if err := l.SetBases(t.Context(), []record.Base{{Topic: "t", Next: 5}}); err != nil {
		t.Fatal(err)
	}
	for base, want := range map[int64]error{4: record.ErrRefused, 6: record.ErrRefused, 5: nil} {
		var run record.Buffer
		run.Reset("t", record.TopicID{}, 0, base)
		if err := run.Append(&record.Record{Offset: 9}); err != nil {
			t.Fatal(err)
		}
		if err := l.apply(record.NewSealer(0).Seal([]*record.Buffer{&run}, nil)); !errors.Is(err, want) {
			t.Errorf("base %d: %v, want %v", base, err, want)
		}
		l.positions[partKey("t", 0)] = record.Position{Next: 5}
	}
}

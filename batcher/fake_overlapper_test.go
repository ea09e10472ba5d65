package batcher

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"forebay/internal/base/retry"
	"forebay/internal/record"
)

// cursorLog reports exclusions only for the batch at the cursor. left holds the exclusions of
// batches that are delivered again after the cursor was set back. The real log also reports those
// before the cursor reaches them.
type cursorLog struct {
	*fakeLog
	left map[uint64][]record.RecordID
}

// backlog returns a log with cut batches of n records each. Offsets count from 1.
func backlog(batches, n int) cursorLog {
	l := cursorLog{newFakeLog("a"), map[uint64][]record.RecordID{}}
	l.add(batches, n)
	return l
}

func (l cursorLog) add(batches, n int) {
	for range batches {
		var offsets []int64
		for i := range n {
			offsets = append(offsets, int64(int(l.LastSeq())*n+i+1))
		}
		l.batch("t", offsets...)
	}
}

func (l cursorLog) Excluded(sink string, seq uint64) []record.RecordID {
	defer l.lock()()
	if s := l.sinks[sink]; s == nil || s.Cursor != seq {
		return nil
	}
	return slices.Concat(l.left[seq], l.excluded[sink])
}

func (l cursorLog) doneSeqs() (all []uint64) {
	defer l.lock()()
	for _, d := range l.dones {
		all = append(all, d.Seq)
	}
	return all
}

// step is a hook of an overlapper. n counts the attempts at the batch, from 1.
type step func(ctx context.Context, seq uint64, n int) error

// taking is a step that takes d.
func taking(d time.Duration) step {
	return func(ctx context.Context, _ uint64, _ int) error { return retry.Sleep(ctx, d) }
}

// at returns a step that runs special in the n-th attempt at batch seq. All other attempts run
// usual, which may be nil.
func at(seq uint64, n int, special, usual step) step {
	return func(ctx context.Context, s uint64, m int) error {
		if s == seq && m == n {
			return special(ctx, s, m)
		}
		return usual.do(ctx, s, m)
	}
}

// failsAfter is a step that fails after d.
func failsAfter(d time.Duration, err error) step {
	return func(ctx context.Context, _ uint64, _ int) error {
		if ended := retry.Sleep(ctx, d); ended != nil {
			return ended
		}
		return err
	}
}

func (s step) do(ctx context.Context, seq uint64, n int) error {
	if s == nil {
		return nil
	}
	return s(ctx, seq, n)
}

// overlapper is an exactly-once sink that takes several batches and attempts at a time. It fails
// the test if the batcher breaks the contract.
type overlapper struct {
	t *testing.T
	// connect runs before the read, prepare after it, write after settle, and confirm when the
	// batch is durable.
	connect, prepare, write, confirm step
	refuse                           func(rec *record.Record, n int) bool
	reads                            int  // additional reads of each batch
	gaps                             bool // batches may be missing, as with at-most-once

	mu         sync.Mutex
	made       time.Time
	open       bool
	opens      int
	busy, most int
	tries      []try
	durable    []try
}

func newOverlapper(t *testing.T) *overlapper { return &overlapper{t: t, made: time.Now()} }

func (s *overlapper) config(concurrency int) SinkConfig {
	lifecycle := func(open bool) error {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.busy > 0 {
			s.t.Errorf("opened or closed beside %d deliveries", s.busy)
		}
		s.open = open
		if open {
			s.opens++
		}
		return nil
	}
	return SinkConfig{
		Name: "a", Guarantee: ExactlyOnce, Sink: s, Concurrency: concurrency, Timeout: 30 * time.Second,
		Open:    func(context.Context, record.BatchID) error { return lifecycle(true) },
		Close:   func() error { return lifecycle(false) },
		Backoff: Backoff{Initial: time.Second, Max: 8 * time.Second, Jitter: -1},
	}
}

func (s *overlapper) begin(seq uint64) (n int, there bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.open {
		s.t.Errorf("batch %d came to a closed sink", seq)
	}
	s.busy++
	s.most = max(s.most, s.busy)
	s.tries = append(s.tries, try{Seq: seq, At: time.Since(s.made)})
	for _, t := range s.tries {
		if t.Seq == seq {
			n++
		}
	}
	return n, slices.Contains(seqs(s.durable), seq)
}

func (s *overlapper) Deliver(ctx context.Context, b record.Batch, settle func(context.Context, []record.Refusal) error) error {
	seq := b.ID.Seq
	n, there := s.begin(seq)
	defer func() { s.mu.Lock(); s.busy--; s.mu.Unlock() }()
	if err := s.connect.do(ctx, seq, n); err != nil || there {
		return err
	}
	var took []int64
	var refused []record.Refusal
	for range 1 + s.reads {
		took, refused = nil, nil
		err := b.Read(ctx, func(rec *record.Record) error {
			if s.refuse != nil && s.refuse(rec, n) {
				refused = append(refused, record.Refusal{RecordID: record.IDOf(rec), Reason: "no"})
			} else {
				took = append(took, rec.Offset)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	if err := s.prepare.do(ctx, seq, n); err != nil {
		return err
	}
	if err := settle(ctx, refused); err != nil {
		return fmt.Errorf("undone: %w", err)
	}
	if err := s.write.do(ctx, seq, n); err != nil {
		return err
	}
	s.putIfAbsent(seq, took)
	return s.confirm.do(ctx, seq, n)
}

func (s *overlapper) putIfAbsent(seq uint64, offsets []int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	last := uint64(0)
	if len(s.durable) > 0 {
		last = s.durable[len(s.durable)-1].Seq
	}
	switch {
	case seq == last:
	case seq == last+1 || (s.gaps && seq > last):
		s.durable = append(s.durable, try{Seq: seq, Offsets: offsets, At: time.Since(s.made)})
	default:
		s.t.Errorf("batch %d was settled after batch %d", seq, last)
	}
}

func (s *overlapper) tried() []try {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.tries)
}

// starts lists the attempts as "batch@time", by time and then by batch.
func (s *overlapper) starts() (all []string) {
	tries := s.tried()
	slices.SortFunc(tries, func(a, b try) int {
		if a.At != b.At {
			return int(a.At - b.At)
		}
		return int(a.Seq) - int(b.Seq)
	})
	for _, t := range tries {
		all = append(all, fmt.Sprintf("%d@%v", t.Seq, t.At))
	}
	return all
}

func (s *overlapper) took() []try {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.durable)
}

func (s *overlapper) offsets() (all []int64) {
	for _, t := range s.took() {
		all = append(all, t.Offsets...)
	}
	return all
}

func (s *overlapper) running() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.busy
}

package batcher

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"forebay/internal/record"
)

// try is one call of Deliver as the fake sink saw it.
type try struct {
	Seq     uint64
	Offsets []int64
	At      time.Duration // since the sink was made
}

// fakeSink makes batches durable in memory, in the order of the contract: read, settle, write.
// Hooks are called with the number of the try, counted from 1. A hook may be nil.
type fakeSink struct {
	before  func(ctx context.Context, n int) error // before reading
	refuse  func(rec *record.Record) string        // a reason, or ""
	write   func(ctx context.Context, n int) error // after settle, before the batch is durable
	opening func(n int) error
	advance func(next, oldest record.BatchID) error

	mu             sync.Mutex
	made           time.Time
	busy           bool
	open           bool
	opens, closes  int
	nexts          []uint64 // the argument next of each Open
	tries          []try
	durable        []try
	settleErrs     []error
	batch          record.Batch // of the last try
	advanced       []string
	brokenContract string
}

func (s *fakeSink) tried() []try {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.tries)
}

func (s *fakeSink) took() []try {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.durable)
}

// accepting makes the sink refuse nothing from now on.
func (s *fakeSink) accepting() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refuse = nil
}

func newFakeSink() *fakeSink { return &fakeSink{made: time.Now()} }

func (s *fakeSink) Open(_ context.Context, next record.BatchID) error {
	s.opens++
	s.nexts = append(s.nexts, next.Seq)
	if s.open {
		s.brokenContract = "opened twice"
	}
	if s.opening != nil {
		if err := s.opening(s.opens); err != nil {
			return err
		}
	}
	s.open = true
	return nil
}

func (s *fakeSink) Close() error {
	s.closes++
	s.open = false
	return nil
}

func (s *fakeSink) Deliver(ctx context.Context, b record.Batch, settle func(context.Context, []record.Refusal) error) error {
	s.mu.Lock()
	if s.busy || !s.open {
		s.brokenContract = "delivered to while busy or closed"
	}
	s.busy, s.batch = true, b
	n := len(s.tries) + 1
	s.tries = append(s.tries, try{Seq: b.ID.Seq, At: time.Since(s.made)})
	refuse := s.refuse
	s.mu.Unlock()
	defer s.idle()
	if s.before != nil {
		if err := s.before(ctx, n); err != nil {
			return err
		}
	}
	var took []int64
	var refused []record.Refusal
	err := b.Read(ctx, func(rec *record.Record) error {
		s.mu.Lock()
		s.tries[n-1].Offsets = append(s.tries[n-1].Offsets, rec.Offset)
		s.mu.Unlock()
		if refuse != nil {
			if reason := refuse(rec); reason != "" {
				refused = append(refused, record.Refusal{RecordID: record.IDOf(rec), Reason: reason})
				return nil
			}
		}
		took = append(took, rec.Offset)
		return nil
	})
	if err != nil {
		return err
	}
	if err := settle(ctx, refused); err != nil {
		s.settleErrs = append(s.settleErrs, err)
		return fmt.Errorf("undone: %w", err)
	}
	if s.write != nil {
		if err := s.write(ctx, n); err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.durable = append(s.durable, try{Seq: b.ID.Seq, Offsets: took, At: time.Since(s.made)})
	return nil
}

func (s *fakeSink) idle() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.busy = false
}

func (s *fakeSink) Advanced(_ context.Context, next, oldest record.BatchID) error {
	s.advanced = append(s.advanced, fmt.Sprintf("%d %d", next.Seq, oldest.Seq))
	if s.advance != nil {
		return s.advance(next, oldest)
	}
	return nil
}

func (s *fakeSink) config(name string) SinkConfig {
	return SinkConfig{
		Name: name, Guarantee: AtLeastOnce, Sink: s, Open: s.Open, Close: s.Close,
		Timeout: 30 * time.Second,
		Backoff: Backoff{Initial: time.Second, Max: 8 * time.Second, Jitter: -1},
	}
}

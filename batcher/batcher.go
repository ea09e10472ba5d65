package batcher

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"forebay/internal/record"
)

// Batcher cuts and delivers one lane for one term of its lead.
type Batcher struct {
	cfg     Config
	log     Log    // only for handing its parts to the cutter and the workers
	lane    string // the label
	logger  *slog.Logger
	metrics *laneMetrics
	cuts    *cutTimes

	limits    atomic.Pointer[Cuts] // in force; cfg has those of the start
	newLimits chan struct{}        // capacity 1

	// mu guards workers and group. The slice is replaced and never changed: read it with sinks.
	mu      sync.Mutex
	workers []*worker
	group   *workerGroup // nil unless the cutter runs

	running  atomic.Bool
	begun    chan struct{} // closed when Run has started the workers
	stop     chan struct{} // closed by the first Drain
	stopOnce sync.Once
	stopped  chan struct{} // closed when Run returns
}

// New returns a Batcher, or all errors of the configuration.
func New(cfg Config, log Log) (*Batcher, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, fmt.Errorf("batcher: %w", err)
	}
	lane := strconv.FormatUint(uint64(cfg.Lane), 10)
	m, err := newLaneMetrics(cfg.Registerer, lane)
	if err != nil {
		return nil, fmt.Errorf("batcher: registering metrics: %w", err)
	}
	b := &Batcher{
		cfg: cfg, log: log, lane: lane, metrics: m,
		logger:  cfg.Logger.With("lane", cfg.Lane),
		cuts:    newCutTimes(cfg.History),
		stop:    make(chan struct{}),
		stopped: make(chan struct{}),

		newLimits: make(chan struct{}, 1), begun: make(chan struct{}),
	}
	b.limits.Store(&Cuts{cfg.Interval, cfg.MaxBytes, cfg.MaxRecords})
	for _, s := range cfg.Sinks {
		b.workers = append(b.workers, newWorker(b, s))
	}
	return b, nil
}

// Run cuts and delivers until ctx ends, the lead is lost, or Drain is called. It returns when all
// goroutines have stopped and every sink is closed. A Batcher runs once.
//
// The error is nil after Drain. It wraps record.ErrLeadLost if the log reported that. Otherwise it
// is the cause of ctx.
func (b *Batcher) Run(ctx context.Context) error {
	if b.running.Swap(true) {
		return errors.New("batcher: Run was called more than once")
	}
	defer close(b.stopped)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	group := &workerGroup{ctx: ctx, fail: cancel}
	b.mu.Lock()
	b.group = group
	for _, w := range b.workers {
		group.start(w)
	}
	b.mu.Unlock()
	close(b.begun)
	if err := b.newCutter().run(ctx); err != nil {
		cancel(err)
	}
	b.mu.Lock()
	b.group = nil
	b.mu.Unlock()
	group.all.Wait()
	for _, w := range b.sinks() {
		w.metrics.end()
	}
	return context.Cause(ctx)
}

// Drain stops new cuts and new attempts. It waits for those under way, including their done
// entries. Run then returns nil. If ctx ends first, the error names the busy sinks, and the caller
// must end the context of Run.
//
// Drain makes no last cut. The open batch stays in the log for the next term.
func (b *Batcher) Drain(ctx context.Context) error {
	b.stopOnce.Do(func() { close(b.stop) })
	for _, w := range b.sinks() {
		w.tellToStop()
	}
	if !b.running.Load() {
		return nil
	}
	select {
	case <-b.stopped:
		return nil
	case <-ctx.Done():
	}
	busy := strings.Join(b.Busy(), ", ")
	if busy == "" {
		busy = "the log"
	}
	return fmt.Errorf("waiting for deliveries in progress (%s): %w", busy, context.Cause(ctx))
}

// Busy names the sinks whose code is running, or hanging.
func (b *Batcher) Busy() []string {
	var busy []string
	for _, w := range b.sinks() {
		if w.calling.Load() > 0 {
			busy = append(busy, w.cfg.Name)
		}
	}
	return busy
}

// Resume makes a retrying, blocked or failed sink try again at once. A failed sink is reopened.
// Resume does nothing in any other state. A paused sink is resumed in the log, not here.
func (b *Batcher) Resume(sink string) error {
	w, err := b.workerOf(sink)
	if err == nil {
		w.resume()
	}
	return err
}

func (b *Batcher) workerOf(sink string) (*worker, error) {
	for _, w := range b.sinks() {
		if w.cfg.Name == sink {
			return w, nil
		}
	}
	return nil, fmt.Errorf("sink %q: %w", sink, ErrUnknownSink)
}

func (b *Batcher) id(seq uint64) record.BatchID {
	return record.BatchID{Lane: b.cfg.Lane, Seq: seq}
}

func closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

package batcher

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"forebay/internal/record"
)

// Guarantee says how often a record may arrive at a sink. Its values are the words of the
// configuration.
type Guarantee string

// Guarantees. The batcher delivers the last two in the same way. Only the sink can make a repeat
// harmless.
const (
	// AtMostOnce moves the cursor within settle, before the sink makes the batch durable. If the
	// write then fails, the batch is lost and the loss is reported.
	AtMostOnce  Guarantee = "at-most-once"
	AtLeastOnce Guarantee = "at-least-once"
	ExactlyOnce Guarantee = "exactly-once"
)

// Defaults of Config and SinkConfig.
const (
	DefaultTimeout = 2 * time.Minute
	DefaultHistory = 512
)

// Config configures a Batcher.
type Config struct {
	// Lane, Gateway, LogID and Term identify the leader. Every delivered batch carries them.
	Lane    uint32
	Gateway string
	LogID   string
	Term    uint64

	// Interval is the time between cuts. Cuts fall on its multiples on the wall clock. Required.
	Interval time.Duration
	// MaxBytes and MaxRecords cause an early cut; 0 is no limit. MaxBytes counts uncompressed
	// keys, values and headers. A batch may exceed both by the blocks in flight.
	MaxBytes   int64
	MaxRecords int64

	// Sinks must have distinct names. Without sinks the batcher only cuts.
	Sinks []SinkConfig
	// History is how many deliveries are remembered per sink, for the API and the page. Default
	// DefaultHistory.
	History int

	// Share returns this lane's share of a sink's MaxRate, above 0 and at most 1. It gets the
	// sink's Topics. It is called often and from several goroutines. The default gives 1.
	Share func(topics []string) float64

	// Clock is the wall clock; default time.Now. It gives the times that people read, and places
	// the boundaries at the start of the term. Waits and delays use the monotonic clock.
	Clock func() time.Time
	// Rand returns numbers in [0, 1) for the jitter; default math/rand/v2.
	Rand func() float64
	// Logger defaults to slog.Default().
	Logger *slog.Logger
	// Registerer takes the metrics; nil registers none. Batchers with the same Registerer share
	// their metrics, and the label lane tells them apart.
	Registerer prometheus.Registerer
}

// SinkConfig configures one sink.
type SinkConfig struct {
	// Name is the name of the sink's cursor in the log. Required.
	Name string
	// Topics select what the sink gets, as record.SelectTopics does. Empty means all.
	Topics []string
	// Routes replace Topics for a sink whose topics have changed. They are sorted by From. The
	// first route also covers all earlier batches.
	Routes []Route
	// Omits returns the test for the records of a batch that the destination has from an earlier
	// log. They are left out, and are no refusals. Dead letters are not tested. Optional, and the
	// result may be nil.
	Omits func(seq uint64) func(*record.Record) bool
	// Rewind is optional.
	Rewind Rewind
	// Backfill is required for a sink that is detached, or that its Open detaches.
	Backfill Backfill
	// Guarantee is required.
	Guarantee Guarantee
	// Refused is the policy for records that the sink refuses; default Block.
	Refused Policy
	// RefuseAfter is how long a record may fail with a record.UnexplainedError, while others pass,
	// before it counts as refused. With 0 it waits for Batcher.Skip.
	RefuseAfter time.Duration
	// Timeout bounds one call into the sink; default DefaultTimeout. Time spent waiting for the
	// records of an open batch, for earlier batches or for MaxRate does not count.
	Timeout time.Duration
	// Backoff is the wait between attempts.
	Backoff Backoff
	// BlockedRetry is how long a blocked sink waits before it tries again; default
	// DefaultBlockedRetry.
	BlockedRetry time.Duration

	// OpenBatches allows a delivery to start before the cut. See open_batch.go. It has no effect
	// together with one of the next three fields.
	OpenBatches bool
	// Concurrency is how many batches the sink works on at a time; default 1. With more, the sink
	// must keep the rules of sinks.Overlapper.
	Concurrency int
	// Speculation starts a second attempt beside a slow one. The sink must keep the rules of
	// sinks.Overlapper and of sinks.Kind.Speculates.
	Speculation Speculation
	// MaxRate caps the records per second that the sink gets from all lanes; 0 is no cap. See
	// rate.go and Config.Share.
	MaxRate float64

	// Gather delivers many batches as one. It turns OpenBatches and Concurrency off.
	Gather Gather
	// CatchesUp delivers the batches that wait for the sink as one run. The log must be a RunLog. It
	// has no effect together with Gather, Concurrency, Speculation, MaxRate or AtMostOnce.
	CatchesUp bool
	// Empty is nil if every batch must be delivered, even one that has nothing for the sink.
	// Otherwise the log must be a RunLog.
	Empty EmptyBatches
	// Sink is called from one goroutine, except with Concurrency or Speculation. Required.
	Sink Sink
	// Open claims the destination; next is the batch that the sink needs next. It is called before
	// the first delivery, and again after each Close. Optional.
	Open func(ctx context.Context, next record.BatchID) error
	// Close releases what Open took. Optional.
	Close func() error
}

// Route names the topics that a sink gets from batch From on.
type Route struct {
	From uint64
	// Topics is empty for all topics.
	Topics []string
}

// withDefaults fills in the defaults and returns all errors of the configuration.
func (c Config) withDefaults() (Config, error) {
	if c.Clock == nil {
		c.Clock = time.Now
	}
	if c.Rand == nil {
		c.Rand = rand.Float64
	}
	if c.Share == nil {
		c.Share = func([]string) float64 { return 1 }
	}
	c.Logger = cmp.Or(c.Logger, slog.Default())
	c.History = cmp.Or(c.History, DefaultHistory)
	c.Sinks = append([]SinkConfig(nil), c.Sinks...)
	var errs []error
	if c.Interval <= 0 {
		errs = append(errs, fmt.Errorf("invalid interval %v: must be greater than 0", c.Interval))
	}
	if c.MaxBytes < 0 || c.MaxRecords < 0 || c.History < 0 {
		errs = append(errs, errors.New("max bytes, max records and history must not be negative"))
	}
	names := make(map[string]bool, len(c.Sinks))
	for i := range c.Sinks {
		s := &c.Sinks[i]
		s.setDefaults()
		for _, err := range s.validate() {
			errs = append(errs, fmt.Errorf("sink %q: %w", s.Name, err))
		}
		if names[s.Name] {
			errs = append(errs, fmt.Errorf("sink %q: configured twice", s.Name))
		}
		names[s.Name] = true
	}
	return c, errors.Join(errs...)
}

func (s *SinkConfig) setDefaults() {
	s.Refused = cmp.Or(s.Refused, Block)
	s.Timeout = cmp.Or(s.Timeout, DefaultTimeout)
	s.BlockedRetry = cmp.Or(s.BlockedRetry, DefaultBlockedRetry)
	s.Backoff = s.Backoff.withDefaults()
	s.Concurrency = cmp.Or(s.Concurrency, 1)
	if s.Open == nil {
		s.Open = func(context.Context, record.BatchID) error { return nil }
	}
	if s.Close == nil {
		s.Close = func() error { return nil }
	}
}

func (s *SinkConfig) validate() []error {
	var errs []error
	if s.Name == "" {
		errs = append(errs, errors.New("the name is missing"))
	}
	if s.Sink == nil {
		errs = append(errs, errors.New("the sink implementation is missing"))
	}
	switch s.Guarantee {
	case AtMostOnce, AtLeastOnce, ExactlyOnce:
	default:
		errs = append(errs, fmt.Errorf("invalid delivery guarantee %q: expected %q, %q or %q",
			s.Guarantee, AtMostOnce, AtLeastOnce, ExactlyOnce))
	}
	if !s.Refused.valid() {
		errs = append(errs, fmt.Errorf(`invalid refused policy %q: expected %q, %q, %q or "sink:NAME"`, s.Refused, Block, Park, Drop))
	}
	if !slices.IsSortedFunc(s.Routes, func(a, b Route) int { return cmp.Compare(a.From, b.From) }) {
		errs = append(errs, errors.New("routes must be sorted by ascending batch number"))
	}
	if s.Timeout < 0 || s.BlockedRetry < 0 {
		errs = append(errs, errors.New("timeout and blocked retry must be greater than 0"))
	}
	if s.Concurrency < 0 || !(s.MaxRate >= 0) {
		errs = append(errs, errors.New("concurrency and max rate must not be negative"))
	}
	if s.Gather.Time < 0 || (s.Gather.Time > 0 && s.Gather.Bytes <= 0) {
		errs = append(errs, errors.New("gather: time and bytes must be greater than 0"))
	}
	return slices.Concat(errs, s.Backoff.validate(), s.Speculation.validate(s.Guarantee))
}

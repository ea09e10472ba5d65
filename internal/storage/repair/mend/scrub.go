package mend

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
	"golang.org/x/time/rate"

	"forebay/internal/base/retry"
	"forebay/internal/storage/logfile"
	"forebay/internal/storage/repair"
)

// ScrubConfig says what is scrubbed. Fields without a default are required.
type ScrubConfig struct {
	// Node is this node. Peers returns the other nodes, and is called for each comparison. Without
	// peers nothing is compared.
	Node  string
	Peers func() []string
	Hub   Hub
	// Lanes lists this node's lanes. Copies is called whenever the scrub needs one of them.
	Lanes  []uint32
	Copies Copies
	// BytesPerSecond is the rate of all lanes together (wal.scrubRate). 0 turns the scrub off.
	BytesPerSecond int64
	// Every is the least time between the beginnings of two rounds. Default one hour. The next
	// round begins soon if a round found damage or a closed lane.
	Every time.Duration
	// Found is called with each finding in this node's copy: a *RotError or a *DifferentError. It
	// may close, mend and reopen the lane. The scrub goes on when it returns.
	Found func(lane uint32, err error)
	// Whole, if not nil, is called for each lane that a round has read and found whole.
	Whole func(lane uint32)
	// Logger gets one line per round, and one per finding. Default slog.Default().
	Logger *slog.Logger
	// Registerer, if not nil, exports the metrics until Scrub returns.
	Registerer prometheus.Registerer
}

// Scrub reads all finished segments of all lanes, round after round, until ctx ends. Without a
// rate it returns at once. Each round begins at a random place, so a node that restarts often
// still covers everything. The only error is a metric that could not be registered.
func Scrub(ctx context.Context, cfg ScrubConfig) error {
	if cfg.BytesPerSecond <= 0 {
		return nil
	}
	cfg.Every = cmp.Or(max(cfg.Every, 0), time.Hour)
	cfg.Logger = cmp.Or(cfg.Logger, slog.Default())
	s := &scrubber{cfg: cfg, limit: newLimit(cfg.BytesPerSecond)}
	var err error
	if s.metrics, err = newMetrics(cfg.Registerer); err != nil {
		return err
	}
	defer s.metrics.unregister()
	soon := retry.Schedule{Initial: againAfter, Max: cfg.Every}
	failed := 0 // rounds in a row
	for ctx.Err() == nil {
		began := time.Now()
		whole := s.round(ctx)
		if ctx.Err() != nil {
			break
		}
		wait := cfg.Every - time.Since(began)
		if whole {
			failed = 0
		} else {
			// Back off, so that lasting damage is not reported every second.
			failed++
			wait = min(wait, soon.Delay(failed))
		}
		_ = retry.Sleep(ctx, wait) // the loop checks ctx
	}
	return nil
}

const (
	// againAfter is the first wait after a round that found damage or a closed lane.
	againAfter = time.Second
	// segmentsPerCall is how many segments one call to a node compares.
	segmentsPerCall = 16
)

type scrubber struct {
	cfg     ScrubConfig
	limit   *rate.Limiter
	metrics *scrubMetrics
}

// tally counts the work of a round.
type tally struct {
	segments, found int
	away            int // closed lanes, and segments that the system refused to read
	bytes           int64
	compared        uint64
}

// round reads everything once. It returns true if it could, and found nothing wrong.
func (s *scrubber) round(ctx context.Context) bool {
	began := time.Now()
	var t tally
	for i, from := 0, rand.IntN(max(len(s.cfg.Lanes), 1)); i < len(s.cfg.Lanes); i++ {
		lane, before := s.cfg.Lanes[(from+i)%len(s.cfg.Lanes)], t.found+t.away
		s.lane(ctx, lane, &t)
		if s.cfg.Whole != nil && ctx.Err() == nil && t.found+t.away == before {
			s.cfg.Whole(lane)
		}
	}
	if ctx.Err() == nil && t.away == 0 {
		s.metrics.round()
		s.cfg.Logger.Info("scrub read and compared all finished segments", "segments", t.segments, "bytes", t.bytes,
			"entries_compared", t.compared, "found", t.found, "took", time.Since(began).Round(time.Millisecond))
	}
	return t.found+t.away == 0
}

// lane scrubs the committed, finished segments of a lane, segmentsPerCall at a time.
func (s *scrubber) lane(ctx context.Context, lane uint32, t *tally) {
	firsts, open := s.finished(lane)
	if !open {
		t.away++
	}
	if len(firsts) == 0 {
		return
	}
	from := rand.IntN(len(firsts))
	for some := range slices.Chunk(slices.Concat(firsts[from:], firsts[:from]), segmentsPerCall) {
		r := s.reader(lane)
		if r == nil || ctx.Err() != nil {
			t.away++
			return
		}
		var read []repair.Scrubbed
		rot := &RotError{Node: s.cfg.Node, Lane: lane}
		for _, first := range some {
			got, err := s.segment(ctx, r, lane, first)
			var damage *logfile.CorruptError
			switch {
			case errors.As(err, &damage):
				rot.Damage = append(rot.Damage, damage)
			case err != nil:
				t.away++
				s.cfg.Logger.Warn("failed to scrub a segment; it will be retried", "lane", lane,
					"first", first, "error", err)
			case got.Bytes > 0:
				read = append(read, got)
				t.segments, t.bytes = t.segments+1, t.bytes+got.Bytes
				s.metrics.bytes.Add(float64(got.Bytes))
			}
		}
		if len(rot.Damage) > 0 && ctx.Err() == nil {
			t.found += len(rot.Damage)
			s.found(lane, "damage", rot)
			continue // the lane may have been repaired meanwhile; the next round compares
		}
		s.compare(ctx, lane, r, read, t)
	}
}

// errNotOpen says that a lane was closed or became unreadable while it was scrubbed.
var errNotOpen = errors.New("the lane has been closed or cannot be inspected")

// segment scrubs one segment. It returns zeros if the segment is gone or ctx has ended. After an
// error it reads once more, because the log may have been trimmed or repaired meanwhile.
func (s *scrubber) segment(ctx context.Context, r *repair.Reader, lane uint32, first uint64) (got repair.Scrubbed, err error) {
	for range 2 {
		got, err = r.Scrub(first, func(n int) error { return s.limit.WaitN(ctx, n) })
		if err == nil || errors.Is(err, repair.ErrChanged) || ctx.Err() != nil {
			return got, nil
		}
		if r = s.reader(lane); r == nil {
			return repair.Scrubbed{}, errNotOpen
		}
	}
	return got, err
}

// reader inspects a lane's log. It returns nil while the lane is not open.
func (s *scrubber) reader(lane uint32) *repair.Reader {
	c, ok := s.cfg.Copies(lane)
	if !ok || !c.Open {
		return nil
	}
	r, err := repair.Inspect(c.Dir)
	if err != nil {
		return nil // it is being closed, or repaired
	}
	return r
}

// RotError is the damage that a scrub found in a lane's log.
type RotError struct {
	Node   string
	Lane   uint32
	Damage []*logfile.CorruptError
}

// Error names node and lane, and the first damage with its entry.
func (e *RotError) Error() string {
	more := ""
	if n := len(e.Damage) - 1; n > 0 {
		more = fmt.Sprintf(" (and %d more)", n)
	}
	return e.inLane(e.Damage[0].Error()) + more
}

// Summary describes the first damage without its advice.
func (e *RotError) Summary() string { return e.inLane(e.Damage[0].Summary()) }

func (e *RotError) inLane(text string) string {
	return fmt.Sprintf("lane %d of node %s: %s", e.Lane, e.Node, text)
}

// Unwrap returns the damage.
func (e *RotError) Unwrap() []error {
	errs := make([]error, len(e.Damage))
	for i, d := range e.Damage {
		errs[i] = d
	}
	return errs
}

// finished lists the segments of a lane that are finished and committed.
func (s *scrubber) finished(lane uint32) (firsts []uint64, open bool) {
	c, _ := s.cfg.Copies(lane)
	r := s.reader(lane)
	if r == nil {
		return nil, false
	}
	segments := r.Segments()
	for i, info := range segments {
		if i < len(segments)-1 && info.Last <= c.Committed {
			firsts = append(firsts, info.First)
		}
	}
	return firsts, true
}

// found reports a finding to the operator and to the node.
func (s *scrubber) found(lane uint32, kind string, err error) {
	s.metrics.found.WithLabelValues(kind).Inc()
	s.cfg.Logger.Error("this node's copy of a lane is damaged", "lane", lane, "error", err)
	s.cfg.Found(lane, err)
}

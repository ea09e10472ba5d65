package receiver

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"forebay/internal/record"
)

// sealer turns runs into blocks and appends them to the log in order, for one session.
type sealer struct {
	s      *session
	codec  *record.Sealer
	epochs map[key]int32 // the newest epoch that the log knows, by partition
	unused map[key]bool  // the log has an epoch without records, which the next run replaces

	blockLog BlockLog
	epochLog EpochLog
}

func newSealer(s *session) *sealer {
	epochs, unused := s.epochs()
	return &sealer{
		s: s, codec: record.NewSealer(s.r.cfg.Compression), epochs: epochs, unused: unused,
		blockLog: s.r.blockLog, epochLog: s.r.epochLog,
	}
}

// idleInterval is the age at which a block is sealed while the log is idle. It is long enough to
// put one Kafka response into one block, and short enough not to keep an idle log waiting.
const idleInterval = time.Millisecond

// run seals until the session ends.
func (sl *sealer) run(ctx context.Context) {
	cfg := &sl.s.r.cfg
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		interval := cfg.BlockInterval
		if sl.s.r.inFlight.none() {
			interval = min(interval, idleInterval)
		}
		switch wait := sl.s.runs.due(cfg.BlockBytes, interval); {
		case wait == 0:
			if err := sl.seal(ctx); err != nil {
				sl.s.cancel(err)
				return
			}
			continue
		case wait > 0:
			timer.Reset(wait)
		default:
			timer.Reset(time.Hour)
		}
		select {
		case <-sl.s.runs.wake:
		case <-timer.C:
		case <-ctx.Done():
			return
		}
	}
}

// seal turns all unsealed runs into one block and appends it. It makes several blocks if one would
// exceed the format's limits. It blocks as long as Append does.
func (sl *sealer) seal(ctx context.Context) error {
	claims := sl.s.runs.takeDirty()
	runs := make([]*record.Buffer, 0, len(claims))
	var epochs []record.Epoch
	size := 0
	for _, c := range claims {
		run, epoch := c.takeRun()
		size += run.Size()
		runs = append(runs, run)
		if epoch = max(epoch, sl.epochs[c.key]); epoch > sl.epochs[c.key] || (epoch >= 0 && sl.unused[c.key]) {
			epochs = append(epochs, record.Epoch{
				Topic: c.Topic, TopicID: c.id, Partition: c.Partition, Epoch: epoch,
				From: run.Span().Base,
			})
		}
	}
	sl.s.runs.taken(size)
	if err := sl.recordEpochs(ctx, epochs); err != nil {
		return err
	}
	for len(runs) > 0 {
		n := runsPerBlock(runs, record.MaxBody, maxSummary)
		if err := sl.append(ctx, runs[:n]); err != nil {
			return err
		}
		runs = runs[n:]
	}
	return nil
}

// recordEpochs records new leader epochs before their first records are appended. That happens
// once per new leader of a partition. It first waits for the blocks in flight, because an epoch
// must start at the log's next offset.
func (sl *sealer) recordEpochs(ctx context.Context, epochs []record.Epoch) error {
	if len(epochs) == 0 {
		return nil
	}
	if err := sl.s.r.inFlight.wait(ctx); err != nil {
		return err
	}
	if err := sl.epochLog.SetEpochs(ctx, epochs); err != nil && !errors.Is(err, record.ErrTooNew) {
		return fmt.Errorf("recording leader epochs: %w", err)
	}
	for _, e := range epochs {
		// After ErrTooNew, the next session tries again.
		sl.epochs[key{Topic: e.Topic, Partition: e.Partition}] = e.Epoch
		delete(sl.unused, key{Topic: e.Topic, Partition: e.Partition})
	}
	return nil
}

const (
	// maxSummary bounds a block's summary, in bytes. Every part of a block repeats the summary and
	// needs room for data too. See record.Split.
	maxSummary = record.MaxEntry / 2
	// spanBytes bounds one run's size in a summary, without its topic's name. It covers eight
	// numbers, the topic's id, the length of the name and the fingerprint.
	spanBytes = 8*binary.MaxVarintLen64 + len(record.TopicID{}) + binary.MaxVarintLen16 + record.HashBytes
)

// runsPerBlock returns how many of the first runs fit one block. That is at least one, because
// Run.Append keeps a single run within the limits.
func runsPerBlock(runs []*record.Buffer, body, summary int) int {
	records := false
	for i, run := range runs {
		if run.Empty() {
			continue
		}
		body -= run.Size()
		summary -= spanBytes + len(run.Span().Topic)
		if records && (body < 0 || summary < 0) {
			return i
		}
		records = true
	}
	return len(runs)
}

// encode makes a block in the newest version that all nodes read.
func (sl *sealer) encode(runs []*record.Buffer) []byte {
	if log := sl.s.r.fingerprints; log != nil && log.TakesFingerprints() == nil {
		return sl.codec.SealWithFingerprints(runs)
	}
	return sl.codec.Seal(runs, nil)
}

// append makes one block of runs and appends it.
func (sl *sealer) append(ctx context.Context, runs []*record.Buffer) error {
	f := &appendedBlock{s: sl.s, spans: make([]record.Span, 0, len(runs))}
	for _, run := range runs {
		f.spans = append(f.spans, run.Span())
	}
	block := sl.encode(runs)
	sl.s.spares.put(runs)
	r := sl.s.r
	r.inFlight.begin()
	began := time.Now()
	sl.s.appending.Store(&began)
	err := sl.blockLog.Append(ctx, block, f.done)
	sl.s.appending.Store(nil)
	if err != nil {
		r.inFlight.end() // done will not be called
		if ctx.Err() != nil {
			return ctx.Err()
		}
		return fmt.Errorf("appending a block: %w", err)
	}
	return nil
}

// appendedBlock is a block in flight.
type appendedBlock struct {
	s     *session
	spans []record.Span
}

// done takes the log's result for the block. The log calls it once, in the order of the appends.
// It only marks offsets. The commit to Kafka happens in the background.
func (f *appendedBlock) done(err error) {
	r := f.s.r
	defer func() {
		if r.inFlight.end() {
			notify(f.s.runs.wake)
		}
	}()
	switch {
	case err == nil:
		r.metrics.blocks.Inc()
		f.s.progressed.Store(true)
		for _, span := range f.spans {
			f.s.commits.mark(keyOf(span), span.Last+1)
		}
	case errors.Is(err, record.ErrRefused):
		// An earlier block did not get into the log. Nothing is marked. The session ends, and the
		// next one resumes all partitions from the log's positions.
		r.metrics.refused.Inc()
		f.s.cancel(fmt.Errorf("the log rejected a block: %w", err))
	default:
		f.s.cancel(fmt.Errorf("appending a block: %w", err))
	}
}

package batcher

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"forebay/internal/record"
)

// Gather makes a sink get consecutive batches as one, a run. The zero value turns that off. The
// log must be a RunLog.
type Gather struct {
	// Time is how long the first batch of a run waits after its cut.
	Time time.Duration
	// Bytes bounds a run of more than one batch, counted like Config.MaxBytes.
	Bytes int64
	// Reached returns the highest cursor from which the sink was set back, or 0. No new run begins
	// at or below it, because the destination may still have some of those batches. Optional.
	Reached func() uint64
	// Start returns the first batch that a rewound sink had got, or 0. No destination has an earlier
	// one, so runs of those may begin in spite of Reached. Optional.
	Start func() uint64
}

// RunLog is an optional part of a Log. The done entry of a run names its last batch. Until then,
// the log takes refusals for each of its batches.
type RunLog interface {
	// RunOf returns the bounds of the run that holds a batch. Both are seq if there is none.
	RunOf(sink string, seq uint64) (first, last uint64)
	// CanFixRuns returns an error while some node cannot read runs.
	CanFixRuns() error
	// FixRun makes a run that begins at the sink's cursor, and returns when that is durable. After
	// an error other than record.ErrLeadLost, nothing has changed.
	FixRun(sink string, first, last uint64) error
	// MaxRunBytes is the largest run that the log has room for, or 0 for any.
	MaxRunBytes() int64
	// RangesOf returns the offsets of a batch, also if info lacks them.
	RangesOf(ctx context.Context, info record.BatchInfo) ([]record.Range, error)
}

// gatherer decides what one sink gets next. Only the worker's goroutine uses the fields after log.
type gatherer struct {
	w   *worker
	log RunLog // nil if the log has no runs

	// untouched says that nobody can have given the sink the batch at its cursor: the sink has
	// just written the one before. Only then may a run begin. See DESIGN.md.
	untouched bool
	// plan is the run that begins with batch first, so far. It is due at the latest at due.
	plan  record.RunPlan
	first uint64
	due   time.Time
	// planned is the cursor whose plan was last concluded, as a run or as a single batch.
	planned uint64
	// warned says that the wait for an upgrade was logged.
	warned bool
}

func (g *gatherer) on() bool { return g.log != nil && g.w.cfg.Gather.Time > 0 && !g.w.backfills() }

// maxBytes bounds a new run.
func (g *gatherer) maxBytes() int64 {
	if room := g.log.MaxRunBytes(); room > 0 {
		return min(room, g.w.cfg.Gather.Bytes)
	}
	return g.w.cfg.Gather.Bytes
}

// runOf answers also if gathering is off, because a run outlasts its settings.
func (g *gatherer) runOf(seq uint64) (first, last uint64) {
	if g.log == nil {
		return seq, seq
	}
	return g.log.RunOf(g.w.cfg.Name, seq)
}

// concerns tells whether a batch is in a run, or may get into one.
func (g *gatherer) concerns(seq uint64) bool {
	first, last := g.runOf(seq)
	return first < last || g.on()
}

// noticeTooOld is shown while a sink cannot gather.
const noticeTooOld = "gather requires version 0.4 or later on every node; until all nodes are upgraded, batches are delivered individually"

func (g *gatherer) tooOld() bool { return g.on() && g.log.CanFixRuns() != nil }

// mayBegin reports whether the sink gathers, and a new run may begin at the cursor.
func (g *gatherer) mayBegin(cursor uint64) bool {
	if !g.on() || !g.untouched || g.planned == cursor {
		return false
	}
	if g.first == cursor {
		return true
	}
	if !g.warned && g.tooOld() {
		g.w.logger.Warn(noticeTooOld)
		g.warned = true
	}
	return g.canBeginAt(cursor)
}

// canBeginAt reports whether a new run at the cursor is safe, whatever the reason for it is.
func (g *gatherer) canBeginAt(cursor uint64) bool {
	first, last := g.runOf(cursor)
	return g.untouched && first == last && g.log.CanFixRuns() == nil && g.limit(cursor) > cursor
}

// limit returns the first batch that a new run from the cursor cannot have.
func (g *gatherer) limit(cursor uint64) uint64 {
	switch cfg := &g.w.cfg.Gather; {
	case cfg.Reached == nil || cursor > cfg.Reached():
		return math.MaxUint64
	case cfg.Start == nil:
		return 0
	default:
		return cfg.Start()
	}
}

// reset drops the plan. The next delivery is a fixed run, or a single batch.
func (g *gatherer) reset() {
	g.untouched = false
	g.dropPlan(0)
}

// dropPlan forgets the plan, and prevents another one at a cursor.
func (g *gatherer) dropPlan(cursor uint64) {
	g.planned = cursor
	g.first, g.plan = 0, record.RunPlan{}
}

// step fixes the run at the cursor if it is due. Otherwise it waits for the next change.
func (g *gatherer) step(ctx context.Context, cursor uint64, changed <-chan struct{}) error {
	w := g.w
	held, heldChanged := w.b.log.Held()
	// A hold makes the cutter cut at once. That batch still belongs in this run.
	ended := held != "" && w.log.Open().Records == 0
	if err := g.extend(ctx, cursor); err != nil {
		return err
	}
	if time.Until(g.due) <= 0 || g.plan.Full || ended {
		return g.fix()
	}
	if err := w.watchIfDue(ctx); err != nil {
		w.watchAt = time.Time{} // only a check that succeeds ends the failure
		return err
	}
	w.clearFailure()
	w.showGathering(w.now().Add(time.Until(g.due)))
	select {
	case <-changed:
	case <-heldChanged:
	case <-time.After(time.Until(g.due)):
	case <-w.watchTimer():
	case <-w.stop:
	case <-ctx.Done():
	}
	return nil
}

// extend adds the batches that were cut since the last call.
func (g *gatherer) extend(ctx context.Context, cursor uint64) error {
	w := g.w
	if g.first != cursor {
		info, ok := w.reader.Batch(cursor)
		if !ok {
			return fmt.Errorf("batch %s: %w", record.ShortBatch(w.b.id(cursor)), record.ErrReleased)
		}
		g.first, g.plan = cursor, record.RunPlan{MaxBytes: g.maxBytes()}
		g.due = time.Now().Add(w.cfg.Gather.Time - w.sinceCut(info))
	}
	return g.addBatches(ctx, &g.plan, cursor, g.limit(cursor))
}

// addBatches extends a plan that begins at the cursor with the cut batches below limit.
func (g *gatherer) addBatches(ctx context.Context, plan *record.RunPlan, cursor, limit uint64) error {
	w := g.w
	for seq := max(cursor, plan.Last+1); !plan.Full && seq <= w.log.LastSeq(); seq++ {
		info, ok := w.reader.Batch(seq)
		if first, last := g.runOf(seq); !ok || first < last {
			plan.Full = true
			break
		}
		part, err := g.partOf(ctx, info)
		if errors.Is(err, errLeftQueue) {
			return err
		}
		if err != nil { // its own delivery reports that, after the batches before it
			plan.Full = true
			break
		}
		plan.Add(part)
		plan.Full = plan.Full || seq+1 == limit
	}
	return context.Cause(ctx)
}

// partOf describes a batch for a plan. A gathered run keeps its batches in the log, so all of them
// count toward its size. A run that catches up counts only those that have something for the sink.
func (g *gatherer) partOf(ctx context.Context, info record.BatchInfo) (part record.RunPart, err error) {
	part = record.RunPart{Seq: info.ID.Seq, Want: g.w.rules.Routes.At(info.ID.Seq)}
	if part.Ranges, err = g.log.RangesOf(ctx, info); err != nil {
		return part, err
	}
	if g.on() || g.w.concerns(info, part.Ranges) {
		part.Bytes, part.Records = info.Bytes, info.Records
	}
	if len(info.Letters) > 0 {
		err = g.addLetters(ctx, &part)
	}
	return part, err
}

func (g *gatherer) addLetters(ctx context.Context, part *record.RunPart) error {
	w := g.w
	memory, err := w.awaitMemory(ctx, w.memoryFor(ctx, part.Seq))
	if err != nil {
		return err
	}
	defer memory.Release()
	return w.reader.ReadLetters(ctx, part.Seq, w.cfg.Name, func(rec *record.Record) error {
		part.AddLetter(rec)
		return nil
	})
}

// fix records the plan. A single batch needs no entry.
func (g *gatherer) fix() error {
	defer g.dropPlan(g.first)
	if g.plan.Last <= g.first {
		return nil
	}
	err := g.log.FixRun(g.w.cfg.Name, g.first, g.plan.Last)
	if errors.Is(err, record.ErrRefused) || errors.Is(err, record.ErrTooNew) {
		return nil // no fault of the sink, and a single batch is always right
	}
	return err
}

// overdue tells whether the run after the one at the cursor is due already.
func (g *gatherer) overdue(cursor uint64) bool {
	_, last := g.runOf(cursor)
	maxBytes := g.maxBytes()
	for seq, bytes := last+1, int64(0); ; seq++ {
		info, ok := g.w.reader.Batch(seq)
		if !ok {
			return false
		}
		bytes += info.Bytes
		if bytes >= maxBytes || g.w.sinceCut(info) >= g.w.cfg.Gather.Time {
			return true
		}
	}
}

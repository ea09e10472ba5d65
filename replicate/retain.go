package replicate

import (
	"errors"
	"time"

	"forebay/internal/record"
	"forebay/replicate/keep"
	"forebay/replicate/state"
)

// releaseInterval is the longest time between two checks for batches past their retention.
const releaseInterval = time.Minute

// othersInterval is the time between two releases for the sake of other nodes' disks. Those nodes
// need it to delete the last release and to report their free space. A shorter time would release
// too much.
const othersInterval = 2 * time.Second

// releaseRetry is the wait after a failed release.
const releaseRetry = 5 * time.Second

// retain writes checkpoints, releases batches, and holds or opens intake, until the term ends.
func (t *Term) retain() {
	tick := time.NewTicker(spaceInterval)
	defer tick.Stop()
	var lastByTime, lastForOthers, notBefore time.Time
	for {
		t.checkpointIfDue()
		moved := false
		if !time.Now().Before(notBefore) {
			byTime := time.Since(lastByTime) >= min(releaseInterval, max(t.lane.limits.Load().Retention/10, spaceInterval))
			due := uint64(0)
			if time.Since(lastForOthers) >= othersInterval {
				due, lastForOthers = t.dueByOthers(), time.Now()
			}
			var err error
			moved, err = t.release(due, byTime)
			if err == nil && byTime {
				err = t.correctLogTime(t.ctx) // Cut does this too, but an idle lane makes no cuts
			}
			switch {
			case t.ctx.Err() != nil:
				return
			case err != nil:
				notBefore = time.Now().Add(releaseRetry)
				t.lane.cfg.Logger.Error("failed to release batches from the log; retrying", "error", err, "retry_in", releaseRetry)
			case byTime:
				lastByTime = time.Now()
			}
		}
		t.lane.space.measure()
		if moved {
			continue
		}
		select {
		case <-tick.C:
		case <-t.lane.space.wake:
		case <-t.ctx.Done():
			return
		}
	}
}

// dueByOthers returns the newest batch that must go because another node is low on disk space. It
// assumes that the log there can shrink right to the next batch, because that node takes its own
// snapshots.
func (t *Term) dueByOthers() uint64 {
	view := t.lane.batchView()
	before := func(seq uint64) int64 { return t.lane.store.BytesBefore(t.lane.needed(seq)) }
	view.Freed = func(seq uint64) int64 { return before(seq) - before(view.First-1) }
	return keep.DueByOthers(view, t.lane.LogBytes(), t.lane.space.others())
}

// release releases the batches up to due, and any others that are due by room or, with byTime, by
// age. It reports whether the oldest batch changed.
func (t *Term) release(due uint64, byTime bool) (moved bool, err error) {
	view := t.lane.batchView()
	room := keep.DueByRoom(view, t.lane.space.limits(), t.lane.space.usage())
	due = max(due, room)
	if byTime && !t.clockSkewed() {
		due = max(due, keep.DueByTime(view, t.lane.limits.Load().Retention, t.now()))
	}
	if err := t.copyParked(due); err != nil {
		t.lane.space.setStuck(room > 0)
		return false, err
	}
	if due == 0 {
		t.lane.space.setStuck(false)
		return false, nil
	}
	last := t.lane.cutAt(due)
	err = t.propose(t.ctx, state.Release{Term: t.number, Seq: due, At: t.now()})
	moved = t.FirstSeq() != view.First
	t.lane.space.setStuck(room > 0 && !moved)
	if errors.Is(err, record.ErrRefused) && !moved {
		// A sink was added or a record was parked meanwhile. The next round takes that into
		// account.
		return false, nil
	}
	if err == nil {
		t.noteQuietTime(last)
	}
	return moved, err
}

// batchView describes the kept batches for package keep.
func (l *Lane) batchView() keep.View {
	l.machine.mu.RLock()
	defer l.machine.mu.RUnlock()
	st := l.machine.st
	v := keep.View{
		First: st.FirstSeq(), Last: st.LastSeq(), LastCutAt: st.Open().LastCutAt,
		CutAt: l.cutAt, After: l.keptAfter, Count: l.keptUpTo, Freed: l.freed,
	}
	for i, s := range st.Sinks() {
		if has := min(s.Needs()-1, v.Last); i == 0 || has < v.Delivered {
			v.Delivered = has
		}
	}
	return v
}

func (l *Lane) cutAt(seq uint64) int64 {
	for _, b := range l.BatchesBefore(seq+1, 1) {
		return b.CutAt
	}
	return 0
}

func (l *Lane) keptAfter(seq uint64) uint64 {
	return query(l.views, func(st *state.State) uint64 { return st.After(seq) })
}

func (l *Lane) keptUpTo(seq uint64) uint64 {
	return query(l.views, func(st *state.State) uint64 { return st.Kept(seq) })
}

// freed returns how many bytes the disk gets back when the batches up to seq are released. The log
// keeps the entries from the newest snapshot below the next batch on. Copies of parked records may
// keep more, until recopyBelow selects them.
func (l *Lane) freed(seq uint64) int64 {
	from := l.needed(seq)
	if seq < l.FirstSeq() {
		from = l.Floor()
	}
	return l.store.BytesFreed(l.snapshots.indexBelow(from))
}

// needed returns the first entry that the batches after seq, the open batch or their letters need.
// It ignores parked records.
func (l *Lane) needed(seq uint64) uint64 {
	return query(l.views, func(st *state.State) uint64 {
		needed := st.NeededAfter(seq)
		if st.After(seq) <= st.LastSeq() || st.Open().Records == 0 {
			return needed
		}
		// The state does not give the open batch's first entry. The end of the last batch is a
		// safe bound, and so is the last cut if no batch is kept.
		last := l.machine.lastCut
		for _, b := range st.BatchesBefore(seq+1, 1) {
			last = b.LastIndex
		}
		return min(needed, last+1)
	})
}

// keptBatches counts the batches that the state keeps.
func (l *Lane) keptBatches() uint64 {
	return query(l.views, func(st *state.State) uint64 { return st.Kept(st.LastSeq()) })
}

// quietTime is the shortest pause between two batches that noteQuietTime records.
const quietTime = time.Minute

// noteQuietTime records the cut of the newest released batch, if no batch followed it soon. The
// oldest kept batch would otherwise understate how far back a quiet lane reaches.
func (t *Term) noteQuietTime(released int64) {
	next := t.now()
	for _, b := range t.Batches(0, 1) {
		next = b.CutAt
	}
	if next-released >= quietTime.Milliseconds() {
		_ = t.propose(t.ctx, state.ReleasedAt(t.FirstSeq(), released)) // or Reach says less
	}
}

// Reach is the time in Unix milliseconds from which the log has every batch, by its cut. whole
// says that there has never been an earlier batch.
func (v views) Reach() (since int64, whole bool) { return query2(v, (*state.State).Reach) }

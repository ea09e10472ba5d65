package batcher

import (
	"math"
	"time"
)

// Load says how fast a sink works in this lane, and how much waits for it. It is the input of
// back-pressure. Like the intake, it counts all records of a batch, including those that the sink
// leaves out.
type Load struct {
	Sink string
	// AtWork is false for a sink that is retrying, blocked, failed, paused, detached or removed.
	// A sink that gathers counts only while its next run is due before the present one is done.
	AtWork bool
	// Speed is the records per second of the time in which the sink was busy, averaged over about
	// two intervals. It is 0 before the first delivery of this term.
	Speed float64
	// Delivered counts the batches that Speed was measured on.
	Delivered uint64
	// Delay is how long the open batch will wait for the sink at that speed.
	Delay time.Duration
	// Next counts the records of the cut batch at the cursor. It is 0 if there is none.
	Next int64
}

// scannedBatches bounds the waiting batches that are counted. The rest are assumed to be of
// similar size.
const scannedBatches = 64

// speedometer averages a sink's speed. Its owner's lock guards it.
type speedometer struct {
	records, seconds float64
	batches          uint64
	last             time.Time
}

// add notes a delivered batch. Older batches fade with the time that has passed, and not with each
// batch, because a sink with concurrency finishes several at once.
func (s *speedometer) add(now time.Time, interval time.Duration, records int64, busy time.Duration) {
	kept := math.Exp2(-float64(now.Sub(s.last)) / float64(interval))
	s.records = s.records*kept + float64(records)
	s.seconds = s.seconds*kept + max(busy, time.Microsecond).Seconds()
	s.batches++
	s.last = now
}

func (s *speedometer) speed() float64 {
	if s.batches == 0 {
		return 0
	}
	return s.records / s.seconds
}

// measure notes the speed of an attempt that has delivered its batch. The busy time includes the
// work before the cut, and leaves out the waits for more records.
func (w *worker) measure(a *attempt, given int64) {
	if a.info.Records == 0 {
		return // the batch has only letters, which the intake does not count
	}
	if w.backfills() {
		w.sizeChunks(a.info.Bytes, time.Since(a.created))
		return
	}
	now := time.Now()
	busy := (now.Sub(a.created) - a.waited) / time.Duration(w.cfg.Concurrency)
	if w.cfg.MaxRate > 0 {
		busy = max(busy, cost(given, w.window.rate()))
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.speed.add(now, w.b.limits.Load().Interval, a.info.Records, busy)
}

// Loads returns the load of each sink, in the order of the configuration.
func (b *Batcher) Loads() []Load {
	workers := b.sinks()
	all := make([]Load, len(workers))
	for i, w := range workers {
		all[i] = w.load()
	}
	return all
}

func (w *worker) load() Load {
	status := w.status()
	w.mu.Lock()
	meter := w.speed
	w.mu.Unlock()
	l := Load{
		Sink: w.cfg.Name, Speed: meter.speed(), Delivered: meter.batches,
		AtWork: status.Retries == 0 && (status.State == StateIdle || status.State == StateDelivering) && !w.backfills(),
	}
	if l.AtWork && w.gather.on() && !w.gather.tooOld() {
		l.AtWork = w.gather.overdue(status.Cursor.Seq)
	}
	if !l.AtWork {
		return l
	}
	var waiting float64
	l.Next, waiting = w.waitingRecords(status.Cursor.Seq)
	if _, last := w.gather.runOf(status.Cursor.Seq); last > status.Cursor.Seq && !w.cfg.CatchesUp {
		// A sink that just keeps up has one run under way, and one of the same size to come.
		_, later := w.waitingRecords(last + 1)
		run := max(0, waiting-later)
		l.Next, waiting = int64(run), later-run
	}
	if l.Speed == 0 {
		return l
	}
	// The sink has worked on the first batch since its cut, or since the previous delivery.
	begun := time.Since(meter.last)
	if sinceCut, known := w.b.cuts.since(status.Cursor.Seq, time.Now()); known {
		begun = min(begun, sinceCut)
	}
	work := waiting/l.Speed - min(begun.Seconds(), float64(l.Next)/l.Speed)
	// A sink that just keeps up needs one interval for each of its concurrent batches.
	usual := w.b.limits.Load().Interval.Seconds() * float64(w.cfg.Concurrency)
	l.Delay = time.Duration(min(max(0, work-usual), maxCost.Seconds()) * float64(time.Second))
	return l
}

// waitingRecords counts the records of the batch at the cursor, and all from there to the log's
// end.
func (w *worker) waitingRecords(cursor uint64) (next int64, all float64) {
	last, open := w.log.LastSeq(), w.log.Open()
	var found, batches float64
	if cursor <= last {
		batches = float64(last - cursor + 1)
	}
	for seq := cursor; seq <= last && found < scannedBatches; seq++ {
		info, ok := w.reader.Batch(seq)
		if !ok { // numbers were skipped
			batches = found
			break
		}
		if seq == cursor {
			next = info.Records
		}
		all += float64(info.Records)
		found++
	}
	if found > 0 {
		all *= batches / found
	}
	return next, all + float64(open.Records)
}

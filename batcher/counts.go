package batcher

import (
	"time"

	"forebay/internal/record"
)

// Counts says what became of the records of a sink's delivered batches. Refused records are in
// neither count.
type Counts struct {
	// Written counts the records that the mapping kept, and LeftOut those that it did not.
	Written, LeftOut int64
	// Since is when the sink began its work in this term, with its present settings.
	Since time.Time
}

// Counts returns the counts of each sink, by name.
func (b *Batcher) Counts() map[string]Counts {
	all := map[string]Counts{}
	for _, w := range b.sinks() {
		w.mu.Lock()
		all[w.cfg.Name] = w.counts
		w.mu.Unlock()
	}
	return all
}

// Findings says how the delivered records have met a sink's columns, since it was opened.
func (b *Batcher) Findings(sink string) (f record.Findings) {
	for _, w := range b.sinks() {
		if w.cfg.Name == sink {
			w.mu.Lock()
			f.Add(&w.findings)
			w.mu.Unlock()
		}
	}
	return f
}

// forgetFindings is called at each opening, which may bring another mapping or table.
func (w *worker) forgetFindings() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.findings = record.Findings{}
}

type attemptCounts struct {
	Counts
	tables []record.TableCount
}

// keepCounts gives the job the counts of an attempt that may have written the batch. If that
// attempt reports a failure, the next one may find the batch in place and never read it.
func (a *attempt) keepCounts() {
	if a.job == nil || !a.readWhole {
		return
	}
	taken := max(0, a.records-int64(len(a.leftOut)))
	filtered := min(a.filtered.LeftOut(), taken)
	a.job.counts.Store(&attemptCounts{Counts{Written: taken - filtered, LeftOut: filtered}, a.filtered.Tables()})
}

// count adds a delivered batch. One that an earlier term has written is not counted.
func (w *worker) count(a *attempt) {
	w.showUnstored()
	a.keepCounts()
	c := a.job.counts.Load()
	if c == nil {
		return
	}
	w.metrics.written.Add(float64(c.Written))
	w.metrics.leftOut.Add(float64(c.LeftOut))
	record.AddTables(a.term, w.cfg.Name, c.tables, a.info.CutAt)
	found := a.filtered.Findings()
	if found.Rest != "" {
		var misfits int64
		for _, use := range found.Columns {
			misfits += use.Misfits
		}
		w.metrics.add(w.metrics.all.restValues, float64(misfits))
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.findings.Add(&found)
	w.counts.Written += c.Written
	w.counts.LeftOut += c.LeftOut
}

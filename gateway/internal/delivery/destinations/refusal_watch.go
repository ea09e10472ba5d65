package destinations

import (
	"cmp"
	"slices"
	"sync"

	"forebay/internal/record"
)

const (
	// recentRecords is how many of a sink's latest records are judged, unless its latest delivery
	// has more. Counting records and not time treats a quiet topic like a busy one.
	recentRecords = 20
	// minRefused keeps a few bad records from raising a warning for a new sink.
	minRefused = 5
)

// refusalWatch judges whether a sink refuses most of its records in one lane. It is safe for
// concurrent use.
type refusalWatch struct {
	mu sync.Mutex
	// deliveries has the newest first. Each has a record, so recentRecords of them are enough.
	deliveries []record.Acceptance
	// raised is the evidence with which the present warning began, or zero. Only this is stored, so
	// a warning costs two log entries however long it lasts.
	raised record.Acceptance
}

// add counts a delivery, and tells whether it has begun or ended the warning.
func (w *refusalWatch) add(delivery record.Acceptance) (changed bool) {
	if delivery.Records() == 0 {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.deliveries = slices.Insert(w.deliveries[:min(len(w.deliveries), recentRecords-1)], 0, delivery)
	recent := recentOf(w.deliveries)
	warns, warned := isMostlyRefused(recent), w.raised.Refused > 0
	switch {
	case !warns:
		w.raised = record.Acceptance{}
	case !warned:
		w.raised = recent
	}
	return warns != warned
}

func (w *refusalWatch) recent() record.Acceptance {
	w.mu.Lock()
	defer w.mu.Unlock()
	return recentOf(w.deliveries)
}

func (w *refusalWatch) evidence() record.Acceptance {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.raised
}

func isMostlyRefused(a record.Acceptance) bool {
	return a.Refused >= minRefused && a.Refused > a.Accepted
}

// recentOf sums up the newest delivery, and as much of the older ones as makes recentRecords. The
// order within a delivery is unknown, so the oldest counts in proportion.
func recentOf(deliveries []record.Acceptance) (sum record.Acceptance) {
	for i, d := range deliveries {
		records, room := d.Records(), recentRecords-sum.Records()
		if room <= 0 {
			break
		}
		if i > 0 && records > room {
			d.Refused = (d.Refused*room + records/2) / records
			d.Accepted = room - d.Refused
		}
		sum.Accepted += d.Accepted
		sum.Refused += d.Refused
		sum.Reason = cmp.Or(sum.Reason, d.Reason)
	}
	return sum
}

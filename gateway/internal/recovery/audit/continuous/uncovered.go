package continuous

import (
	"cmp"
	"slices"
	"time"

	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/positions"
	"forebay/replicate"
)

// uncovered describes records that the audit has not verified, and that no check can reach any more.
type uncovered struct {
	// Until is later than the cuts of all those records.
	Until time.Time `json:"until"`
	// Cause applies to the newest of them.
	Cause cause `json:"cause"`
}

// cause says why records are not covered. The words are stored.
type cause string

const (
	otherSettings cause = "settings"
	backfilled    cause = "backfill"
	adopted       cause = "adoption"
	renamed       cause = "rename"
	startedLate   cause = "late"
	releasedEarly cause = "released"
)

// records names the records for people.
func (c cause) records() string {
	return cmp.Or(map[cause]string{
		otherSettings: "deliveries from before the sink's mapping or settings changed",
		backfilled:    "backfilled records",
		adopted:       "deliveries from before the adoption",
		renamed:       "deliveries from before the sink was renamed",
		startedLate:   "deliveries that the log released before the continuous audit of the sink began",
		releasedEarly: "deliveries that the log released before they were verified",
	}[c], "older deliveries")
}

func (s *sink) noteUncovered(why cause, until time.Time) {
	if s.Uncovered == nil || until.After(s.Uncovered.Until) {
		// The log may overtake the audit at every look, which must not cause a write each time.
		s.needsSave = s.needsSave || s.Uncovered == nil
		s.Uncovered = &uncovered{Until: until.UTC(), Cause: why}
	}
}

// followUncovered notes the records that the sink has received, but that the log cannot account for.
func (s *sink) followUncovered(h *history) {
	s.followBackfills(h)
	if s.Uncovered == nil {
		s.noteStart(h)
	}
	s.Late = false
	for k, next := range s.Next {
		state, _ := h.lanes[k].Sink(s.name)
		if next > 0 && max(next, state.Joined) < h.kept[k].First {
			s.noteUncovered(releasedEarly, h.reach())
		}
	}
}

// leaveSkippedToRecheck precedes a recheck, whose coverage will replace the count of the skipped records.
// The recheck cannot include the batches that were cut before the log's reach.
func (s *sink) leaveSkippedToRecheck(reach time.Time) {
	if s.SkippedFrom > 0 && s.SkippedFrom < reach.UnixMilli() {
		s.noteUncovered(releasedEarly, reach)
	}
	s.SkippedFrom = 0
}

// followBackfills decodes a backfill's progress only once, because it lists all partitions.
func (s *sink) followBackfills(h *history) {
	if s.backfills == nil {
		s.backfills = make([]string, len(h.lanes))
	}
	for k, lane := range h.lanes {
		state, _ := lane.Sink(s.name)
		if state.Joined == 0 || state.Backfill == s.backfills[k] {
			continue
		}
		s.backfills[k] = state.Backfill
		p, _ := backfill.Of(state) // one that cannot be read counts, because it has no cause
		if p.Cause != backfill.NewSink || hasDelivered(&p) {
			began := later(p.Began.Truncate(time.Millisecond), time.UnixMilli(p.CutAt))
			s.noteUncovered(backfilled, later(began, afterCutsBefore(lane, state.Joined)))
		}
	}
}

func hasDelivered(p *backfill.Progress) bool {
	for partition, at := range p.At {
		if at.Next > p.Start[partition].Next {
			return true
		}
	}
	return false
}

// noteStart looks for deliveries that precede the first one which the audit can compare.
func (s *sink) noteStart(h *history) {
	for k, lane := range h.lanes {
		state, _ := lane.Sink(s.name)
		reach, isWhole := lane.Reach()
		// A sink that has not received the oldest batch was added after the log released the others.
		mayHaveOlder := s.Late && !isWhole && h.starts[k][0] == lane.FirstSeq()
		switch {
		case mayHaveOlder && positions.Adoption(lane) >= lane.FirstSeq():
			s.noteUncovered(adopted, time.UnixMilli(reach))
		case destinations.WasRenamed(lane, s.name):
			s.noteUncovered(renamed, later(time.UnixMilli(reach), afterCutsBefore(lane, h.starts[k][0])))
		case mayHaveOlder && state.Delivered > 0:
			s.noteUncovered(startedLate, time.UnixMilli(reach))
		}
	}
}

// afterCutsBefore returns the time just after the last cut before a batch, or zero if the log has none.
func afterCutsBefore(lane *replicate.Lane, seq uint64) time.Time {
	for _, b := range lane.BatchesBefore(seq, 1) {
		return time.UnixMilli(b.CutAt + 1)
	}
	return time.Time{}
}

// reach is the time from which all lanes have all of their batches.
func (h *history) reach() (from time.Time) {
	for _, lane := range h.lanes {
		since, _ := lane.Reach()
		from = later(from, time.UnixMilli(since))
	}
	return from
}

// until returns the time just after the last cut in some spans, or zero if they are empty.
func (h *history) until(some spans) (end time.Time) {
	for k, span := range some {
		if !span.IsEmpty() {
			end = later(end, afterCutsBefore(h.lanes[k], span.End))
		}
	}
	return end
}

// olderRecords returns the time from which the audit covers all records, and names those that it
// omits. The time is zero if there are none.
func (s *sink) olderRecords() (since time.Time, omitted []string) {
	if since = s.earlierUntil; !since.IsZero() {
		omitted = append(omitted, otherSettings.records())
	}
	if u := s.Uncovered; u != nil {
		since, omitted = later(since, u.Until), append(omitted, u.Cause.records())
	}
	return since, slices.Compact(omitted)
}

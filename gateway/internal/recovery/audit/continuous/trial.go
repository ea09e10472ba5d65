package continuous

import (
	"fmt"
	"math"
	"slices"
	"time"

	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/recovery/audit"
)

// trial is the result of comparing the earlier deliveries with a sink's present settings. Those that
// match are checked like all others from then on. A mismatch is never a difference, because the
// change of the settings may explain it.
type trial struct {
	// Settings identifies the target and the mapping to which the result applies.
	Settings string `json:"settings"`
	// Matched has the newest of the earlier deliveries, as far back as they match. It may be nil.
	Matched spans `json:"matched,omitempty"`
	// Mismatch has the window that did not match. It may be nil.
	Mismatch spans `json:"mismatch,omitempty"`
}

func (s *sink) settingsDigest() string {
	return fmt.Sprintf("%s %08x", s.Target, destinations.MappingChecksum(s.settings))
}

// followTrial adds the deliveries that have matched to the comparable ones, and drops the results
// that no longer apply.
func (s *sink) followTrial(h *history) {
	t := s.Trial
	if t == nil || t.Settings != s.settingsDigest() {
		s.Trial = nil
		return
	}
	if !h.includeMatched(t.Matched) {
		t.Matched = nil
	}
	if t.Mismatch != nil && t.Mismatch.within(h.earlier()).isEmpty() {
		if h.hasReleased(t.Mismatch) { // the rows that did not match may be among those
			s.noteUncovered(otherSettings, h.reach())
		}
		t.Mismatch = nil
	}
	if t.Mismatch == nil && t.Matched.within(h.kept).isEmpty() {
		s.Trial = nil
	}
}

func (s *sink) isTrialDue() bool { return !s.earlierUntil.IsZero() && !time.Now().Before(s.trialAt) }

// planTrial compares the newest of the earlier deliveries.
func (s *sink) planTrial(w *world, h *history) *check {
	if !s.isTrialDue() || !h.isSettled {
		return nil
	}
	tried := h.latestEarlier()
	all := h.deliveries(tried, math.MaxInt64)
	var c *check
	switch {
	case len(all) == 0:
		s.noteMatch(h.settledFrom(tried))
		return nil
	case s.shape == audit.Totals:
		c, tried = s.checkOfTotals(trying, h), h.earlier()
	case s.shape == audit.Keyed:
		window := h.comparable.hull(tried)
		c = s.checkOf(trying, window, recordsOf(h.deliveries(window, math.MaxInt64)))
	case recordsOf(all) > windowRecords:
		window, records := newest(tried, all, windowRecords)
		c, tried = s.checkOf(trying, window, records), window
	default:
		c = s.checkOf(trying, tried, recordsOf(all))
	}
	// Each group of keys takes a pass over the whole window.
	if c.window.KeyGroups > 1 && int64(c.window.KeyGroups)*c.records() > w.affordableRecords() {
		s.trialAt = time.Now().Add(time.Duration(w.setup.File.Audit.Recheck))
		return nil
	}
	c.window.LooksBack, c.tried, c.matched = true, tried, h.settledFrom(tried)
	return c
}

// finishTrial repeats a mismatch as rarely as a recheck, because only a repair can end it.
func (s *sink) finishTrial(w *world, c *check) {
	switch now := time.Now(); {
	case c.err != nil && !audit.IsLasting(c.err):
		s.trialAt = now.Add(max(6*w.interval(), repeatFactor*now.Sub(c.began)))
	case c.err != nil, !c.result.Matches:
		t := s.currentTrial()
		s.needsSave = s.needsSave || t.Mismatch == nil
		t.Mismatch = t.Mismatch.hull(c.tried)
		s.trialAt = now.Add(time.Duration(w.setup.File.Audit.Recheck))
	default:
		s.noteMatch(c.matched)
		covered := coverage{Except: c.result.Unverified}
		if s.VerifiedTo.IsZero() { // otherwise they were counted when they were new
			covered.Compared = c.records()
		}
		s.cover(covered)
		if s.shape == audit.Totals {
			s.Failure = nil
		}
	}
}

func (s *sink) noteMatch(matched spans) {
	s.currentTrial().Matched = matched
	s.slots[quick].due = time.Now() // the status follows at the next look
}

func (s *sink) currentTrial() *trial {
	if s.Trial == nil {
		s.Trial = &trial{Settings: s.settingsDigest()}
	}
	return s.Trial
}

// earlier returns the deliveries that had other settings, and have not been found to match.
func (h *history) earlier() spans {
	all := make(spans, len(h.lanes))
	for k := range all {
		all[k] = audit.Span{First: h.starts[k][0], End: h.comparable[k].First}
	}
	return all
}

// latestEarlier returns the end of earlier, back to the previous change. An older mismatch then cannot
// hide that the latest change has affected no row.
func (h *history) latestEarlier() spans {
	all := h.earlier()
	for k, starts := range h.starts {
		if n, _ := slices.BinarySearch(starts, all[k].End); n > 0 {
			all[k].First = starts[n-1]
		}
	}
	return all
}

// settledFrom extends a window of earlier deliveries up to the first one with the present settings.
func (h *history) settledFrom(window spans) spans {
	all := slices.Clone(window)
	for k, starts := range h.starts {
		all[k].End = starts[len(starts)-1]
	}
	return all
}

// includeMatched extends comparable. It fails if other settings were used again after the match.
func (h *history) includeMatched(matched spans) bool {
	for k, span := range matched {
		if h.comparable[k].First > max(span.End, h.starts[k][0]) {
			return false
		}
	}
	for k, span := range matched {
		h.comparable[k].First = min(h.comparable[k].First, max(span.First, h.starts[k][0]))
	}
	return true
}

func (h *history) hasReleased(some spans) bool {
	for k, span := range some {
		if !span.IsEmpty() && span.First < h.lanes[k].FirstSeq() {
			return true
		}
	}
	return false
}

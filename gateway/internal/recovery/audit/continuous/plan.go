package continuous

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"forebay/gateway/internal/recovery/audit"
)

const (
	// windowRecords is the usual size of a recheck's window, and bounds a quick confirmation.
	windowRecords = 500_000
	// maxAppended and maxKeyed bound the records that one check sorts, and so its temporary file.
	maxAppended, maxKeyed = 20_000_000, 2_000_000
)

// plan returns the sink's next check of a kind. If there is none, it sets the time of the next look.
func (s *sink) plan(w *world, kind slotKind) *check {
	slot := &s.slots[kind]
	yields := w.isCatchingUp && s.shape != 0 && time.Since(slot.usedAt) < yieldDelay
	if yields {
		return nil
	}
	var c *check
	if kind == quick || s.hasLongWork(w) {
		if h := s.observe(w); h != nil {
			c = s.choose(w, h, kind)
		}
	}
	if c == nil {
		slot.due = time.Now().Add(w.interval())
		return nil
	}
	c.sink, c.slot, c.settings, c.generation = s, kind, s.settings, s.generation
	c.live = audit.Live{File: w.setup.File, Lanes: w.lanes, Sink: s.name, Destination: slot.destination}
	slot.isRunning, slot.purpose = true, c.purpose
	return c
}

// hasLongWork spares the sinks with nothing to do a second look at the lanes.
func (s *sink) hasLongWork(w *world) bool {
	return s.shape != 0 && (s.shape == audit.Totals || s.Doubt != nil || s.Recheck != nil || s.isRecheckDue(w) || s.isTrialDue())
}

func (s *sink) isRecheckDue(w *world) bool {
	return time.Since(s.RecheckBegan) >= time.Duration(w.setup.File.Audit.Recheck)
}

func (s *sink) choose(w *world, h *history, kind slotKind) *check {
	if s.shape == 0 {
		return s.planProbe()
	}
	if c := s.planConfirmation(h, kind); c != nil {
		return c
	}
	if kind == long {
		if c := s.planTrial(w, h); c != nil {
			return c
		}
	}
	switch {
	case s.shape == audit.Totals:
		return s.planTotals(w, h, kind)
	case kind == quick:
		return s.planNew(w, h)
	}
	return s.planRecheck(w, h)
}

// unverified returns the deliveries from Next on.
func (s *sink) unverified(h *history) spans {
	all := slices.Clone(h.kept)
	for k := range all {
		all[k].First = max(all[k].First, s.Next[k])
	}
	return all
}

// planProbe repeats a lasting failure only after a restart, at which the settings may have changed.
func (s *sink) planProbe() *check {
	if s.Failure != nil && s.Failure.Lasting && !s.slots[quick].usedAt.IsZero() {
		return nil
	}
	return &check{purpose: probing}
}

// planNew verifies the deliveries since the last check. If they exceed the sink's share, it takes the
// newest, so that the audit never falls behind. The next recheck includes the others.
func (s *sink) planNew(w *world, h *history) *check {
	pending := s.unverified(h)
	comparable := pending.within(h.comparable)
	all := h.deliveries(comparable, math.MaxInt64)
	s.demand = recordsOf(all)
	if len(all) == 0 {
		s.advance(pending, h.knownTo)
		return nil
	}
	rounds := max(1, int64(s.rest/roundTime)) // a destination that rests has had more time to fill
	window, records := newest(comparable, all, min(w.share*rounds, maxAppended))
	c := s.checkOf(verifyingNew, window, records)
	c.covered.Skipped += s.demand - records
	c.knownTo, c.firstCut = h.knownTo, all[0].cutAt
	return c
}

// planTotals verifies all of the log at once, because each total depends on all of it.
func (s *sink) planTotals(w *world, h *history, kind slotKind) *check {
	pending := s.unverified(h)
	hasNews := len(h.deliveries(pending, 0)) > 0
	switch {
	case s.Failure != nil && s.Failure.Lasting:
	case kind == quick && !hasNews:
		s.advance(pending, h.knownTo)
	case kind == quick, s.Doubt != nil: // a confirmation covers everything
	case !h.earlier().isEmpty():
		s.fail("the totals include deliveries that were made with other settings", true)
	case hasNews || s.isRecheckDue(w):
		return s.checkOfTotals(verifyingNew, h)
	}
	return nil
}

func (s *sink) checkOfTotals(why purpose, h *history) *check {
	whole := slices.Clone(h.kept)
	for k, lane := range h.lanes {
		whole[k].First = min(lane.FirstSeq(), whole[k].End)
	}
	c := s.checkOf(why, whole, recordsOf(h.deliveries(whole, math.MaxInt64)))
	c.knownTo = h.knownTo
	return c
}

// planRecheck continues the pass over the older deliveries, or starts one.
func (s *sink) planRecheck(w *world, h *history) *check {
	if s.Recheck == nil {
		if !s.isRecheckDue(w) || slices.Contains(s.Next, 0) {
			return nil
		}
		s.leaveSkippedToRecheck(h.reach())
		s.Recheck, s.RecheckBegan = &recheck{Left: slices.Clone(h.comparable)}, time.Now()
		for k := range s.Recheck.Left {
			s.Recheck.Left[k].End = s.Next[k]
		}
	} else if s.isRecheckDue(w) { // the next pass starts with the oldest batches again
		s.endRecheck(recordsOf(h.deliveries(s.Recheck.Left.within(h.comparable), math.MaxInt64)))
		return nil
	}
	if s.shape == audit.Keyed {
		return s.planKeyedRecheck(w, h)
	}
	left := s.Recheck.Left.within(h.comparable)
	limit := min(max(windowRecords, int64(s.rest.Seconds())*w.setup.File.Audit.MaxRate), maxAppended)
	all := h.deliveries(left, limit)
	if len(all) == 0 {
		s.endRecheck(0)
		return nil
	}
	s.Recheck.Left = left
	window, records := oldest(left, all, limit)
	return s.checkOf(rechecking, window, records)
}

// planKeyedRecheck has only one window, because each would have to read all later batches.
func (s *sink) planKeyedRecheck(w *world, h *history) *check {
	all := h.deliveries(h.comparable, math.MaxInt64)
	if len(all) == 0 {
		s.endRecheck(0)
		return nil
	}
	window, records := newest(h.comparable, all, max(w.affordableRecords(), windowRecords))
	c := s.checkOf(rechecking, window, records)
	c.covered.Skipped += recordsOf(all) - records
	return c
}

// planConfirmation verifies the batches in doubt again, in the kind of slot that suits their size.
func (s *sink) planConfirmation(h *history, kind slotKind) *check {
	isUnderWay := slices.ContainsFunc(s.slots[:], func(other slot) bool { return other.isRunning && other.purpose == confirming })
	if s.Doubt == nil || isUnderWay || time.Now().Before(s.confirmAt) {
		return nil
	}
	window := s.Doubt.within(h.kept)
	for k, span := range s.Doubt {
		if !span.IsEmpty() && span.End > h.kept[k].End {
			return nil // the cursor was set back, and they are being delivered again
		}
		if s.shape == audit.Keyed {
			window[k].End = h.kept[k].End
		}
	}
	var c *check
	if s.shape == audit.Totals {
		c = s.checkOfTotals(confirming, h)
	} else {
		c = s.checkOf(confirming, window, recordsOf(h.deliveries(window, math.MaxInt64)))
	}
	if isLong := c.records() > windowRecords; isLong != (kind == long) {
		return nil
	}
	c.window.LooksBack, c.window.Columns, s.laterDamage = true, s.DoubtColumns, nil
	if c.window.KeyGroups > 1 {
		c.window.KeyGroups = cmp.Or(s.sweep.groups, c.window.KeyGroups) // the groups stay the same during a sweep
		c.window.KeyGroup = s.DoubtKey % c.window.KeyGroups
	}
	return c
}

// checkOf samples the keys of a window that has too many records to sort.
func (s *sink) checkOf(why purpose, window spans, records int64) *check {
	c := &check{purpose: why, window: audit.Window{Spans: window, SettingsKnownFrom: s.TargetFrom}, covered: coverage{Compared: records}}
	if groups := (records + maxKeyed - 1) / maxKeyed; s.shape != audit.Appended && groups > 1 {
		c.window.KeyGroups, c.window.KeyGroup = uint64(groups), rand.Uint64N(uint64(groups))
		c.covered = coverage{Compared: records / groups, Skipped: records - records/groups}
	}
	return c
}

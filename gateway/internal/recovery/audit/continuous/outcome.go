package continuous

import (
	"cmp"
	"slices"
	"time"

	"forebay/gateway/internal/recovery/audit"
	"forebay/internal/api"
	"forebay/internal/record"
)

const (
	// maxRecheckFailures is how often a window of a recheck is tried before it is skipped.
	maxRecheckFailures = 3
	// repeatFactor limits a check that repeats work to this fraction of the time.
	repeatFactor = 10
)

// finish applies the result of a check, and sets the time of the next one.
func (s *sink) finish(w *world, c *check) {
	now, slot := time.Now(), &s.slots[c.slot]
	slot.isRunning = false
	if c.generation != s.generation {
		return
	}
	slot.destination, slot.usedAt = c.live.Destination, now
	var rest time.Duration
	if c.result != nil {
		rest = restAfter(c.result.ScanTime, c.covered.Compared)
	}
	repeatAt := now.Add(max(w.interval(), rest, repeatFactor*now.Sub(c.began)))
	switch {
	case c.purpose == confirming:
		s.finishConfirmation(c)
		s.confirmAt, slot.due = repeatAt, now
	case c.purpose == trying:
		s.finishTrial(w, c)
		slot.due = now.Add(rest)
	case c.err != nil && c.purpose == rechecking:
		s.failRecheck(c)
		slot.due = now.Add(6 * w.interval())
	case c.err != nil:
		s.fail(api.OneLine(c.err), audit.IsLasting(c.err))
		slot.due = now.Add(max(w.interval(), min(now.Sub(s.Failure.Since)/4, time.Minute)))
	case c.purpose == probing:
		s.shape, slot.due = c.shape, now
		if s.VerifiedTo.IsZero() {
			s.Failure = nil
		}
	case s.shape == audit.Totals:
		s.Coverage, s.RecheckBegan, s.RecheckedAt = coverage{}, c.began, c.began
		s.finishNew(w, c)
		s.rest, slot.due = repeatAt.Sub(now), repeatAt
	case c.purpose == verifyingNew:
		s.finishNew(w, c)
		s.rest, slot.due = rest, later(c.began.Add(w.interval()), now.Add(rest))
	default:
		s.noteDoubt(w, c)
		s.finishRecheck(c, coverageOf(c))
		slot.due = now.Add(rest)
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

func coverageOf(c *check) coverage {
	covered := c.covered
	covered.Except = c.result.Unverified
	if c.result.Inconclusive {
		covered.Compared, covered.Skipped = 0, covered.Compared+covered.Skipped
	}
	return covered
}

func (s *sink) fail(reason string, lasts bool) {
	since := time.Now()
	if s.Failure != nil {
		since = s.Failure.Since
	}
	s.Failure = &failure{Reason: shorten(record.Redact(reason)), Since: since, Lasting: lasts}
}

func (s *sink) finishNew(w *world, c *check) {
	s.Failure = nil
	s.noteDoubt(w, c)
	covered := coverageOf(c)
	s.cover(covered)
	if covered.Skipped > 0 {
		s.SkippedFrom = cmp.Or(s.SkippedFrom, c.firstCut)
	}
	s.advance(c.window.Spans, c.knownTo)
}

// cover counts new deliveries.
func (s *sink) cover(covered coverage) {
	s.Coverage.add(covered)
	if s.Recheck != nil {
		s.Recheck.Coverage.add(covered)
	}
}

// advance moves Next to the end of some spans. The time does not advance while anything is in doubt.
func (s *sink) advance(to spans, knownTo time.Time) {
	for k, span := range to {
		s.Next[k] = span.End
	}
	hasCompared := s.Coverage.Compared > 0 || !s.VerifiedTo.IsZero()
	if hasCompared && s.Doubt == nil && s.Finding == nil {
		s.needsSave = s.needsSave || s.VerifiedTo.IsZero()
		s.VerifiedTo, s.Failure = later(s.VerifiedTo, knownTo.UTC().Truncate(time.Millisecond)), nil
	}
}

// noteDoubt adds the differences of a check to the doubt. They count only if a second check sees
// them too, because a destination's replica or another lane's delivery may have been a moment late.
func (s *sink) noteDoubt(w *world, c *check) {
	if len(c.result.Differences) == 0 {
		return
	}
	if s.Doubt == nil {
		s.confirmAt = time.Now().Add(w.interval())
		s.DoubtColumns, s.needsSave = nil, true
	}
	s.DoubtKey, s.sweep = c.result.DamagedKey, sweep{}
	s.DoubtColumns = s.DoubtColumns.With(c.result.Columns)
	s.Doubt = s.Doubt.hull(c.result.Damage)
	s.laterDamage = s.laterDamage.hull(c.result.Damage)
}

func (s *sink) finishRecheck(c *check, covered coverage) {
	s.recheckFailures = 0
	if s.Recheck == nil {
		return
	}
	s.Recheck.Coverage.add(covered)
	isOver := true
	for k, span := range c.window.Spans {
		s.Recheck.Left[k].First = span.End
		isOver = isOver && s.Recheck.Left[k].IsEmpty()
	}
	if isOver {
		s.endRecheck(0)
	}
}

// failRecheck skips a window that keeps failing, so that it does not hide the later ones.
func (s *sink) failRecheck(c *check) {
	s.recheckFailures++
	if s.recheckFailures == maxRecheckFailures {
		reason := "older deliveries whose recheck failed: " + record.Redact(api.OneLine(c.err))
		s.finishRecheck(c, coverage{Skipped: c.records(), Except: []string{reason}})
	}
}

// endRecheck replaces the coverage, because the pass has included what earlier checks had skipped.
func (s *sink) endRecheck(skipped int64) {
	s.Coverage, s.RecheckedAt = s.Recheck.Coverage, s.RecheckBegan
	s.Coverage.Skipped += skipped
	s.Recheck = nil
}

func (s *sink) finishConfirmation(c *check) {
	switch {
	case c.err != nil && audit.IsLasting(c.err): // the totals' history has left the log
		s.Doubt = nil
		s.noteUnconfirmable()
	case c.err != nil:
		s.fail(api.OneLine(c.err), false)
	case len(c.result.Differences) > 0:
		s.Doubt, s.DoubtKey = s.laterDamage.hull(c.result.Damage), c.result.DamagedKey
		s.DoubtColumns, s.sweep = s.DoubtColumns.With(c.result.Columns), sweep{}
		s.noteFinding(c.result)
	case c.result.Inconclusive && s.Finding != nil:
	case c.result.Inconclusive:
		s.Doubt = s.laterDamage
		s.noteUnconfirmable()
	case s.Finding != nil && s.sweep.equal+1 < c.window.KeyGroups: // other groups may still differ
		s.sweep = sweep{groups: c.window.KeyGroups, equal: s.sweep.equal + 1}
		s.DoubtKey = c.window.KeyGroup + 1
	case s.laterDamage != nil:
		s.Doubt = s.laterDamage
	case s.Finding != nil && s.Finding.Expired:
		s.Doubt, s.sweep, s.Finding.Repair, s.needsSave = nil, sweep{}, nil, true
	default:
		s.clearFinding()
	}
}

// unconfirmed is the exception for a difference that only one check could look at.
const unconfirmed = "deliveries in which one check saw a difference that could not be checked again"

// noteUnconfirmable records that some batches in doubt cannot be verified again.
func (s *sink) noteUnconfirmable() {
	if s.Finding != nil {
		s.needsSave = s.needsSave || !s.Finding.Expired
		s.Finding.Expired = true
		return
	}
	if !slices.Contains(s.Coverage.Except, unconfirmed) {
		s.needsSave = true
		s.logger.Warn("the continuous audit saw a difference once and cannot check it again; run `forebay audit --from-kafka --strict` for this sink")
	}
	s.cover(coverage{Except: []string{unconfirmed}})
}

func (s *sink) noteFinding(result *audit.Result) {
	if s.Finding == nil {
		s.Finding, s.needsSave = &finding{FoundAt: time.Now().UTC()}, true
		s.logger.Warn("the continuous audit has found that the destination differs from the log; `forebay status` shows the offsets and the repair")
	}
	s.Finding.Differences, s.Finding.Repair, s.Finding.Topics = differencesOf(result.Differences), result.Repair, result.Topics
}

func (s *sink) clearFinding() {
	if s.Finding != nil {
		s.logger.Info("the continuous audit no longer finds a difference in the destination")
	}
	s.Doubt, s.DoubtKey, s.DoubtColumns, s.sweep = nil, 0, nil, sweep{}
	s.Finding, s.needsSave = nil, true
}

package continuous

import (
	"fmt"
	"hash/crc32"
	"log/slog"
	"maps"
	"slices"
	"time"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/deletions"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/positions"
	"forebay/gateway/internal/recovery/audit"
	"forebay/internal/api"
	"forebay/internal/selection"
)

// sink is the audit of one sink. This file follows its settings and its state in the lanes, plan.go
// chooses its checks, and outcome.go applies their results. trial.go and uncovered.go decide how far
// back the sink is verified.
type sink struct {
	name   string
	logger *slog.Logger
	progress
	// needsSave is true after a change that a crash should not undo.
	needsSave bool

	settings    *config.Sink
	fingerprint string
	// generation counts the events after which the result of a running check is out of date.
	generation int
	// shape is 0 until the destination has been probed with the present settings.
	shape audit.Shape
	// suspended says why nothing is verified at present, or is "".
	suspended string
	// isStale is true from a change of the settings until the next look at the lanes.
	isStale bool
	// earlierUntil is zero unless the log has deliveries that are not comparable. It follows their cuts.
	earlierUntil time.Time
	// trialAt is when those deliveries may be compared with the present settings again.
	trialAt time.Time
	// backfills has each lane's stored backfill, once it has been noted.
	backfills []string

	slots [slotKinds]slot
	// demand is the number of new records at the last plan.
	demand int64
	// rest is how long the destination is left alone after the last check of new deliveries.
	rest time.Duration
	// confirmAt is when the batches in doubt are verified next.
	confirmAt time.Time
	// laterDamage is what other checks have added to the doubt since the last confirmation began.
	laterDamage spans
	// sweep is zero unless a confirmation has found a sample of a finding's keys repaired.
	sweep sweep
	// recheckFailures counts the failures of the recheck's present window.
	recheckFailures int
}

// sweep counts the groups of keys in which consecutive confirmations have found no difference.
type sweep struct{ groups, equal uint64 }

// slot is the state of a sink's checks of one kind.
type slot struct {
	due       time.Time
	isRunning bool
	// purpose is that of the running check.
	purpose purpose
	// destination is kept between checks, because its mapping caches schemas. It may be nil.
	destination *audit.Destination
	usedAt      time.Time
}

// keepDestination is how long an unused destination stays in memory.
const keepDestination = 5 * time.Minute

// newSink continues with the stored progress, which may be nil.
func newSink(name string, stored *progress, logger *slog.Logger) *sink {
	s := &sink{name: name, logger: logger.With("sink", name)}
	if stored != nil {
		s.progress = *stored
	}
	s.slots[quick].due = time.Now()
	return s
}

// follow applies the settings in force.
func (s *sink) follow(w *world) {
	for kind := range s.slots {
		if time.Since(s.slots[kind].usedAt) > keepDestination {
			s.slots[kind].destination = nil
		}
	}
	settings := w.setup.Settings(s.name)
	if settings == s.settings || settings == nil {
		return
	}
	if s.settings != nil {
		s.Failure = nil
	}
	s.settings, s.fingerprint, s.shape, s.rest = settings, w.setup.Fingerprint(s.name), 0, 0
	s.slots[quick].destination, s.slots[long].destination = nil, nil
	s.isStale = true
	s.interrupt()
	switch {
	case s.Exempt == !settings.Audit:
	case s.Exempt: // consumers may have removed what was delivered in the meantime
		s.progress, s.needsSave, s.backfills = progress{Since: time.Now().UnixMilli(), Late: true}, true, nil
	default:
		s.progress, s.needsSave = progress{Exempt: true}, true
	}
}

// warnOfOpenFinding precedes the loss of the sink's progress.
func (s *sink) warnOfOpenFinding() {
	if s.Finding != nil {
		s.logger.Warn("the continuous audit no longer tracks a difference that was not repaired, because the sink was renamed or removed, " +
			"or the audit was disabled; to check the destination, run `forebay audit --from-kafka --strict`")
	}
}

// interrupt discards the results of the running checks, and has the sink looked at soon.
func (s *sink) interrupt() {
	s.generation++
	s.slots[quick].due, s.confirmAt, s.trialAt = time.Now(), time.Time{}, time.Time{}
}

func (s *sink) isDue(kind slotKind, now time.Time) bool {
	return s.settings != nil && !s.Exempt && !s.slots[kind].isRunning && !now.Before(s.slots[kind].due)
}

// observe brings the progress in line with the lanes. It returns nil while nothing can be verified.
func (s *sink) observe(w *world) *history {
	s.suspended, s.isStale = s.whySuspended(w), false
	if s.suspended != "" {
		return nil
	}
	if len(s.Next) != len(w.lanes) {
		s.progress = progress{Since: s.Since, Late: s.Late, Next: make([]uint64, len(w.lanes)), Rewinds: make([]string, len(w.lanes))}
	}
	s.followTarget(w)
	h, err := readHistory(w, s.name, s.settings, s.Since)
	if err != nil {
		s.suspended = err.Error()
		return nil
	}
	for k, lane := range w.lanes {
		s.Next[k] = min(s.Next[k], h.kept[k].End)
		if rewind := destinations.RewindOf(lane, s.name); rewind.ID != s.Rewinds[k] {
			s.Rewinds[k], s.Next[k], s.Failure = rewind.ID, min(s.Next[k], rewind.To), nil
			if s.Trial != nil { // the rewind may have used yet other settings
				s.Trial.Matched = nil
			}
			s.interrupt()
		}
	}
	s.followTrial(h)
	s.followUncovered(h)
	s.followFinding(w, h)
	s.earlierUntil = h.until(h.earlier())
	return h
}

func (s *sink) whySuspended(w *world) string {
	for _, lane := range w.lanes {
		state, known := lane.Sink(s.name)
		switch {
		case !known:
			return "the sink has not started yet"
		case state.Detached:
			return "the sink is detached or backfilling, so it receives nothing from the log"
		case destinations.ModeOf(lane, state).InRewind():
			return "the sink's rewind is not finished"
		}
	}
	return ""
}

// followTarget excludes the earlier deliveries once the destination or its settings have changed,
// because those rows may be elsewhere or in another encoding. Other nodes may take a moment longer
// to apply the change.
func (s *sink) followTarget(w *world) {
	text := []byte(s.fingerprint)
	for _, lane := range w.lanes {
		state, _ := lane.Sink(s.name)
		text = fmt.Appendf(text, " %d", state.Generation)
	}
	target := fmt.Sprintf("%08x", crc32.ChecksumIEEE(text))
	if s.Target != "" && s.Target != target {
		s.Since, s.needsSave = time.Now().Add(w.interval()).UnixMilli(), true
		s.interrupt()
	}
	s.Target = target
	if s.TargetFrom == 0 {
		s.TargetFrom = time.Now().Add(w.interval()).UnixMilli()
	}
	s.TargetFrom = max(s.TargetFrom, s.Since)
}

// followFinding narrows the doubt to what can still be verified, and ends a finding that a backfill
// has replaced or that an operator has accepted.
func (s *sink) followFinding(w *world, h *history) {
	if s.Finding != nil && (s.isBackfilled(w) || s.isAccepted(w)) {
		s.clearFinding()
	}
	if s.Doubt == nil {
		return
	}
	limits := h.comparable
	if s.Finding != nil { // a repair may well come with other settings
		limits = h.kept
	}
	for k, span := range s.Doubt {
		if !span.IsEmpty() && span.First < limits[k].First {
			s.Doubt[k].First = limits[k].First
			s.noteUnconfirmable()
		}
	}
	if s.Doubt.isEmpty() {
		s.Doubt = nil
	}
}

// isAccepted reports whether an operator has accepted all missing rows since a finding that can no longer
// be checked. A confirmation decides about any other finding.
func (s *sink) isAccepted(w *world) bool {
	hasOtherKind := slices.ContainsFunc(s.Finding.Differences, func(d difference) bool { return d.Kind != audit.Absent })
	if !s.Finding.Expired || s.Doubt != nil || hasOtherKind {
		return false
	}
	stored, err := deletions.Read(w.lanes[0], s.name)
	return err == nil && slices.ContainsFunc(stored.All(), func(d api.Deletion) bool { return !d.Partial && d.At.After(s.Finding.FoundAt) })
}

// isBackfilled reports whether a backfill since the finding has delivered its records again.
func (s *sink) isBackfilled(w *world) bool {
	starts, isFromOldest := positions.Offsets{}, true
	for _, lane := range w.lanes {
		state, _ := lane.Sink(s.name)
		p, err := backfill.Of(state)
		if err != nil || p.Cause == backfill.Detached || !p.Began.After(s.Finding.FoundAt) {
			return false
		}
		maps.Copy(starts, p.Start)
		hasAllTopics := selection.IsWithin(s.Finding.Topics, destinations.RewindOf(lane, s.name).Topics)
		isFromOldest = isFromOldest && p.From.IsZero() && hasAllTopics
	}
	return !slices.ContainsFunc(s.Finding.Differences, func(d difference) bool { return !d.isRepairedBy(starts, isFromOldest) })
}

// isRepairedBy reports whether a backfill from the given offsets has replaced all of the difference.
func (d *difference) isRepairedBy(starts positions.Offsets, isFromOldest bool) bool {
	if d.Kind == audit.Unknown { // a backfill may leave rows that belong to no record
		return false
	}
	if hasUnlisted := d.More || len(d.Ranges) == 0; hasUnlisted && !isFromOldest {
		return false
	}
	for _, r := range d.Ranges {
		if start, known := starts[positions.Partition{Topic: r.Topic, Number: r.Partition}]; !known || start.Next > r.First {
			return false
		}
	}
	return true
}

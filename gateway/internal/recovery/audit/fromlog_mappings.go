package audit

import (
	"fmt"
	"slices"
	"strings"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/internal/base/hint"
)

// todayFrom is the first batch of a lane from which the sink has used only today's mapping.
func (s *logSource) todayFrom(lane int) uint64 {
	settings := s.audit.settingsOf(s.Sink)
	return MappedSince(destinations.MappingsOf(s.audit.views[lane], s.Sink), &settings, s.undelivered[lane])
}

// MappedSince returns the first batch from which a sink has used only the mapping of some settings,
// considering the batches before end.
func MappedSince(used []destinations.Mapped, settings *config.Sink, end uint64) uint64 {
	return usedOnlySince(used, end, func(m destinations.Mapped) bool { return m.Is(settings) })
}

func usedOnlySince(used []destinations.Mapped, end uint64, is func(destinations.Mapped) bool) uint64 {
	if len(used) == 0 {
		return 0
	}
	from := end
	for _, m := range slices.Backward(used) {
		if m.From < from && !is(m) {
			break
		}
		from = min(from, m.From)
	}
	return from
}

// usedOtherMapping tells whether an audited batch may ever have met another mapping. That stays
// true after a rewind, which can leave rows of that mapping behind.
func (s *logSource) usedOtherMapping() bool {
	for k, v := range s.audit.views {
		first, kept := v.Batch(s.log.firsts[k])
		changedSince := func(m destinations.Mapped) bool { return m.At > first.CutAt }
		if kept && (s.todayFrom(k) > first.ID.Seq || slices.ContainsFunc(destinations.MappingsOf(v, s.Sink), changedSince)) {
			return true
		}
	}
	return false
}

// mayOverlookRows reports whether an earlier filter may have written rows that today's does not
// produce. A reader that looks only for today's keys or folders would not find them.
func (s *logSource) mayOverlookRows() bool {
	settings := s.audit.settingsOf(s.Sink)
	hasEach := settings.Mapping != nil && settings.Mapping.Each != ""
	if !s.hasFiltered && !hasEach {
		return false
	}
	filtersAlike := func(m destinations.Mapped) bool { return m.FiltersLike(&settings) }
	for k, v := range s.audit.views {
		if usedOnlySince(destinations.MappingsOf(v, s.Sink), s.undelivered[k], filtersAlike) > s.log.firsts[k] {
			return true
		}
	}
	return false
}

// matchesToday reports whether today's settings explain all compared rows without an excuse. Refusals
// and values that can never be compared do not depend on the settings.
func (s *logSource) matchesToday() bool {
	mayBeMismatch := func(u *Unproved) bool { return u.What != refusedRecords && !slices.Contains(s.traits.Unproved, u.What) }
	return s.Verdict != Differs && !slices.ContainsFunc(s.Unproved, mayBeMismatch) && !s.mayOverlookRows()
}

// noteEarlierMapping offers the audit that leaves out the batches of earlier mappings.
func (s *logSource) noteEarlierMapping() {
	var places []string
	var explains bool
	for k := range s.audit.views {
		from := max(s.todayFrom(k), s.log.firsts[k])
		places = append(places, fmt.Sprintf("%d-%d", k, from))
		lane, damaged := s.damage[uint32(k)]
		leftKeys := s.has(Unknown) && !s.traits.Files && from > s.log.firsts[k]
		explains = explains || leftKeys || (damaged && lane.first < from)
	}
	if !explains {
		return
	}
	s.Since = strings.Join(places, ",")
	command := auditCommand("--sink", hint.Word(s.Sink), "--since", s.Since)
	s.Notes = append(s.Notes, "The batches before "+s.Since+" were written with an earlier mapping. "+
		"If their rows should remain unchanged, audit only the later batches with "+command+".")
}

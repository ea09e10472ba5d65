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
	if len(used) == 0 {
		return 0
	}
	from := end
	for _, m := range slices.Backward(used) {
		if m.From < from && !m.Is(settings) {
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

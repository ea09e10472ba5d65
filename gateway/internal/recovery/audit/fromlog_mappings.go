package audit

import (
	"fmt"
	"slices"
	"strings"

	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/base/hint"
)

// todayFrom is the first batch of a lane from which the sink has used only today's mapping.
func (s *logSource) todayFrom(lane int) uint64 {
	settings := s.audit.File.Sinks[s.Sink]
	from := s.undelivered[lane]
	used := destinations.MappingsOf(s.audit.views[lane], s.Sink)
	if len(used) == 0 {
		return 0
	}
	for _, m := range slices.Backward(used) {
		if m.From < from && !m.Is(&settings) {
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
	command := hint.Command("audit", nil, "--sink", hint.Word(s.Sink), "--since", s.Since)
	s.Notes = append(s.Notes, "The batches before "+s.Since+" were written with an earlier mapping. "+
		"If their rows should remain unchanged, audit only the later batches with "+command+".")
}

func wasRemapped(sink string, then, now []*waltool.View) bool {
	return !slices.EqualFunc(then, now, func(a, b *waltool.View) bool {
		return slices.Equal(destinations.MappingsOf(a, sink), destinations.MappingsOf(b, sink))
	})
}

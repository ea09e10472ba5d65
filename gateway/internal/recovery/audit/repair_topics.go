package audit

import (
	"maps"
	"slices"

	"forebay/gateway/internal/delivery/topictables"
	"forebay/internal/api"
)

// maxRepairTopics bounds the topics that an advised command names. Beyond it, the advice is to repair all.
const maxRepairTopics = 10

// damagedTopics collects the topics in which a check has found differences.
type damagedTopics struct {
	names map[string]bool
	// hasUnknown is true if some difference belongs to no known topic.
	hasUnknown bool
}

// add notes a difference in a share, which may be nil.
func (d *damagedTopics) add(sh *share) {
	if sh == nil {
		d.hasUnknown = true
		return
	}
	if d.names == nil {
		d.names = map[string]bool{}
	}
	d.names[sh.Topic] = true
}

// repairTopics returns the fewest topics whose redelivery removes the differences without affecting other
// rows. It returns nil if all topics have to be redelivered.
func (s *sinkCheck) repairTopics() []string {
	if s.damaged.hasUnknown || len(s.damaged.names) == 0 || len(s.damaged.names) > maxRepairTopics {
		return nil
	}
	all := s.topicsInLog()
	topics := slices.Sorted(maps.Keys(s.damaged.names))
	for {
		others := slices.DeleteFunc(slices.Clone(all), func(topic string) bool { return slices.Contains(topics, topic) })
		sharers := s.inseparable(topics, others)
		switch {
		case len(sharers) == len(others), len(topics) > maxRepairTopics:
			return nil
		case len(sharers) == 0:
			return topics
		}
		topics = slices.Sorted(slices.Values(append(topics, sharers...)))
	}
}

// inseparable returns those of the other topics that a repair of some topics would have to include.
func (s *sinkCheck) inseparable(topics, others []string) []string {
	naming := topictables.NamingOf(new(s.audit.settingsOf(s.Sink)))
	sharers := naming.Sharers(topics, others)
	switch {
	case !s.hasKeys() && s.traits.Untraceable == "": // the DELETE selects rows by their topic
		return nil
	case naming.IsKnown(), !s.hasKeys(), s.traits.Totals:
		return sharers
	}
	tables := map[string]bool{}
	for _, sh := range s.shares {
		if slices.Contains(topics, sh.Topic) {
			maps.Copy(tables, sh.tables)
		}
	}
	writes := map[string]bool{}
	for _, sh := range s.shares {
		for table := range sh.tables {
			writes[sh.Topic] = writes[sh.Topic] || tables[table]
		}
	}
	return slices.DeleteFunc(sharers, func(topic string) bool { return !writes[topic] })
}

// withTopics inserts the flags for [sinkCheck.repairTopics] after a position.
func (s *sinkCheck) withTopics(position string) string {
	return position + api.TopicFlags(s.repairTopics())
}

package intake

import (
	"slices"

	"forebay/gateway/internal/config"
	"forebay/internal/record"
	"forebay/replicate"
)

// This file chooses the topics that are read while a reload changes the sinks.

// Selection is a Kafka receiver's settings, with a further limit on its pattern.
type Selection struct {
	config.Source
	// Within must also accept a topic of the pattern. It is nil unless the intake is narrowed.
	Within func(topic string) bool
}

// SelectionsOf returns the Kafka receivers of a configuration, with all their topics.
func SelectionsOf(c *config.File) (all []Selection) {
	for _, from := range c.KafkaSources() {
		all = append(all, Selection{Source: from})
	}
	return all
}

// selector returns a function that tells whether a topic is selected.
func (s Selection) selector() func(topic string) bool {
	matches := s.Kafka.Matcher()
	return func(topic string) bool {
		return slices.Contains(s.Kafka.Topics, topic) || (matches(topic) && (s.Within == nil || s.Within(topic)))
	}
}

// CommonTopics returns the receivers of next, limited to the topics that both was and next select.
// It leaves out a receiver that has no such topic. fewer is true if the old receivers may read
// more topics than these.
func CommonTopics(was, next []Selection, l *replicate.Lane) (common []Selection, fewer bool) {
	for _, s := range next {
		at := slices.IndexFunc(was, func(old Selection) bool { return old.Name == s.Name })
		if at < 0 {
			continue // an earlier call has left it out; a reload adds no receiver
		}
		old, k := was[at], *s.Kafka
		selected := old.selector()
		k.Topics = slices.DeleteFunc(slices.Clone(k.Topics), func(topic string) bool {
			// A pattern leaves out some topics that match. The log knows those that are read.
			_, read := l.TopicID(record.LogTopic(s.Prefix(), topic))
			return !slices.Contains(old.Kafka.Topics, topic) && (!read || !selected(topic))
		})
		samePattern := k.TopicsPattern == old.Kafka.TopicsPattern && slices.Equal(k.TopicsExclude, old.Kafka.TopicsExclude)
		fewer = fewer || (old.Kafka.TopicsPattern != "" && !samePattern) ||
			slices.ContainsFunc(old.Kafka.Topics, func(topic string) bool { return !slices.Contains(k.Topics, topic) })
		within := s.Within
		s.Kafka, s.Within = &k, func(topic string) bool { return selected(topic) && (within == nil || within(topic)) }
		if len(k.Topics) > 0 || k.TopicsPattern != "" {
			common = append(common, s)
		}
	}
	return common, fewer
}

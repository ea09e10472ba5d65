package config

import (
	"maps"
	"slices"
	"strings"

	"forebay/internal/record"
	"forebay/sinks"
)

// fillNeighbours tells each sink with a place for each topic which others have the same pattern.
func (c *Config) fillNeighbours() {
	names := slices.Sorted(maps.Keys(c.Sinks))
	for _, name := range names {
		sink := c.Sinks[name]
		pattern := sink.topicPattern()
		if pattern == "" {
			continue
		}
		n := &sinks.Neighbours{Gateway: c.Node.Gateway, Self: name}
		for _, other := range names {
			switch o := c.Sinks[other]; {
			case other == name || o.Kind() != sink.Kind() || !strings.EqualFold(o.topicPattern(), pattern):
			case mayMeet(sink.Selectors(), o.Selectors(), strings.Contains(pattern, "{receiver}")):
				n.Overlapping = append(n.Overlapping, other)
			default:
				n.Apart = append(n.Apart, other)
			}
		}
		sink.Neighbours = n
		c.Sinks[name] = sink
	}
}

func (s Sink) topicPattern() string {
	if settings, ok := s.Settings().(sinks.PatternSettings); ok {
		return settings.TopicPattern()
	}
	return ""
}

// mayMeet tells whether two lists of selectors can lead to one place. Databases may ignore case.
func mayMeet(a, b []string, byReceiver bool) bool {
	meet := func(x, y, all string) bool { return x == all || y == all || strings.EqualFold(x, y) }
	for _, x := range a {
		receiverX, topicX := record.SplitTopic(x)
		for _, y := range b {
			receiverY, topicY := record.SplitTopic(y)
			if meet(topicX, topicY, record.AllTopics) && (!byReceiver || meet(receiverX, receiverY, "")) {
				return true
			}
		}
	}
	return len(a) == 0 || len(b) == 0
}

package config

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"forebay/internal/record"
)

// Selectors joins the keys topics and receivers, in the form of record.SelectTopics. An empty list
// means everything.
func (s Sink) Selectors() []string {
	if len(s.Receivers) == 0 {
		return s.Topics
	}
	topics := s.Topics
	if len(topics) == 0 {
		topics = []string{record.AllTopics}
	}
	var list []string
	for _, topic := range topics {
		if receiver, _ := record.SplitTopic(topic); receiver != "" {
			list = append(list, topic)
			continue
		}
		for _, receiver := range s.Receivers {
			list = append(list, record.LogTopic(receiver, topic))
		}
	}
	return list
}

// MayGive reports whether the receiver can take in records of a topic.
func (s Source) MayGive(topic string) bool {
	return slices.Contains(s.NamedTopics(), topic) || (s.Kafka != nil && s.Kafka.Selects(topic))
}

// NamedTopics lists the receiver's topics, without those that only a pattern selects.
func (s Source) NamedTopics() []string {
	switch {
	case s.Kafka != nil:
		return s.Kafka.Topics
	case s.HTTP != nil:
		return s.PostedTopics()
	}
	return nil
}

// ExampleTopic returns the log's name of a topic that a sink gets, for a made-up record. It is ""
// if the configuration names none.
func (c *Config) ExampleTopic(sink string) string {
	s := c.Sinks[sink]
	wants := record.SelectTopics(s.Selectors())
	for _, named := range s.Topics {
		_, topic := record.SplitTopic(named)
		for _, from := range c.Sources() {
			if logged := record.LogTopic(from.Prefix(), topic); wants(logged) && from.MayGive(topic) {
				return logged
			}
		}
	}
	if len(s.Topics) > 0 {
		return s.Topics[0]
	}
	for _, from := range c.Sources() {
		for _, topic := range from.NamedTopics() {
			if logged := record.LogTopic(from.Prefix(), topic); wants == nil || wants(logged) {
				return logged
			}
		}
	}
	return ""
}

// UnreadTopics lists those topics of a sink that none of its receivers takes in.
func (c *Config) UnreadTopics(sink string) []string {
	s := c.Sinks[sink]
	return slices.DeleteFunc(slices.Clone(s.Topics), func(named string) bool {
		_, topic := record.SplitTopic(named)
		wants := record.SelectTopics(s.SelectorsOf(named))
		return slices.ContainsFunc(c.Sources(), func(from Source) bool {
			return wants(record.LogTopic(from.Prefix(), topic)) && from.MayGive(topic)
		})
	})
}

// SelectorsOf is Selectors for one of the sink's topics.
func (s Sink) SelectorsOf(topic string) []string {
	return Sink{Topics: []string{topic}, Receivers: s.Receivers}.Selectors()
}

// SinksOf names the sinks that get a topic of the log, sorted.
func (c *Config) SinksOf(topic string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.Sinks)), func(sink string) bool { return !c.SinkGets(sink)(topic) })
}

// SinkGets returns the test for the topics of the log that a sink is configured to get.
func (c *Config) SinkGets(sink string) func(topic string) bool {
	wants, none := record.SelectTopics(c.Sinks[sink].Selectors()), c.LettersOnly(sink)
	return func(topic string) bool { return !none && (wants == nil || wants(topic)) }
}

// TopicsKey names the key that says which topics are read, for a message.
func (c *Config) TopicsKey() string {
	if sources := c.Sources(); len(sources) == 1 && sources[0].Kafka != nil {
		return sources[0].Key("kafka.topics")
	}
	return "the receivers' topics setting"
}

// validateRoutes checks a sink's keys topics and receivers.
func (c *Config) validateRoutes(s Sink, report Report) {
	check := func(key, receiver string) {
		if _, known := c.Source(receiver); !known {
			var names []string
			for _, from := range c.Sources() {
				names = append(names, from.Name)
			}
			report(key, "unknown receiver %q; the configured receivers are %s", receiver, strings.Join(names, ", "))
		}
	}
	for i, receiver := range s.Receivers {
		check("receivers", receiver)
		if slices.Contains(s.Receivers[:i], receiver) {
			report("receivers", "%q is listed twice", receiver)
		}
	}
	var plain []string
	for _, named := range s.Topics {
		receiver, topic := record.SplitTopic(named)
		if receiver == "" {
			plain = append(plain, named)
			continue
		}
		check("topics", receiver)
		validateTopics([]string{topic}, report)
		if len(s.Receivers) > 0 && !slices.Contains(s.Receivers, receiver) {
			report("topics", "topic %q belongs to a receiver that is not in this sink's receivers list: add the receiver to that list", named)
		}
	}
	validateTopics(plain, report)
}

var (
	usesOffset   = regexp.MustCompile(`^\s*offset\s*$`)
	usesReceiver = regexp.MustCompile(`\breceiver\b`)
)

// warnOfEqualOffsets warns if a sink's columns use the offset but not the receiver. That is
// ambiguous when two receivers give the sink a topic of the same name.
func (c *Config) warnOfEqualOffsets(report Report) {
	for _, name := range slices.Sorted(maps.Keys(c.Sinks)) {
		s := c.Sinks[name]
		if s.Mapping == nil {
			continue
		}
		offset, receiver := false, false
		for _, column := range s.Mapping.Columns {
			offset = offset || usesOffset.MatchString(column.Value)
			receiver = receiver || usesReceiver.MatchString(column.Value)
		}
		if found := c.overlaps(name); offset && !receiver && len(found) > 0 {
			report("sinks."+name+".mapping.columns", "two receivers have a topic named %q, so topic, partition and offset do not identify a record uniquely: "+
				`add a column with value = "receiver", and include it in the key if there is one`, found[0].topic)
		}
	}
}

// warnOfOverlaps warns if two receivers bring one topic to one sink. Different brokers may still
// be one cluster, or its mirror. So only a sink that names both receivers is taken to mean it.
func (c *Config) warnOfOverlaps(report Report) {
	for _, name := range slices.Sorted(maps.Keys(c.Sinks)) {
		s := c.Sinks[name]
		for _, o := range c.overlaps(name) {
			named := func(from Source) bool {
				return slices.Contains(s.Receivers, from.Name) || slices.Contains(s.Topics, record.LogTopic(from.Name, o.topic))
			}
			const both = "receivers %s and %s both supply topic %q to this sink"
			switch {
			case o.a.sharesBrokerWith(o.b):
				report("sinks."+name, both+" from the same brokers, so the sink receives every record twice: "+
					"remove the topic from one receiver, or list only one of them in the sink's receivers key", o.a.Name, o.b.Name, o.topic)
			case !named(o.a) || !named(o.b):
				report("sinks."+name, both+", so the sink receives a record twice if both have it: "+
					"list only one of them in the sink's receivers key, or list both if their records differ", o.a.Name, o.b.Name, o.topic)
			}
		}
	}
}

// overlap is a topic, or a pattern of topics, that a sink gets from two receivers.
type overlap struct {
	topic string
	a, b  Source
}

// overlaps lists one overlap for each pair of receivers that has any. It tries the topics that the
// file names. It also tries each pattern as a name, which finds "orders-.*" within "orders.*".
func (c *Config) overlaps(sink string) (found []overlap) {
	selectors, gets := c.Sinks[sink].Selectors(), c.SinkGets(sink)
	sources := slices.DeleteFunc(slices.Clone(c.Sources()), func(from Source) bool { return !from.Feeds(selectors) })
	var topics []string
	for _, named := range c.Sinks[sink].Topics {
		_, topic := record.SplitTopic(named)
		topics = append(topics, topic)
	}
	for _, from := range sources {
		topics = append(topics, from.NamedTopics()...)
		if from.Kafka != nil && from.Kafka.TopicsPattern != "" {
			topics = append(topics, from.Kafka.TopicsPattern)
		}
	}
	brought := make([][]string, len(sources))
	for i, from := range sources {
		brought[i] = slices.DeleteFunc(from.among(topics), func(topic string) bool { return !gets(record.LogTopic(from.Prefix(), topic)) })
	}
	for i, a := range sources {
		for j := i + 1; j < len(sources); j++ {
			at := slices.IndexFunc(brought[i], func(topic string) bool { return slices.Contains(brought[j], topic) })
			if at >= 0 {
				found = append(found, overlap{brought[i][at], a, sources[j]})
			}
		}
	}
	return found
}

// among returns those of the topics and patterns that the receiver reads, in their order.
func (s Source) among(topics []string) []string {
	named := s.NamedTopics()
	selects := func(string) bool { return false }
	if s.Kafka != nil {
		matches := s.Kafka.Matcher()
		selects = func(topic string) bool {
			return (matches(topic) || topic == s.Kafka.TopicsPattern) && !slices.Contains(s.Kafka.TopicsExclude, topic)
		}
	}
	return slices.DeleteFunc(slices.Clone(topics), func(topic string) bool { return !slices.Contains(named, topic) && !selects(topic) })
}

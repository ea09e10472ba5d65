package config

import (
	"fmt"
	"slices"

	"forebay/sinks"
)

// tableValidator checks the tables of the sinks' kinds against the Kafka receivers.
type tableValidator struct {
	*Feeders
	builtIn map[string]bool
	// brokers lists the brokers of all receivers.
	brokers []string
}

func newTableValidator(feeders *Feeders, kinds Kinds) tableValidator {
	v := tableValidator{Feeders: feeders, builtIn: map[string]bool{}}
	for _, name := range kinds.builtInNames() {
		v.builtIn[name] = true
	}
	for _, from := range feeders.kafka {
		v.brokers = append(v.brokers, from.Kafka.Brokers...)
	}
	slices.Sort(v.brokers)
	v.brokers = slices.Compact(v.brokers)
	return v
}

// validate reports a problem only once, even if several receivers cause it.
func (v tableValidator) validate(table Table, setup sinks.Setup, report Report) {
	if len(v.kafka) == 0 {
		table.Settings.Validate(setup, report)
		return
	}
	said := map[[2]string]bool{}
	for _, from := range v.relevantTo(table, &setup.Mapping) {
		setup.Brokers, setup.Topics, setup.Table = from.Kafka.Brokers, from.Kafka.Topics, from.Key("kafka")
		table.Settings.Validate(setup, func(key, format string, args ...any) {
			text := fmt.Sprintf(format, args...)
			if !said[[2]string{key, text}] {
				said[[2]string{key, text}] = true
				report(key, format, args...)
			}
		})
	}
}

// relevantTo lists at least one Kafka receiver, and all on which a table's rules can depend.
// [sinks.Setup] promises all receivers to the kinds of other programs. The built-in kinds use a
// receiver only to detect that it consumes a topic that the sink writes.
func (v tableValidator) relevantTo(table Table, mapping *sinks.Mapping) []Source {
	writer, writesTopics := table.Settings.(sinks.TopicSettings)
	mapsTopic := slices.ContainsFunc(mapping.Columns, func(c sinks.Column) bool { return c.Name == "topic" })
	if !v.builtIn[table.Kind] || (writesTopics && mapsTopic) {
		return v.kafka
	}
	var readers []int
	if writesTopics {
		for _, topic := range writer.TopicsOn(v.brokers, mapping) {
			readers = append(readers, v.byTopic[topic]...)
		}
	}
	if relevant := slices.DeleteFunc(v.at(readers), func(s Source) bool { return s.Kafka == nil }); len(relevant) > 0 {
		return relevant
	}
	return v.kafka[:1]
}

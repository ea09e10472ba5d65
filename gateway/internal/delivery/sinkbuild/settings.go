package sinkbuild

import (
	"forebay/gateway/internal/config"
	"forebay/sinks"
	"forebay/sinks/mapping"
)

// WritesTopics tells whether a sink writes to Kafka. Its settings say so before it is built.
func WritesTopics(c *config.Sink) bool {
	_, writes := c.Settings().(sinks.TopicSettings)
	return writes
}

// UpdateRules returns those of [sinks.UpdateSettings]. ok is false for a kind that has none.
func UpdateRules(c *config.Sink) (rules map[string]string, ok bool) {
	settings, ok := c.Settings().(sinks.UpdateSettings)
	if !ok {
		return nil, false
	}
	return settings.UpdateRules(), true
}

// DeleteRules returns those of [sinks.DeleteSettings]. ok is false for a kind that never deletes.
func DeleteRules(c *config.Sink) (rules sinks.DeleteRules, ok bool) {
	settings, ok := c.Settings().(sinks.DeleteSettings)
	if !ok {
		return sinks.DeleteRules{}, false
	}
	return settings.DeleteRules(), true
}

// TombstoneWarning is [mapping.Program.TombstoneWarning] for a sink. It asks no registry.
func TombstoneWarning(c config.Sink) string {
	rules, deletes := DeleteRules(&c)
	if !deletes || c.Mapping == nil {
		return ""
	}
	program, err := mapping.Compile(*c.Mapping)
	if err != nil { // validation reports that
		return ""
	}
	return program.TombstoneWarning(rules.OnNil, rules.OfEvents)
}

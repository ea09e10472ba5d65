// Package topictables determines from a sink's settings which of its topics may write to the same table.
// A repair of some topics must not affect the rows of the others, so the rewind command and the
// audit's advice both depend on it. It performs no I/O.
package topictables

import (
	"reflect"
	"slices"
	"strings"

	"forebay/gateway/internal/config"
	"forebay/internal/record"
)

// Naming is the value of a sink's key table, or "" if its kind has no such key.
type Naming string

// NamingOf returns the naming of a sink of any kind.
func NamingOf(sink *config.Sink) Naming {
	settings := reflect.Indirect(reflect.ValueOf(sink.Settings()))
	if settings.Kind() != reflect.Struct {
		return ""
	}
	for _, field := range reflect.VisibleFields(settings.Type()) {
		if key, _, _ := strings.Cut(field.Tag.Get("toml"), ","); key == "table" && field.Type.Kind() == reflect.String {
			return Naming(settings.FieldByIndex(field.Index).String())
		}
	}
	return ""
}

// IsPattern reports whether the sink may have several tables.
func (n Naming) IsPattern() bool { return strings.Contains(string(n), "{") }

// IsKnown reports whether a record's topic determines its table. Otherwise only the records can show
// which topics share a table.
func (n Naming) IsKnown() bool { return n != "" && !strings.Contains(n.tableOf(""), "{") }

// Sharers returns those of the other topics that may write to a table of the selected topics. Topics have
// their names in the log.
func (n Naming) Sharers(selected, others []string) []string {
	if !n.IsKnown() {
		return others
	}
	tables := map[string]bool{}
	for _, topic := range selected {
		tables[n.tableOf(topic)] = true
	}
	return slices.DeleteFunc(slices.Clone(others), func(topic string) bool { return !tables[n.tableOf(topic)] })
}

// tableOf returns the same text for all names that some destination treats as one table.
func (n Naming) tableOf(logged string) string {
	_, topic := record.SplitTopic(logged)
	name := strings.NewReplacer("{topic}", topic, "{receiver}", record.ReceiverOf(logged)).Replace(string(n))
	return strings.NewReplacer(".", "_", "-", "_").Replace(strings.ToLower(name))
}

package crosstest

import (
	"fmt"
	"slices"

	"forebay/sinks"
	"forebay/sinks/registry/registrytest"
)

// MaxBatches is the greatest number of batches in a story.
const MaxBatches = versionCount

// The names of fields in a rough story.
const (
	// KeyField has the value of the record's key.
	KeyField = keyName
	// VersionField mostly grows from record to record.
	VersionField = sequenceName
	// FlagField is in only a few stories, where it collides with a softDelete column of that name.
	FlagField = "removed"
)

// Story is a scenario for a test that delivers the records itself.
type Story struct {
	// Name is unique, and is valid as the name of a topic, a sink and a table.
	Name string
	Seed uint64
	// Rough is true if the schema changes incompatibly, so that a sink may refuse records.
	Rough bool
	// Mapping reads the records. It names no registry.
	Mapping sinks.Mapping
	Table   Table
	// Fields lists the top-level fields of the first version, with their types in a mapping. The
	// type of a list of scalars ends with "[]".
	Fields []sinks.Column

	story *story
}

// Stories returns the stories of a seed for a sink, whose New is not used. They are the story that
// [Run] plays in each format, and up to four rough ones.
func Stories(seed uint64, sink Sink) (stories []Story) {
	add := func(prefix string, s *story, rough bool) {
		stories = append(stories, Story{
			Name: fmt.Sprintf("%s%s_%d", prefix, s.format.name, seed), Seed: seed, Rough: rough,
			Mapping: s.mapping(sink.Columns), Table: s.table(), Fields: s.firstFields(), story: s,
		})
	}
	for _, f := range formats() {
		if sink.reads(f) {
			add("", drawStory(seed, f, &sink), false)
		}
	}
	for _, f := range roughFormats(seed) {
		if sink.reads(f) {
			add("rough_", drawRoughStory(seed, f, &sink), true)
		}
	}
	return stories
}

// roughFormats returns JSON, Avro, Debezium and one of the other formats, which take turns.
func roughFormats(seed uint64) []*format {
	turns := []string{"connect", "protobuf", "jsonschema"}
	chosen := slices.DeleteFunc(formats(), func(f *format) bool {
		return f.name != "json" && f.name != "avro" && f.name != turns[seed%uint64(len(turns))]
	})
	return append(chosen, debezium())
}

// NewEncoder returns an encoder whose topic has the story's name.
func (s *Story) NewEncoder(registry *registrytest.Registry) *Encoder {
	return newEncoder(s.story, s.Name, registry)
}

// String describes the schema's versions and the batches.
func (s *Story) String() string { return s.story.String() }

func (s *story) firstFields() (fields []sinks.Column) {
	for _, f := range s.versions[0].fields {
		column := sinks.Column{Name: f.name, Type: columnType(f.dataType)}
		if f.kind == list && f.element.isScalar() {
			column.Type = columnType(f.element) + "[]"
		}
		fields = append(fields, column)
	}
	return fields
}

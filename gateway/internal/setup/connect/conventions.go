package connect

import (
	"strings"

	"forebay/gateway/internal/setup/tomldoc"
	"forebay/sinks"
)

// logicalTypes is a value of mapping.logicalTypes. It says which of a schema's types a connector
// stores as times, instead of as the numbers that represent them.
type logicalTypes string

const (
	// connectTypes are those of Connect itself, which is the default for a connector.
	connectTypes  logicalTypes = "connect"
	debeziumTypes logicalTypes = "debezium"
	timesAsNumber logicalTypes = "numbers"
	timesAsMillis logicalTypes = "millis"
)

func (t logicalTypes) storesNumbers() bool { return t == timesAsNumber || t == timesAsMillis }

func always(types logicalTypes) func(settings) logicalTypes {
	return func(settings) logicalTypes { return types }
}

// typesOfJDBC follows SQLite's driver, which stores each time as milliseconds.
func typesOfJDBC(s settings) logicalTypes {
	if address, _ := s.resolve("connection.url"); strings.HasPrefix(address, "jdbc:sqlite:") {
		return timesAsMillis
	}
	return connectTypes
}

func (f *family) typesFor(s settings) logicalTypes {
	switch {
	case f.logicalTypes != nil:
		return f.logicalTypes(s)
	case f.keepsJSON != nil && f.keepsJSON(s):
		return timesAsNumber
	}
	return connectTypes
}

// conventions returns the keys that make the whole sink treat values as the connector did, so that they
// also apply to fields that appear later.
func (p *pipeline) conventions(m *sinks.Mapping, to target) (keys entries) {
	set := func(isNeeded bool, key, value, reason string) {
		if isNeeded {
			keys.add(tomldoc.Text(key, value).Because(reason))
		}
	}
	hasSchema := m.HasEvents()
	set(hasSchema, "logicalTypes", string(p.types), "decode only the types that the connector decoded")
	keepsUnions := to.keepsUnions && p.row.delimiter == "" // Flatten dissolves Connect's struct
	hasUnions := p.value.format == protobuf || (p.value.format == avro && !keepsUnions)
	set(hasSchema && hasUnions, "unions", "connect", "one member for each branch, as in Connect")
	set(m.Fields == sinks.FieldsRegistry, "matchFields", "name", "the connector did not follow renamed fields")
	set(hasSchema && p.keys.overridesRow, "recordKey", "override", "the primary key comes from the record's key")
	set(hasSchema && !p.keys.overridesRow, "recordKey", "ignore", "do not add the key's fields to the row")
	set(hasSchema && to.parsesJSON, "jsonText", "document", "the database parses text for a JSON column")
	set(to.dropsOffsets, "timeOffsets", "drop", "PostgreSQL ignores the offset of text for a timestamp column")
	set(to.writesJSON && p.value.hasFields(), "fractions", "keep", "20.0 stays 20.0")
	return keys
}

// mayHave reports whether the values have a schema, and either the sample has a part that satisfies a condition,
// or there is no sample.
func (p *pipeline) mayHave(is func(*shape) bool) bool {
	return p.value.hasSchema() && (p.row.sample == nil || p.row.sample.contains(is))
}

// converterOptions returns the settings of the value's converter.
func (p *pipeline) converterOptions() settings {
	if p.has("value.converter") {
		return p.under("value.converter.")
	}
	return p.worker.under("value.converter.")
}

// noteDifferences reports what no setting of the mapping can reproduce. It relies on the sample only
// to leave out a note that is rarely needed.
func (p *pipeline) noteDifferences() {
	if p.value.format == avro || p.mayHave(func(s *shape) bool { return s.hasDefault }) {
		p.notef("If an optional field has a default in its schema, Forebay stores null as NULL. Connect stores the default instead, unless replace.null.with.default is false.")
	}
	if p.value.format == avro && strings.EqualFold(p.converterOptions().text("enhanced.avro.schema.support"), "true") {
		p.notef("Forebay names the branch of an Avro union without its namespace, whereas enhanced.avro.schema.support keeps the namespace.")
	}
	if p.value.format == protobuf {
		p.notef("Forebay writes Protobuf's wrapper types as their values, whereas Confluent's converter nests them by default.")
	}
	if p.value.format == jsonSchema {
		p.notef("Forebay writes the value of a JSON Schema's oneOf as it is, whereas Confluent's converter writes a struct with a member for each branch.")
	}
}

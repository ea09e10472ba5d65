// Package dialect holds the settings of a mapping that decide which values a schema gives: Forebay's
// own, or those that Kafka Connect's converters give to a sink connector.
package dialect

import (
	"cmp"

	"forebay/internal/base/setting"
	"forebay/sinks"
)

// Dialect is comparable. Its zero value has the defaults.
type Dialect struct {
	Types  Types
	Unions Unions
	// ByName is true if a field is identified only by its name in its own schema.
	ByName bool
}

// Types says which logical types are decoded.
type Types string

// The values of Types.
const (
	AllTypes Types = ""
	// ConnectTypes are Timestamp, Date, Time and Decimal.
	ConnectTypes Types = "connect"
	// DebeziumTypes are those and Debezium's own, as Debezium's JDBC connector decodes them.
	DebeziumTypes Types = "debezium"
	// ConnectNumbers decodes only Decimal, so that times are Connect's numbers.
	ConnectNumbers Types = "numbers"
)

// Millis is the value of logicalTypes that decodes like [ConnectNumbers]. The mapping then stores a row's dates
// as milliseconds.
const Millis = "millis"

// DecimalDigits returns the precision of a decimal for which a schema states some digits, or 0 if it states
// none. Sink connectors still store a decimal if there are none, so it gets the most digits that Parquet
// and Iceberg allow.
func DecimalDigits(t Types, stated int) int {
	const most = 38
	if stated == 0 && t != AllTypes {
		return most
	}
	return stated
}

// Unions is the form of a value that may have one of several types.
type Unions string

// The values of Unions.
const (
	PlainUnions  Unions = ""
	TaggedUnions Unions = "tagged"
	// ConnectUnions are structs with an optional member for each branch.
	ConnectUnions Unions = "connect"
)

// The spellings of the defaults, and of ByName.
const (
	allTypes    = "all"
	plainUnions = "plain"
	byHistory   = "history"
	byName      = "name"
)

// Of returns the dialect of a mapping.
func Of(m *sinks.Mapping) Dialect {
	d := Dialect{ByName: m.MatchFields == byName}
	switch m.LogicalTypes {
	case allTypes:
	case Millis:
		d.Types = ConnectNumbers
	default:
		d.Types = Types(m.LogicalTypes)
	}
	if m.Unions != plainUnions {
		d.Unions = Unions(m.Unions)
	}
	return d
}

// Check reports the invalid settings of a mapping's dialect.
func Check(m *sinks.Mapping, report setting.Report) {
	setting.OneOf(report, "logicalTypes", cmp.Or(m.LogicalTypes, allTypes), allTypes, string(DebeziumTypes), string(ConnectTypes), string(ConnectNumbers), Millis)
	setting.OneOf(report, "unions", cmp.Or(m.Unions, plainUnions), string(TaggedUnions), plainUnions, string(ConnectUnions))
	setting.OneOf(report, "matchFields", cmp.Or(m.MatchFields, byHistory), byHistory, byName)
	if m.HasFields() {
		return
	}
	const needsFields = `is %q, which requires fields or unwrap: set one of them, or remove this key`
	d := Of(m)
	if d.Types != AllTypes {
		report("logicalTypes", needsFields, m.LogicalTypes)
	}
	if d.Unions == ConnectUnions {
		report("unions", needsFields, m.Unions)
	}
	if d.ByName {
		report("matchFields", needsFields, m.MatchFields)
	}
}

package rest

import (
	"forebay/internal/base/setting"
	"forebay/sinks"
)

// Forbid reports an error if mapping.rest is set for a sink or a format without fixed columns. With
// mapping.schema the setting is allowed, because the schema fixes the members of a document, and
// the mapper fills the rest as one of them.
func Forbid(setup sinks.Setup, report setting.Report) {
	if setup.Mapping.Rest != "" && setup.Mapping.Schema == nil {
		report("", "does not support mapping.rest, because this sink has no fixed columns. Remove mapping.rest, which applies only to tables, Parquet, Avro and CSV")
	}
}

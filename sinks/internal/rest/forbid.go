package rest

import (
	"forebay/internal/base/setting"
	"forebay/sinks"
)

// Forbid reports mapping.rest for a kind or a format without fixed columns. A schema fixes the
// members of a document too, so the mapper then fills the rest as one of them.
func Forbid(setup sinks.Setup, report setting.Report) {
	if setup.Mapping.Rest != "" && setup.Mapping.Schema == nil {
		report("", "does not support mapping.rest, because this sink has no fixed columns. Remove mapping.rest, which applies only to tables, Parquet and CSV")
	}
}

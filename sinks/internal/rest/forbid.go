package rest

import (
	"forebay/internal/base/setting"
	"forebay/sinks"
)

// Forbid reports mapping.rest for a kind or a format without fixed columns.
func Forbid(setup sinks.Setup, report setting.Report) {
	if setup.Mapping.Rest != "" {
		report("", "has no fixed columns, so it needs no mapping.rest: leave that out. It is for tables, Parquet and CSV")
	}
}

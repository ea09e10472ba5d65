package status

import (
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/gateway/internal/delivery/topictables"
	"forebay/internal/readback"
)

// cannotFindRepeats reports whether a rewound sink is unable to confirm that the operator has deleted its
// rows, in which case a resume needs --accept-repeats. It does not query the destination.
func cannotFindRepeats(file *config.File, name string) bool {
	sink, err := sinkbuild.Quiet(file, name)
	switch {
	case err != nil: // the resume reports that
		return false
	case sink.Repair.Finder == nil:
		return true
	case sink.Repair.Table == nil:
		kind := file.Sinks[name].Kind()
		return kind == "iceberg" || kind == "clickhouse"
	}
	return sink.Repair.Table.Mode() != readback.Replaces && topictables.NamingOf(new(file.Sinks[name])).IsPattern()
}

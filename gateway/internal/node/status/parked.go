package status

import (
	"time"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/replicate"
)

// KeyingOf returns "" for a sink that only appends. It uses only the settings, so that the result is the
// same for a sink that is paused or cannot be opened.
func KeyingOf(sink *config.Sink) api.Keying {
	updates, _ := sinkbuild.UpdateRules(sink)
	deletes, _ := sinkbuild.DeleteRules(sink)
	switch {
	case len(updates) > 0:
		return api.KeyedAccumulate
	case sink.Kind() == "clickhouse":
		// The settings do not name the table's engine, but change events indicate a copy of a table.
		if sink.Mapping != nil && sink.Mapping.Unwrap != "" && sink.Mapping.Unwrap != "connect" {
			return api.KeyedMerge
		}
	case deletes.OfEvents || deletes.OnNil:
		return api.KeyedUpsert
	}
	return ""
}

// rewindTime returns the time at which a batch was cut, or nil if the sink cannot be rewound to it.
func rewindTime(lane *replicate.Lane, sink record.SinkState, seq uint64) *time.Time {
	batch, isKept := lane.Batch(seq)
	if !isKept || sink.Detached || seq < sink.Joined {
		return nil
	}
	return new(millis(batch.CutAt))
}

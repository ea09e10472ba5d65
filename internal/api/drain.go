package api

import (
	"slices"

	"forebay/internal/base/hold"
	"forebay/internal/notice"
)

// DrainOrder is the request body of drain. If no field is set, the request pauses ingestion.
type DrainOrder struct {
	// Continue advances a drain that has already started. The request is rejected if the drain has
	// been undone in the meantime.
	Continue bool `json:"continue,omitempty"`
	// Undo resumes ingestion.
	Undo bool `json:"undo,omitempty"`
	// DryRun reports what remains to be done, without changing anything.
	DryRun bool `json:"dryRun,omitempty"`
}

// Drain is the response of drain. It describes the progress of all lanes.
type Drain struct {
	DryRun bool `json:"dryRun"`
	// Drained is true if ingestion is paused, every sink has received all of its records, and the
	// offsets are committed to Kafka. It is never true in a dry run.
	Drained bool `json:"drained"`
	// Held is the number of lanes in which a drain has paused ingestion, out of the total in Lanes.
	Held  int `json:"held"`
	Lanes int `json:"lanes"`
	// Uncut is the number of records and dead letters that are not in a batch yet.
	Uncut int64 `json:"uncut"`
	// Sinks lists the sinks that have not finished, sorted by name.
	Sinks []DrainingSink `json:"sinks"`
	// Delays describes the operations that have failed and are being retried.
	Delays []string `json:"delays"`
	// Obstacles describes what an operator must do before the drain can finish.
	Obstacles []string `json:"obstacles"`
	Warnings  []string `json:"warnings"`
}

// DrainingSink is a sink that a drain is waiting for.
type DrainingSink struct {
	Name string `json:"name"`
	// Batches is the number of cut batches that the sink has not received, across all lanes.
	Batches uint64 `json:"batches"`
	// BackfillLeft is the number of offsets that a detached sink still has to fetch from Kafka.
	BackfillLeft *int64 `json:"backfillLeft,omitempty"`
}

// drained reports the lanes whose intake a drain holds.
func (d *diagnosis) drained() {
	var lanes []uint32
	n := notice.Notice{
		Code: notice.IntakeDrained, Message: "The gateway is drained",
		Next: "Run `forebay drain --undo` to resume ingestion, or `forebay drain` to confirm that the log has nothing left to deliver.",
	}
	for _, l := range d.status.Lanes {
		if l.Intake.HeldBy == hold.Drain {
			lanes = append(lanes, l.Lane)
		}
	}
	if len(lanes) == 0 {
		return
	}
	if slices.ContainsFunc(d.status.Lanes, func(l Lane) bool { return l.Batches.Active > 0 }) {
		n.Message = "The gateway is being drained"
	}
	n.Message += d.in(lanes) + ": ingestion is paused."
	d.add("", lanes, n)
}

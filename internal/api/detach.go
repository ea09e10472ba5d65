package api

import (
	"slices"
	"time"
)

// DetachOrder is the request body of sinks/NAME/detach.
type DetachOrder struct {
	DryRun bool `json:"dryRun,omitempty"`
	// AcceptMissing detaches the sink despite the risks listed in SinkDetached.Risks.
	AcceptMissing bool `json:"acceptMissing,omitempty"`
}

// SinkDetached is the response of sinks/NAME/detach.
type SinkDetached struct {
	Sink   string `json:"sink"`
	DryRun bool   `json:"dryRun"`
	// Batches is the number of batches that the log no longer retains for the sink.
	Batches uint64 `json:"batches"`
	// Offsets is the number of offsets that the sink has not received so far.
	Offsets int64 `json:"offsets"`
	// ExpiresAt is the time at which Kafka may delete the first of those offsets because of its
	// age.
	ExpiresAt *time.Time `json:"expiresAt,omitempty"`
	// Tombstones is present if one of the sink's topics is compacted.
	Tombstones *TombstoneDeadline `json:"tombstones,omitempty"`
	// Risks describes the records that the sink may never receive.
	Risks    []string `json:"risks"`
	Warnings []string `json:"warnings"`
}

// Add sums up the lanes.
func (d *SinkDetached) Add(lane SinkDetached) {
	d.Batches += lane.Batches
	d.Offsets += lane.Offsets
	if at := lane.ExpiresAt; at != nil && (d.ExpiresAt == nil || at.Before(*d.ExpiresAt)) {
		d.ExpiresAt = at
	}
	d.Tombstones = d.Tombstones.Earlier(lane.Tombstones)
	d.Risks = appendOnce(d.Risks, lane.Risks)
	d.Warnings = appendOnce(d.Warnings, lane.Warnings)
}

func appendOnce(list, more []string) []string {
	for _, text := range more {
		if !slices.Contains(list, text) {
			list = append(list, text)
		}
	}
	return list
}

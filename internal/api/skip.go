package api

import "fmt"

// Evidence says why a record counts as the cause of a sink's failure.
type Evidence string

// The kinds of evidence, strongest first.
const (
	// EvidenceRefused means that the sink has refused the record.
	EvidenceRefused Evidence = "refused"
	// EvidenceOthersPass means that it fails with an unknown error, while other records pass.
	EvidenceOthersPass Evidence = "othersPass"
	// EvidenceUntested means that it fails, and no other record could be tried.
	EvidenceUntested Evidence = "untested"
	// EvidenceOthersFail means that other records fail too, as in an outage.
	EvidenceOthersFail Evidence = "othersFail"
)

// Obstacle is the record that is blocking a sink in one lane.
type Obstacle struct {
	Lane uint32 `json:"lane"`
	// Cursor is the sink's cursor.
	Cursor    string `json:"cursor"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	// Count is the number of records in the batch that are known to fail, including this one.
	Count    int      `json:"count"`
	Evidence Evidence `json:"evidence"`
}

// Name returns the record's topic, partition and offset.
func (o Obstacle) Name() string { return fmt.Sprintf("%s/%d@%d", o.Topic, o.Partition, o.Offset) }

// SinkSkip is the request body for skipping the record that is blocking a sink.
type SinkSkip struct {
	Lane uint32 `json:"lane"`
	// Expect is the obstacle that a dry run or the status reported. If the sink is no longer
	// blocked by that obstacle, nothing is skipped.
	Expect *Obstacle `json:"expect,omitempty"`
	// All parks every record that the obstacle counts, instead of only the first.
	All bool `json:"all,omitempty"`
	// Force skips the record even if other records are failing too.
	Force  bool `json:"force,omitempty"`
	DryRun bool `json:"dryRun,omitempty"`
}

// SinkSkipped is the response to skipping a record.
type SinkSkipped struct {
	Obstacle Obstacle `json:"obstacle"`
	Reason   string   `json:"reason"`
	// Record contains the record's contents in a dry run.
	Record *Record `json:"record,omitempty"`
	// Parked is 0 in a dry run.
	Parked int `json:"parked"`
	// Listed replaces Parked during a backfill. Such records are not parked: they remain only in
	// Kafka, and are listed as gaps.
	Listed int `json:"listed,omitempty"`
}

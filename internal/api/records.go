package api

import "time"

// SeenRecord is a record from the log, which may be truncated.
type SeenRecord struct {
	Record
	// Batch is the batch that contains the record. The batch may not have been cut yet.
	Batch string `json:"batch"`
	// Bytes is the total size of the key, the value and the headers before truncation.
	Bytes int64 `json:"bytes"`
	// Clipped is true if the record or Row has been truncated.
	Clipped bool `json:"clipped,omitempty"`
	// Outcome is what the selected sink would do with the record: "written" (with Row), "leftOut",
	// or "refused" (with Reason). All three fields are omitted if no sink is selected. If the
	// mapping uses each or unwrap, "leftOut" also has a Reason, and Row may contain several lines.
	Outcome Outcome `json:"outcome,omitempty"`
	Row     []byte  `json:"row,omitempty"`
	Reason  string  `json:"reason,omitempty"`
}

// Outcome is what a sink would do with a record.
type Outcome string

// Outcomes.
const (
	OutcomeWritten Outcome = "written"
	OutcomeLeftOut Outcome = "leftOut"
	OutcomeRefused Outcome = "refused"
)

// BatchRecords contains the first records of a batch.
type BatchRecords struct {
	Records []SeenRecord `json:"records"`
}

// TopicRecords contains the newest records of a topic, in descending order of timestamp.
type TopicRecords struct {
	Records []SeenRecord `json:"records"`
	// Warnings explain why records may be missing.
	Warnings []string `json:"warnings,omitempty"`
}

// TailQuery holds the parameters of /api/v1/tail. Each may be "".
type TailQuery struct{ Topic, Sink, After string }

// Tail is the response of /api/v1/tail. The records of each lane appear in log order.
type Tail struct {
	Records []SeenRecord `json:"records"`
	// Next is the "after" parameter for the next request. It is valid on every node of the cluster.
	Next string `json:"next"`
	// More is true if the log already contains further records, so the client can send the next
	// request immediately.
	More bool `json:"more"`
	// Header is the header that precedes the sink's first row, for formats that have one.
	Header []byte `json:"header,omitempty"`
	// Missed lists the batches that were released from the log before the client had finished
	// reading them.
	Missed []MissedBatches `json:"missed,omitempty"`
	// Warnings explain why records may not arrive.
	Warnings []string `json:"warnings,omitempty"`
}

// MissedBatches is an inclusive range of batches in one lane.
type MissedBatches struct {
	First string `json:"first"`
	Last  string `json:"last"`
}

// Trace describes what happened to one offset, according to the responding node's log.
type Trace struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	// State is inLog, notRead, gap, noRecord, beforeLog, released or unknown. Detail explains the
	// state.
	State  TraceState `json:"state"`
	Detail string     `json:"detail"`
	// Passages lists the batches that contain the record, oldest first.
	Passages []Passage `json:"passages"`
	// Warnings explain why the response may be incomplete or out of date.
	Warnings []string `json:"warnings,omitempty"`
}

// TraceState says whether the log has a record, or why not.
type TraceState string

// States of a trace. docs/records.md explains them.
const (
	TraceInLog     TraceState = "inLog"
	TraceNotRead   TraceState = "notRead"
	TraceGap       TraceState = "gap"
	TraceNoRecord  TraceState = "noRecord"
	TraceBeforeLog TraceState = "beforeLog"
	TraceReleased  TraceState = "released"
	TraceUnknown   TraceState = "unknown"
)

// Passage describes the occurrence of a record in one batch.
type Passage struct {
	// Batch is "" for a dead letter or a redriven record that is not in a batch yet.
	Batch string `json:"batch"`
	// CutAt is null if the batch has not been cut yet or has been released.
	CutAt *time.Time `json:"cutAt"`
	// As is "deadLetter" or "redriven" if the batch carries the record for only one sink.
	As Fate `json:"as,omitempty"`
	// Record is null if the batch has been released.
	Record *SeenRecord `json:"record"`
	Sinks  []SinkFate  `json:"sinks"`
}

// SinkFate describes what happened to a record at one sink.
type SinkFate struct {
	Sink string `json:"sink"`
	// Fate is written, waiting, filtered, notRouted, parked, redriven, dropped, deadLetter,
	// refused, beforeStart, adopted or unknown. Detail explains the outcome.
	Fate   Fate   `json:"fate"`
	Detail string `json:"detail"`
}

// Fate is the value of SinkFate.Fate.
type Fate string

// Fates. docs/records.md explains them.
const (
	FateWritten     Fate = "written"
	FateWaiting     Fate = "waiting"
	FateFiltered    Fate = "filtered"
	FateNotRouted   Fate = "notRouted"
	FateParked      Fate = "parked"
	FateRedriven    Fate = "redriven"
	FateDropped     Fate = "dropped"
	FateDeadLetter  Fate = "deadLetter"
	FateRefused     Fate = "refused"
	FateBeforeStart Fate = "beforeStart"
	FateAdopted     Fate = "adopted"
	FateUnknown     Fate = "unknown"
)

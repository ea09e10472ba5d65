package api

import "time"

// SeenRecord is a record of the log, or its beginning.
type SeenRecord struct {
	Record
	// Batch may still be open.
	Batch string `json:"batch"`
	// Bytes is the size of the whole key, value and headers.
	Bytes int64 `json:"bytes"`
	// Clipped says that the end of the record, or of Row, is missing here.
	Clipped bool `json:"clipped,omitempty"`
	// Outcome is what the chosen sink would do: "written" with Row, "leftOut", or "refused" with
	// Reason. All three fields are left out if no sink is chosen.
	// Under each or unwrap, "leftOut" has a Reason too, and Row may have several lines.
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

// BatchRecords holds the first records of a batch.
type BatchRecords struct {
	Records []SeenRecord `json:"records"`
}

// TopicRecords holds the newest records of a topic, by falling timestamp.
type TopicRecords struct {
	Records []SeenRecord `json:"records"`
	// Warnings say why records may be missing.
	Warnings []string `json:"warnings,omitempty"`
}

// TailQuery holds the parameters of /api/v1/tail. Each may be "".
type TailQuery struct{ Topic, Sink, After string }

// Tail is /api/v1/tail. The records of one lane are in the order of its log.
type Tail struct {
	Records []SeenRecord `json:"records"`
	// Next is the "after" of the next request. Every node of the cluster takes it.
	Next string `json:"next"`
	// More says that the log has more already, so the next request need not wait.
	More bool `json:"more"`
	// Header stands before the sink's first row, in formats that have one.
	Header []byte `json:"header,omitempty"`
	// Missed lists the batches that left the log before the reader had got to their end.
	Missed []MissedBatches `json:"missed,omitempty"`
	// Warnings say why records may not come.
	Warnings []string `json:"warnings,omitempty"`
}

// MissedBatches is a range of one lane's batches, both ends included.
type MissedBatches struct {
	First string `json:"first"`
	Last  string `json:"last"`
}

// Trace says what became of one offset, as far as the answering node's log knows.
type Trace struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	// State is inLog, notRead, gap, noRecord, beforeLog, released or unknown. Detail explains it.
	State  TraceState `json:"state"`
	Detail string     `json:"detail"`
	// Passages lists the batches that carry the record, oldest first.
	Passages []Passage `json:"passages"`
	// Warnings say why the answer may be incomplete or out of date.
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

// Passage is a record in one batch.
type Passage struct {
	// Batch is "" for a dead letter or a redriven record that no batch has taken yet.
	Batch string `json:"batch"`
	// CutAt is null if the batch is open or released.
	CutAt *time.Time `json:"cutAt"`
	// As is "deadLetter" or "redriven" if the batch carries the record for one sink alone.
	As Fate `json:"as,omitempty"`
	// Record is null if the batch is released.
	Record *SeenRecord `json:"record"`
	Sinks  []SinkFate  `json:"sinks"`
}

// SinkFate is what became of a record at one sink.
type SinkFate struct {
	Sink string `json:"sink"`
	// Fate is written, waiting, filtered, notRouted, parked, redriven, dropped, deadLetter,
	// refused, beforeStart, adopted or unknown. Detail explains it.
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

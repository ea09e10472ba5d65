package api

import (
	"cmp"
	"slices"
	"time"
)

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

// Decoded contains the parts of a record that have a schema. A part is omitted if it needs no
// decoding, such as plain text or JSON, or if its format is unknown.
type Decoded struct {
	Key   *DecodedPart `json:"key,omitempty"`
	Value *DecodedPart `json:"value,omitempty"`
}

// DecodedPart is a key or value that has been decoded, or the reason why that failed.
type DecodedPart struct {
	// Text is the content as a JSON document, before the transforms of any sink.
	Text string `json:"text,omitempty"`
	// Clipped is true if Text has been truncated.
	Clipped bool `json:"clipped,omitempty"`
	// Format is "Avro", "Protobuf", "JSON Schema" or "Kafka Connect JSON".
	Format string `json:"format,omitempty"`
	// SchemaID is the ID or GUID of the schema, if it comes from a schema registry.
	SchemaID string `json:"schemaID,omitempty"`
	// Error explains why the part could not be decoded. The other fields are then omitted.
	Error string `json:"error,omitempty"`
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

// TailQuery holds the parameters of /api/v1/tail. Each is optional.
type TailQuery struct {
	Topic, Sink, After string
	Decode             bool
}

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

// The number of matches in one response of /api/v1/search.
const (
	DefaultSearchLimit = 10
	MaxSearchLimit     = 100
)

// SearchQuery holds the parameters of /api/v1/search. Without Key and Where, every record matches.
type SearchQuery struct {
	Key, Where, Topic string
	// Since and Until select batches by the time of their cut. The zero time sets no bound.
	Since, Until time.Time
	Limit        int
	After        string
	Decode       bool
}

// Search is the response of /api/v1/search. It covers one section of the log, and the client requests
// further sections until Next is "" or it has enough matches.
type Search struct {
	// Matches lists the records that were found in this section, newest first.
	Matches []Trace `json:"matches"`
	SearchCounts
	// Next is the "after" parameter for the next request, or "" if the search is complete. It is valid
	// on every node of the cluster.
	Next string `json:"next"`
	// Progress estimates the share of the whole search that is complete, from 0 to 1.
	Progress float64 `json:"progress"`
	// Reached is the time of the newest batch that remains to be searched. It is omitted if the search
	// is complete, or if that batch has not been cut yet.
	Reached *time.Time `json:"reached,omitempty"`
	// Warnings explain why records may be missing.
	Warnings []string `json:"warnings,omitempty"`
}

// SearchCounts counts the records that a search has read.
type SearchCounts struct {
	// Searched counts all records that were read, including those in Keyless and Unchecked.
	Searched int64 `json:"searched"`
	// Keyless counts the records that have no key, in a search by key.
	Keyless int64 `json:"keyless"`
	// Unchecked counts the records that may match, but could not be decoded or evaluated.
	// WhyUnchecked has the position of one such record, and the reason.
	Unchecked    int64  `json:"unchecked"`
	WhyUnchecked string `json:"whyUnchecked,omitempty"`
}

// Add extends a search with its next section.
func (s *Search) Add(section Search) {
	s.Matches = append(s.Matches, section.Matches...)
	s.Searched += section.Searched
	s.Keyless += section.Keyless
	s.Unchecked += section.Unchecked
	s.WhyUnchecked = cmp.Or(s.WhyUnchecked, section.WhyUnchecked)
	s.Next, s.Progress, s.Reached = section.Next, section.Progress, section.Reached
	for _, warning := range section.Warnings {
		if !slices.Contains(s.Warnings, warning) {
			s.Warnings = append(s.Warnings, warning)
		}
	}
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

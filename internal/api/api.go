// Package api defines the requests, responses and errors of the HTTP API, together with the pure
// functions that interpret a response, such as [Diagnose]. The server and the client share these
// functions. The package performs no I/O.
//
// The JSON form of these types is a released interface: you may add fields, but you must never
// rename or remove one. The comments of the types and their fields are published as the
// descriptions in openapi.json.
package api

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"forebay/internal/notice"
	"forebay/internal/record"
)

// OneLine returns the text of an error with each line break replaced by "; ". Joined errors have
// such line breaks.
func OneLine(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }

// The server maps these errors to HTTP statuses.
var (
	ErrNotFound  = errors.New("not found")                       // 404
	ErrConflict  = errors.New("conflict with the current state") // 409
	ErrNotLeader = errors.New("service unavailable")             // 503
	ErrInvalid   = errors.New("invalid argument")                // 400
	// ErrNothingToDo is a conflict in which a command does not apply to its sink.
	ErrNothingToDo = fmt.Errorf("%w: nothing to do", ErrConflict)
)

// Status is the response of /api/v1/status. Later releases may add fields, but never rename them.
type Status struct {
	Gateway string   `json:"gateway"`
	Node    string   `json:"node"`
	Version string   `json:"version"`
	LogID   string   `json:"logId"`
	Ready   bool     `json:"ready"`
	Reasons []string `json:"reasons"`
	// Problems lists everything that is wrong, most severe first. The server derives it from the
	// other fields.
	Problems []Finding `json:"problems"`
	// Acknowledged lists the warnings that are not in Problems because the setting "acknowledge" of
	// their sink names their code.
	Acknowledged []Finding `json:"acknowledged,omitempty"`
	Lanes        []Lane    `json:"lanes"`
	// Config describes the active configuration, including the rate limits that override the
	// configuration file. A node running 0.2 omits it.
	Config *ConfigStatus `json:"config,omitempty"`
	// RefusedPosts lists the requests that the HTTP receivers of all nodes have recently rejected.
	RefusedPosts []RefusedPosts `json:"refusedPosts,omitempty"`
	// CSVWarnings lists the topics for which CSV received over HTTP, on any node, may have been
	// misinterpreted.
	CSVWarnings []CSVWarning `json:"csvWarnings,omitempty"`
	// GivenUp lists the losses and duplicates that were accepted during adoptions, oldest first.
	GivenUp []GivenUp `json:"givenUp,omitempty"`
	// Warnings are what the nodes report about themselves and about the whole gateway. Nodes older
	// than 0.7 report none.
	Warnings []NodeWarning `json:"warnings,omitempty"`
}

// NodeWarning is a notice that concerns neither a single lane nor a single sink.
type NodeWarning struct {
	// Node is the affected node. It is omitted if the notice concerns the whole gateway.
	Node string `json:"node,omitempty"`
	notice.Notice
}

// GivenUp describes missing or duplicated records that an operator accepted during an adoption.
type GivenUp struct {
	// At is the time of the adoption.
	At time.Time `json:"at"`
	// Kind is "missing" or "repeats".
	Kind GivenUpKind `json:"kind"`
	// Text is the message that the adoption printed.
	Text string `json:"text"`
}

// GivenUpKind says whether records may be missing, or may have come twice.
type GivenUpKind string

// The kinds of GivenUp.
const (
	GivenUpMissing GivenUpKind = "missing"
	GivenUpRepeats GivenUpKind = "repeats"
)

// Lane is the status of one lane. Role and Closed describe the responding node. All other fields
// are reported by the node named in From, which in a cluster is the lane's leader if it is
// reachable.
type Lane struct {
	Lane   uint32 `json:"lane"`
	Role   string `json:"role"`
	Leader string `json:"leader"`
	Term   uint64 `json:"term"`
	// Preferred is the node that leads the lane when the cluster is healthy. It is "" on a single
	// node.
	Preferred string `json:"preferred,omitempty"`
	From      string `json:"from,omitempty"`
	// Problem explains why the lane is stalled, what is damaged in its log, or why From is not its
	// leader. It is "" if the lane is healthy.
	Problem string `json:"problem,omitempty"`
	// Closed explains why the responding node's replica is not open. It is "" if the replica is
	// open.
	Closed     string      `json:"closed,omitempty"`
	Log        Log         `json:"log"`
	Intake     Intake      `json:"intake"`
	Batches    Batches     `json:"batches"`
	Sinks      []Sink      `json:"sinks"`
	Partitions []Partition `json:"partitions"`
	// Receivers is omitted if the gateway's only receiver is the one in [receiver.kafka].
	Receivers []Receiver `json:"receivers,omitempty"`
	// Warnings are the risks that concern the whole lane. Nodes older than 0.7 report none.
	Warnings []notice.Notice `json:"warnings,omitempty"`
}

// Kinds of receivers.
const (
	ReceiverKafka = "kafka"
	ReceiverHTTP  = "http"
)

// Receiver is one receiver's share of a lane's ingestion. Its fields have the same meaning as in
// Intake.
type Receiver struct {
	Name             string  `json:"name"`
	Kind             string  `json:"kind"`
	RecordsPerSecond float64 `json:"recordsPerSecond"`
	BytesPerSecond   float64 `json:"bytesPerSecond"`
	Limit            int64   `json:"limit"`
	HeldBy           string  `json:"heldBy"`
	Problem          string  `json:"problem,omitempty"`
}

// Log contains the entry indexes of a lane's log and the log's size on disk.
type Log struct {
	First uint64 `json:"first"`
	Last  uint64 `json:"last"`
	Floor uint64 `json:"floor"`
	Bytes int64  `json:"bytes"`
	// Reach is omitted for a closed lane, and by nodes older than 0.4.
	Reach *Reach `json:"reach,omitempty"`
}

// Intake describes the ingestion of records into one lane.
type Intake struct {
	RecordsPerSecond float64 `json:"recordsPerSecond"`
	BytesPerSecond   float64 `json:"bytesPerSecond"`
	// Limit is the rate limit of the entire gateway, in records per second. Zero means no limit.
	Limit int64 `json:"limit"`
	// Share is this lane's fraction of Limit, from 0 to 1, in proportion to its number of
	// partitions. It is 0 on a node that does not lead the lane.
	Share float64 `json:"share"`
	// HeldBy names what is throttling or pausing ingestion. It is "" if nothing is.
	HeldBy string `json:"heldBy"`
	// Backpressure is present only while backpressure limits the lane.
	Backpressure *Backpressure `json:"backpressure,omitempty"`
	// Problem explains why the lane's receiver cannot work. It is "" if the receiver is healthy.
	Problem string `json:"problem,omitempty"`
	// Narrowed splits Problem into its parts. It is present only while a reload is delaying the
	// consumption of some topics.
	Narrowed *Narrowed `json:"narrowed,omitempty"`
}

// Narrowed describes a lane that is consuming fewer topics than are configured.
type Narrowed struct {
	// Reason explains what the remaining topics are waiting for.
	Reason string `json:"reason"`
	// Trouble describes any other problem of the receivers. It is omitted if there is none.
	Trouble string `json:"trouble,omitempty"`
}

// Backpressure is the limit that the sinks impose on ingestion, in records per second.
type Backpressure struct {
	// Rate is the limit for the entire gateway, and LaneRate is this lane's share of it. Rate is 0
	// while another lane has no limit or its limit is unknown.
	Rate     float64 `json:"rate"`
	LaneRate float64 `json:"laneRate"`
	// Sink is the slowest active sink. It is "" while no sink is active.
	Sink string `json:"sink"`
	// Measured is false until that sink has delivered a batch. Until then, initialRate applies.
	Measured bool `json:"measured"`
}

// Batches reports the most recently cut batch and the number of batches that at least one sink
// still needs.
type Batches struct {
	LastCut string `json:"lastCut"`
	Active  int    `json:"active"`
	// IntervalSeconds is the value of batch.interval. A node running 0.2 reports neither this field
	// nor Sink.Behind.
	IntervalSeconds float64 `json:"intervalSeconds"`
}

// Sink is the progress of one sink. Configured is false for a sink that has been removed from the
// configuration but still prevents the log's floor from advancing.
type Sink struct {
	Name        string     `json:"name"`
	Cursor      string     `json:"cursor"`
	State       string     `json:"state"`
	Retries     int        `json:"retries"`
	LastError   string     `json:"lastError"`
	LastSuccess *time.Time `json:"lastSuccess,omitempty"`
	// Parked is the total number of records that the sink has ever parked. It does not decrease
	// when records are redriven or discarded.
	Parked     int64 `json:"parked"`
	Dropped    int64 `json:"dropped"`
	Configured bool  `json:"configured"`
	// Sent is the number of dead letters that this sink has sent to another sink. Redriven is the
	// number of parked records that were redriven to this sink. Each is omitted while it is 0.
	Sent     int64 `json:"sent,omitempty"`
	Redriven int64 `json:"redriven,omitempty"`
	// Behind is the number of batches that are waiting for the sink, and BehindSeconds is the age
	// of the oldest one. For a healthy sink that gathers batches, BehindSeconds includes only the
	// time beyond gather.time.
	Behind        uint64  `json:"behind"`
	BehindSeconds float64 `json:"behindSeconds"`
	// GathersUntil is the latest time at which the "gathering" state ends.
	GathersUntil *time.Time `json:"gathersUntil,omitempty"`
	// HeldBy is "maxRate" while the sink's rate limit is delaying its next batch.
	HeldBy string `json:"heldBy,omitempty"`
	// Counts is present only if the lane's leader responds and runs 0.4 or later.
	Counts *SinkCounts `json:"counts,omitempty"`
	// Columns is present if the sink has columns and has written rows since it was opened.
	Columns *SinkColumns `json:"columns,omitempty"`
	// Warnings are the risks that the sink or its mapping has detected. Notices has the same warnings
	// as plain text, and is all that a node older than 0.7 reports.
	Warnings []notice.Notice `json:"warnings,omitempty"`
	Notices  []string        `json:"notices,omitempty"`
	// Acknowledge is the sink's setting of that name.
	Acknowledge []notice.Code `json:"acknowledge,omitempty"`
	// Refusing is present while the sink has refused most of its recent records.
	Refusing *SinkRefusing `json:"refusing,omitempty"`
	// ParkedNow is present while the sink has parked records. Nodes older than 0.7 omit it.
	ParkedNow *SinkParked `json:"parkedNow,omitempty"`
	// Skipped is the number of records that the sink's backfills have skipped because they could not
	// park them, and that no later backfill has redelivered.
	Skipped int64 `json:"skipped,omitempty"`
	// Audit is present only in lane 0, whose leader runs the continuous audit for all lanes.
	Audit *SinkAudit `json:"audit,omitempty"`
	// Rewind is present from the start of a rewind until the sink has reached its previous cursor.
	Rewind *SinkRewind `json:"rewind,omitempty"`
	// Backfill is present while the sink is detached from the log. During that time, Cursor refers
	// to backfill chunks instead of the log's batches.
	Backfill *SinkBackfill `json:"backfill,omitempty"`
	// MissedDeletes is present if a backfill of a compacted topic did not finish by its deadline, until
	// the rows that may remain have been dealt with.
	MissedDeletes *TombstoneDeadline `json:"missedDeletes,omitempty"`
	// UnlistedGapOffsets is the number of offsets that the sink's backfills have skipped in
	// addition to those in the list of gaps.
	UnlistedGapOffsets int64 `json:"unlistedGapOffsets,omitempty"`
	// AheadOfLog is the number of offsets that the sink already had at the time of an adoption, and
	// that the log has not yet consumed again. Until the log catches up, the sink receives no new
	// records from those partitions.
	AheadOfLog int64 `json:"aheadOfLog,omitempty"`
	// Obstacle is the record that is blocking the sink. It is omitted if other records are failing
	// too.
	Obstacle *Obstacle `json:"obstacle,omitempty"`
}

// SinkRefusing describes the recent records of a sink that has refused most of them.
type SinkRefusing struct {
	// Records is the number of recent records that the sink has either accepted or refused.
	Records int64 `json:"records"`
	Refused int64 `json:"refused"`
	// Reason explains why the most recent record was refused.
	Reason string `json:"reason"`
}

// SinkParked describes the records that a sink has parked, and that are neither redriven nor discarded.
type SinkParked struct {
	Records int64 `json:"records"`
	// Since is the time at which the batch of the first record was cut. It is omitted if a rewind can
	// no longer reach that batch.
	Since *time.Time `json:"since,omitempty"`
	// Keyed is "upsert", "accumulate" or "merge" if the sink keeps rows by key. It is omitted if the
	// sink only appends.
	Keyed Keying `json:"keyed,omitempty"`
}

// Keying says how a destination applies a record to the row of its key.
type Keying string

const (
	// KeyedUpsert replaces or deletes the row, so a redrive compares each record with the later ones.
	KeyedUpsert Keying = "upsert"
	// KeyedAccumulate combines the record with the row.
	KeyedAccumulate Keying = "accumulate"
	// KeyedMerge inserts another row, and leaves it to the table's engine to keep the newest one.
	KeyedMerge Keying = "merge"
)

// SinkCounts breaks down the records delivered to a sink by whether its mapping wrote or excluded
// them.
type SinkCounts struct {
	Written int64 `json:"written"`
	LeftOut int64 `json:"leftOut"`
	// Since is the time at which counting started, which is when the lane's leader last started the
	// sink.
	Since time.Time `json:"since"`
	// Partial is true if the sink may have delivered records before that time.
	Partial bool `json:"partial,omitempty"`
}

// Partition is the ingestion state of one partition. End is -1 if it is unknown.
type Partition struct {
	// Receiver is set whenever Lane.Receivers is. Topic has the form "receiver:topic", except for
	// topics of the default receiver. All other responses name topics in the same way.
	Receiver  string `json:"receiver,omitempty"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Next      int64  `json:"next"`
	End       int64  `json:"end"`
	State     string `json:"state"`
	Detail    string `json:"detail,omitempty"`
}

// BatchPage is the response of /api/v1/batches. Next is the "before" parameter for the next page,
// and is null on the last page.
type BatchPage struct {
	Batches []Batch `json:"batches"`
	Next    *uint64 `json:"next"`
}

// Batch describes a batch that has been cut.
type Batch struct {
	ID      string         `json:"id"`
	Lane    uint32         `json:"lane"`
	Seq     uint64         `json:"seq"`
	CutAt   time.Time      `json:"cutAt"`
	Records int64          `json:"records"`
	Bytes   int64          `json:"bytes"`
	Ranges  []record.Range `json:"ranges"`
	Sinks   []BatchSink    `json:"sinks"`
	// Letters counts the dead letters and redriven records that the batch carries for individual
	// sinks. They are not included in Records and Bytes.
	Letters []record.LetterCount `json:"letters,omitempty"`
}

// BatchSink describes the delivery of a batch to one sink. Each time is null until the
// corresponding event has occurred.
type BatchSink struct {
	Name      string     `json:"name"`
	State     string     `json:"state"`
	Attempts  int        `json:"attempts"`
	StartedAt *time.Time `json:"startedAt"`
	DoneAt    *time.Time `json:"doneAt"`
	Error     string     `json:"error"`
}

// Parked describes a parked record, without its contents.
type Parked struct {
	Lane      uint32    `json:"lane"`
	ID        uint64    `json:"id"`
	Sink      string    `json:"sink"`
	Batch     string    `json:"batch"`
	Topic     string    `json:"topic"`
	Partition int32     `json:"partition"`
	Offset    int64     `json:"offset"`
	Reason    string    `json:"reason"`
	Bytes     int64     `json:"bytes"`
	At        time.Time `json:"at"`
}

// Gap is an inclusive range of offsets that were never received. A gap with Pending set has not
// been recorded yet, because it is waiting for an operator to skip it.
type Gap struct {
	Lane      uint32     `json:"lane"`
	Topic     string     `json:"topic"`
	Partition int32      `json:"partition"`
	First     int64      `json:"first"`
	Last      int64      `json:"last"`
	Reason    string     `json:"reason"`
	At        *time.Time `json:"at"`
	Pending   bool       `json:"pending"`
	// Rewound marks a range that is not really a gap: the log contains these records, but either
	// Kafka lost them or an operator requested that they be consumed again.
	Rewound bool `json:"rewound,omitempty"`
	// Sink is present if the range is missing from only that sink, because its backfill skipped the
	// range.
	Sink string `json:"sink,omitempty"`
}

// ReasonSetBack is the reason of a Rewound range that an operator had read again.
const ReasonSetBack = "setBack"

// Record is the API representation of a record. Byte strings are encoded as base64, and absent
// values are null.
type Record struct {
	Topic     string      `json:"topic"`
	Partition int32       `json:"partition"`
	Offset    int64       `json:"offset"`
	Timestamp int64       `json:"timestamp"`
	Key       []byte      `json:"key"`
	Value     []byte      `json:"value"`
	Headers   [][2][]byte `json:"headers"`
	// Decoded is present only if the request has the parameter decode. A node before version 0.7
	// always omits it.
	Decoded *Decoded `json:"decoded,omitempty"`
}

// ShowRecord converts a record for the API.
func ShowRecord(r record.Record) Record {
	shown := Record{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, Timestamp: r.Timestamp, Key: r.Key, Value: r.Value, Headers: [][2][]byte{}}
	for _, h := range r.Headers {
		shown.Headers = append(shown.Headers, [2][]byte{h.Key, h.Value})
	}
	return shown
}

// SinkRemoval is the request body for removing a sink. GivesUpFrom is the first batch that the sink
// will never receive, and must match the sink's cursor.
type SinkRemoval struct {
	GivesUpFrom string `json:"givesUpFrom"`
	// AcceptRepeats allows the removal of a sink that has been rewound and is waiting to be
	// resumed.
	AcceptRepeats bool `json:"acceptRepeats,omitempty"`
}

// SinkResumption is the optional request body for resuming a sink.
type SinkResumption struct {
	// AcceptMissing abandons the previously delivered batches that are missing from the
	// destination.
	AcceptMissing bool `json:"acceptMissing,omitempty"`
	// AcceptRepeats resumes a rewound sink even though its destination still contains the records
	// that will be redelivered.
	AcceptRepeats bool `json:"acceptRepeats,omitempty"`
	// AcceptRefusals allows a rewound sink to drop records that it had previously accepted.
	AcceptRefusals bool `json:"acceptRefusals,omitempty"`
}

// SinkResumed is the response to resuming a sink.
type SinkResumed struct {
	Warnings []string `json:"warnings,omitempty"`
}

// ResumePreview reports what resuming a sink would do.
type ResumePreview struct {
	Sink string `json:"sink"`
	// DryRun is always true.
	DryRun bool `json:"dryRun"`
	// Paused is true if the sink is currently paused in at least one lane.
	Paused bool `json:"paused"`
	// Batches is the number of batches in the log that are waiting for the sink.
	Batches uint64 `json:"batches"`
	// FromKafka is true if the sink would backfill its next records from Kafka.
	FromKafka bool `json:"fromKafka"`
	// NewMapping is true if the sink would switch to a changed mapping in the configuration file.
	NewMapping bool     `json:"newMapping"`
	Warnings   []string `json:"warnings"`
}

// Discard is the request body of parked/discard. Set either IDs or All.
type Discard struct {
	Lane uint32   `json:"lane"`
	IDs  []uint64 `json:"ids,omitempty"`
	// All selects all parked records in the lane or, if Sink is set, all parked records of that
	// sink in the lane.
	All  bool   `json:"all,omitempty"`
	Sink string `json:"sink,omitempty"`
}

// Discarded is the response of parked/discard.
type Discarded struct {
	Count int `json:"count"`
}

// Skip is the request body of gaps/skip. Topic and Partition are both required; Partition does not
// default to 0.
type Skip struct {
	Topic     string `json:"topic"`
	Partition *int32 `json:"partition"`
	// DryRun returns the gap that would be skipped, without skipping it.
	DryRun bool `json:"dryRun,omitempty"`
}

// AcceptCluster is the request body of receiver/accept-cluster.
type AcceptCluster struct {
	Cluster string `json:"cluster"`
}

// Problem is the body of every error response.
type Problem struct {
	Error string `json:"error"`
	// NothingToDo is true if a rewind or a backfill was rejected because it selects none of the sink's records.
	NothingToDo bool `json:"nothingToDo,omitempty"`
	// Known contains the items that could be retrieved if a list is incomplete.
	Known json.RawMessage `json:"known,omitempty"`
}

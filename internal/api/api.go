// Package api has the requests, answers and errors of the HTTP API, and the pure functions that
// judge an answer. Server and client both use those. The package does no I/O.
//
// The JSON of these types is released: add fields, and never rename or remove one.
package api

import (
	"encoding/json"
	"errors"
	"strings"
	"time"

	"forebay/internal/record"
)

// OneLine returns the text of an error with each line break replaced by "; ". Joined errors have
// such line breaks.
func OneLine(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }

// The server maps these errors to HTTP statuses.
var (
	ErrNotFound  = errors.New("not found")        // 404
	ErrConflict  = errors.New("not as expected")  // 409
	ErrNotLeader = errors.New("no leader here")   // 503
	ErrInvalid   = errors.New("invalid argument") // 400
)

// Status is /api/v1/status. Fields are added, never renamed.
type Status struct {
	Gateway string   `json:"gateway"`
	Node    string   `json:"node"`
	Version string   `json:"version"`
	LogID   string   `json:"logId"`
	Ready   bool     `json:"ready"`
	Reasons []string `json:"reasons"`
	// Problems lists what is wrong, worst first. The server derives it from the other fields.
	Problems []Finding `json:"problems"`
	Lanes    []Lane    `json:"lanes"`
	// Config has the limits that override the file. A node of 0.2 leaves it out.
	Config *ConfigStatus `json:"config,omitempty"`
	// RefusedPosts lists what the HTTP receivers of all nodes have refused lately.
	RefusedPosts []RefusedPosts `json:"refusedPosts,omitempty"`
	// CSVWarnings lists the topics whose posted CSV may have been misread, whichever node received it.
	CSVWarnings []CSVWarning `json:"csvWarnings,omitempty"`
	// GivenUp lists what adoptions have given up, oldest first.
	GivenUp []GivenUp `json:"givenUp,omitempty"`
}

// GivenUp is a loss or a repeat that an operator has accepted at an adoption.
type GivenUp struct {
	// At is the time of the adoption.
	At time.Time `json:"at"`
	// Kind is missing or repeats.
	Kind GivenUpKind `json:"kind"`
	// Text is what the adoption has printed.
	Text string `json:"text"`
}

// GivenUpKind says whether records may be missing, or may have come twice.
type GivenUpKind string

// The kinds of GivenUp.
const (
	GivenUpMissing GivenUpKind = "missing"
	GivenUpRepeats GivenUpKind = "repeats"
)

// Lane is the status of one lane. Role and Closed describe the node that answers. All other fields
// come from the node From. In a cluster that is the lane's leader, if it can be asked.
type Lane struct {
	Lane   uint32 `json:"lane"`
	Role   string `json:"role"`
	Leader string `json:"leader"`
	Term   uint64 `json:"term"`
	// Preferred is the node that leads the lane when all is well. It is "" without a cluster.
	Preferred string `json:"preferred,omitempty"`
	From      string `json:"from,omitempty"`
	// Problem tells why the lane stands still, what is damaged in its log, or why From is not its
	// leader. It is "" when all is well.
	Problem string `json:"problem,omitempty"`
	// Closed tells why the answering node's replica is not open. It is "" when it is open.
	Closed     string      `json:"closed,omitempty"`
	Log        Log         `json:"log"`
	Intake     Intake      `json:"intake"`
	Batches    Batches     `json:"batches"`
	Sinks      []Sink      `json:"sinks"`
	Partitions []Partition `json:"partitions"`
	// Receivers is left out if the gateway has only the receiver of [receiver.kafka].
	Receivers []Receiver `json:"receivers,omitempty"`
}

// Kinds of receivers.
const (
	ReceiverKafka = "kafka"
	ReceiverHTTP  = "http"
)

// Receiver is one receiver's part of a lane's Intake, which describes the fields.
type Receiver struct {
	Name             string  `json:"name"`
	Kind             string  `json:"kind"`
	RecordsPerSecond float64 `json:"recordsPerSecond"`
	BytesPerSecond   float64 `json:"bytesPerSecond"`
	Limit            int64   `json:"limit"`
	HeldBy           string  `json:"heldBy"`
	Problem          string  `json:"problem,omitempty"`
}

// Log holds the entry indexes of a lane's log, and its size on disk.
type Log struct {
	First uint64 `json:"first"`
	Last  uint64 `json:"last"`
	Floor uint64 `json:"floor"`
	Bytes int64  `json:"bytes"`
	// Reach is left out by a node before 0.4, and for a closed lane.
	Reach *Reach `json:"reach,omitempty"`
}

// Intake describes what a lane takes in.
type Intake struct {
	RecordsPerSecond float64 `json:"recordsPerSecond"`
	BytesPerSecond   float64 `json:"bytesPerSecond"`
	// Limit is the whole gateway's limit in records per second. Zero means no limit.
	Limit int64 `json:"limit"`
	// Share is this lane's part of Limit, from 0 to 1, by its number of partitions. It is 0 on a
	// node that does not lead the lane.
	Share float64 `json:"share"`
	// HeldBy names what holds the intake back. It is "" if nothing does.
	HeldBy string `json:"heldBy"`
	// Backpressure is left out unless it limits the lane.
	Backpressure *Backpressure `json:"backpressure,omitempty"`
	// Problem tells why the lane's receiver cannot work. It is "" when it can.
	Problem string `json:"problem,omitempty"`
	// Narrowed has the parts of Problem. It is left out unless a reload holds topics back.
	Narrowed *Narrowed `json:"narrowed,omitempty"`
}

// Narrowed describes an intake that reads fewer topics than are configured.
type Narrowed struct {
	// Reason says what the other topics wait for.
	Reason string `json:"reason"`
	// Trouble says what else hinders the receivers. It is left out if nothing does.
	Trouble string `json:"trouble,omitempty"`
}

// Backpressure is the limit that the sinks put on the intake, in records per second.
type Backpressure struct {
	// Rate is the whole gateway's limit, and LaneRate is this lane's part of it. Rate is 0 while
	// another lane has no limit, or its limit is unknown.
	Rate     float64 `json:"rate"`
	LaneRate float64 `json:"laneRate"`
	// Sink is the slowest sink at work. It is "" while none is.
	Sink string `json:"sink"`
	// Measured is false until that sink has delivered a batch. Until then initialRate holds.
	Measured bool `json:"measured"`
}

// Batches tells the newest cut and how many batches some sink still needs.
type Batches struct {
	LastCut string `json:"lastCut"`
	Active  int    `json:"active"`
	// IntervalSeconds is batch.interval. A node of 0.2 sends neither this nor Sink.Behind.
	IntervalSeconds float64 `json:"intervalSeconds"`
}

// Sink is one sink's progress. Configured is false for a sink that has left the configuration but
// still holds the log's floor.
type Sink struct {
	Name        string     `json:"name"`
	Cursor      string     `json:"cursor"`
	State       string     `json:"state"`
	Retries     int        `json:"retries"`
	LastError   string     `json:"lastError"`
	LastSuccess *time.Time `json:"lastSuccess,omitempty"`
	Parked      int64      `json:"parked"`
	Dropped     int64      `json:"dropped"`
	Configured  bool       `json:"configured"`
	// Sent counts the dead letters that went from this sink to another. Redriven counts the parked
	// records that it was given again. Both are left out while they are 0.
	Sent     int64 `json:"sent,omitempty"`
	Redriven int64 `json:"redriven,omitempty"`
	// Behind counts the batches that wait for the sink. BehindSeconds is the age of the oldest.
	// For a working sink that gathers, it is only the age beyond gather.time.
	Behind        uint64  `json:"behind"`
	BehindSeconds float64 `json:"behindSeconds"`
	// GathersUntil is when the state "gathering" ends at the latest.
	GathersUntil *time.Time `json:"gathersUntil,omitempty"`
	// HeldBy is "maxRate" while the sink's next batch waits for its rate.
	HeldBy string `json:"heldBy,omitempty"`
	// Counts is left out unless the lane's leader answers, and runs 0.4 or later.
	Counts *SinkCounts `json:"counts,omitempty"`
	// Columns is there if a sink with columns has written rows since it was opened.
	Columns *SinkColumns `json:"columns,omitempty"`
	// Notices are the dangers that the sink sees in its destination.
	Notices []string `json:"notices,omitempty"`
	// Refusing is there while the sink has refused most of its recent records.
	Refusing *SinkRefusing `json:"refusing,omitempty"`
	// Rewind is there from a rewind until the sink has reached its old cursor.
	Rewind *SinkRewind `json:"rewind,omitempty"`
	// Backfill is there while the sink is detached from the log. Cursor then numbers its chunks.
	Backfill *SinkBackfill `json:"backfill,omitempty"`
	// UnlistedGapOffsets counts what its backfills have left out beyond the list of gaps.
	UnlistedGapOffsets int64 `json:"unlistedGapOffsets,omitempty"`
	// AheadOfLog counts the offsets that the sink had at an adoption, and that the log has yet to
	// read again. The sink gets nothing new of those partitions until then.
	AheadOfLog int64 `json:"aheadOfLog,omitempty"`
	// Obstacle is the record at which the sink stands. It is left out if other records fail too.
	Obstacle *Obstacle `json:"obstacle,omitempty"`
}

// SinkRefusing describes the recent records of a sink that has refused most of them.
type SinkRefusing struct {
	// Records counts those that the sink has accepted or refused.
	Records int64 `json:"records"`
	Refused int64 `json:"refused"`
	// Reason is that of the latest refusal.
	Reason string `json:"reason"`
}

// SinkCounts splits a sink's delivered records by what its mapping did with them.
type SinkCounts struct {
	Written int64 `json:"written"`
	LeftOut int64 `json:"leftOut"`
	// Since is when the counts began: when the lane's leader last started the sink.
	Since time.Time `json:"since"`
}

// Partition is one partition's intake. End is -1 when it is not known.
type Partition struct {
	// Receiver is set together with Lane.Receivers. Topic is "receiver:topic", except for the
	// default receiver. All other answers name topics in that way too.
	Receiver  string `json:"receiver,omitempty"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Next      int64  `json:"next"`
	End       int64  `json:"end"`
	State     string `json:"state"`
	Detail    string `json:"detail,omitempty"`
}

// BatchPage is /api/v1/batches. Next is the "before" of the next page, and null on the last.
type BatchPage struct {
	Batches []Batch `json:"batches"`
	Next    *uint64 `json:"next"`
}

// Batch is one cut batch.
type Batch struct {
	ID      string         `json:"id"`
	Lane    uint32         `json:"lane"`
	Seq     uint64         `json:"seq"`
	CutAt   time.Time      `json:"cutAt"`
	Records int64          `json:"records"`
	Bytes   int64          `json:"bytes"`
	Ranges  []record.Range `json:"ranges"`
	Sinks   []BatchSink    `json:"sinks"`
	// Letters counts what the batch carries for single sinks. Records and Bytes leave that out.
	Letters []record.LetterCount `json:"letters,omitempty"`
}

// BatchSink is the delivery of a batch to one sink. A time is null until it has come.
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

// Gap is a range of offsets that never came, both ends included. A Pending gap is not recorded
// yet: it waits for an operator to skip it.
type Gap struct {
	Lane      uint32     `json:"lane"`
	Topic     string     `json:"topic"`
	Partition int32      `json:"partition"`
	First     int64      `json:"first"`
	Last      int64      `json:"last"`
	Reason    string     `json:"reason"`
	At        *time.Time `json:"at"`
	Pending   bool       `json:"pending"`
	// Rewound marks a range that is not a gap: the log has these records, but Kafka lost them
	// or an operator had them read again.
	Rewound bool `json:"rewound,omitempty"`
	// Sink is there if only that sink lacks the range, because its backfill has left it out.
	Sink string `json:"sink,omitempty"`
}

// ReasonSetBack is the reason of a Rewound range that an operator had read again.
const ReasonSetBack = "setBack"

// Record is a record as the API shows it. Bytes are base64, and nil is null.
type Record struct {
	Topic     string      `json:"topic"`
	Partition int32       `json:"partition"`
	Offset    int64       `json:"offset"`
	Timestamp int64       `json:"timestamp"`
	Key       []byte      `json:"key"`
	Value     []byte      `json:"value"`
	Headers   [][2][]byte `json:"headers"`
}

// ShowRecord converts a record for the API.
func ShowRecord(r record.Record) Record {
	shown := Record{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, Timestamp: r.Timestamp, Key: r.Key, Value: r.Value, Headers: [][2][]byte{}}
	for _, h := range r.Headers {
		shown.Headers = append(shown.Headers, [2][]byte{h.Key, h.Value})
	}
	return shown
}

// SinkRemoval is the body of a sink's remove. GivesUpFrom is the first batch that the sink will
// never get. It must be the sink's cursor.
type SinkRemoval struct {
	GivesUpFrom string `json:"givesUpFrom"`
	// AcceptRepeats also removes a sink whose rewind waits for its resume.
	AcceptRepeats bool `json:"acceptRepeats,omitempty"`
}

// SinkResumption is the optional body of a sink's resume.
type SinkResumption struct {
	// AcceptMissing gives up the delivered batches that the destination lacks.
	AcceptMissing bool `json:"acceptMissing,omitempty"`
	// AcceptRepeats lets a rewound sink go on although its destination has what comes again.
	AcceptRepeats bool `json:"acceptRepeats,omitempty"`
	// AcceptRefusals lets a rewound sink drop records that it had taken before.
	AcceptRefusals bool `json:"acceptRefusals,omitempty"`
}

// SinkResumed is the answer of a sink's resume.
type SinkResumed struct {
	Warnings []string `json:"warnings,omitempty"`
}

// Discard is the body of parked/discard. It has either IDs, or All.
type Discard struct {
	Lane uint32   `json:"lane"`
	IDs  []uint64 `json:"ids,omitempty"`
	// All selects the lane's parked records, or with Sink those of one sink.
	All  bool   `json:"all,omitempty"`
	Sink string `json:"sink,omitempty"`
}

// Discarded is the answer of parked/discard.
type Discarded struct {
	Count int `json:"count"`
}

// Skip is the body of gaps/skip. Topic and Partition are required: there is no default of 0.
type Skip struct {
	Topic     string `json:"topic"`
	Partition *int32 `json:"partition"`
	// DryRun only returns the gap that would be skipped.
	DryRun bool `json:"dryRun,omitempty"`
}

// AcceptCluster is the body of receiver/accept-cluster.
type AcceptCluster struct {
	Cluster string `json:"cluster"`
}

// Problem is the body of every answer that is not a success.
type Problem struct {
	Error string `json:"error"`
	// Known holds the items of an incomplete list.
	Known json.RawMessage `json:"known,omitempty"`
}

package api

import (
	"slices"
	"strings"
	"time"

	"forebay/internal/base/hint"
)

// RewindOrder is the request body of sinks/NAME/rewind. Set exactly one of To, From and Undo.
type RewindOrder struct {
	// To is "oldest", a time, a duration before now, or one batch for each lane, such as
	// "0-42,1-40".
	To string `json:"to,omitempty"`
	// From requests a backfill from Kafka. It is "oldest", a time, or a duration before now.
	From string `json:"from,omitempty"`
	// Topics limits the redelivery to some of the sink's topics. Each is "topic" or "receiver:topic".
	Topics []string `json:"topics,omitempty"`
	// Undo cancels a rewind, provided that the sink has not been resumed yet.
	Undo   bool `json:"undo,omitempty"`
	DryRun bool `json:"dryRun,omitempty"`
	// WithRefused also redelivers the records that were dropped, parked or sent as dead letters.
	WithRefused bool `json:"withRefused,omitempty"`
	// Accept lists the reasons for a refusal that the operator overrides: "rows", "filtered", "values",
	// "linked", "order", "outdated", "rewrite", "empty", "records" or "expiring".
	Accept Risks `json:"accept,omitempty"`
	// AcceptMissing accepts all of those reasons.
	AcceptMissing bool `json:"acceptMissing,omitempty"`
	// AcceptRefusals allows a mapping that refuses records that were previously delivered.
	AcceptRefusals bool `json:"acceptRefusals,omitempty"`
}

// Command returns the order as an operator types it, without --dry-run.
func (o RewindOrder) Command(sink string) string {
	text := "forebay sinks rewind " + sink + " --to " + hint.Word(o.To)
	if o.From != "" {
		text = "forebay sinks backfill " + sink + " --from " + hint.Word(o.From)
	}
	text += TopicFlags(o.Topics)
	if o.WithRefused {
		text += " --with-refused"
	}
	if o.AcceptRefusals {
		text += " --accept-refusals"
	}
	if o.AcceptMissing {
		text += " --accept-missing"
	} else if len(o.Accept) > 0 {
		text += " --accept=" + o.Accept.With().String()
	}
	return text
}

// TopicFlags returns the flags that select some topics, each after a space.
func TopicFlags(topics []string) (text string) {
	for _, topic := range topics {
		text += " --topic " + hint.Word(topic)
	}
	return text
}

// Accepts reports whether the operator has accepted a risk.
func (o RewindOrder) Accepts(risk Risk) bool {
	return o.AcceptMissing || slices.Contains(o.Accept, risk)
}

// RepairEvent is one event of sinks/NAME/repair. The last has Result or Error.
type RepairEvent struct {
	// Progress says in words what the node is doing.
	Progress string        `json:"progress,omitempty"`
	Result   *SinkRepaired `json:"result,omitempty"`
	Error    string        `json:"error,omitempty"`
}

// SinkRepaired says what a repair has done, or in a dry run would do.
type SinkRepaired struct {
	SinkRewound
	Deleted int64 `json:"deleted"`
}

// SinkRewound is the response of sinks/NAME/rewind. It describes the records that will be
// redelivered or, after an undo, the records that will no longer be redelivered.
type SinkRewound struct {
	Sink   string `json:"sink"`
	DryRun bool   `json:"dryRun"`
	Undo   bool   `json:"undo"`
	// To lists the sink's next batch in each lane, such as "0-42,1-40".
	To string `json:"to"`
	// From is "oldest" or a time if the records are backfilled from Kafka. In that case, Records
	// counts offsets.
	From string `json:"from,omitempty"`
	// Topics is omitted unless some of the sink's topics are left out.
	Topics []string `json:"topics,omitempty"`
	// Expires is the time at which Kafka may delete the first of those records because of its age.
	// It is omitted if it is unknown.
	Expires *time.Time `json:"expires,omitempty"`
	// Since is the time at which the oldest of the batches was cut. It is omitted if there are no
	// batches.
	Since   *time.Time `json:"since,omitempty"`
	Batches int64      `json:"batches"`
	// Records is the number of records before the sink's filters are applied. Refused is the number
	// of those records that were refused and will not be redelivered.
	Records    int64              `json:"records"`
	Refused    int64              `json:"refused"`
	Partitions []RewoundPartition `json:"partitions"`
	// Retried is the number of refused records that will also be redelivered. Retriable is the
	// number that WithRefused would add.
	Retried   int64 `json:"retried,omitempty"`
	Retriable int64 `json:"retriable,omitempty"`
	// RoomBytes is the minimum number of bytes by which the log can grow before ingestion pauses.
	RoomBytes int64 `json:"roomBytes"`
	// Statements are the statements that delete the rows to be redelivered. Only a repair executes
	// them.
	Statements []string `json:"statements"`
	Warnings   []string `json:"warnings"`
	// Matches is the number of rows that the statements would delete. It is omitted if it is
	// unknown.
	Matches *int64 `json:"matches,omitempty"`
	// Next is the command that resumes the sink.
	Next string `json:"next"`
}

// Expiry says how long Kafka keeps the records of a backfill, or returns "".
func (r SinkRewound) Expiry(now time.Time) string {
	const may = "Kafka may delete the oldest of these records "
	if r.Expires == nil {
		return ""
	}
	left := r.Expires.Sub(now).Truncate(time.Minute)
	if left <= 0 {
		return may + "at any moment"
	}
	return may + "in " + strings.TrimSuffix(left.String(), "0s") + ", at " + r.Expires.Format(time.RFC3339)
}

// RewoundPartition is the inclusive range of offsets that will be redelivered from one partition.
type RewoundPartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	First     int64  `json:"first"`
	Last      int64  `json:"last"`
}

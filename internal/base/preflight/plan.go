package preflight

import (
	"context"
	"slices"
	"strings"

	"forebay/internal/record"
)

// Plan says what a configuration would do, judging by the newest records in Kafka.
type Plan struct {
	Receivers []ReceiverPlan `json:"receivers"`
	Sinks     []SinkPlan     `json:"sinks"`
}

// ReceiverPlan says where a Kafka receiver starts consuming.
type ReceiverPlan struct {
	Name  string `json:"name"`
	Group string `json:"group"`
	// SimilarGroup is an existing group whose name resembles Group. It is set only if the receiver
	// would take over the offsets of Group, but that group has none.
	SimilarGroup string           `json:"similarGroup,omitempty"`
	Partitions   []PartitionStart `json:"partitions"`
}

// PartitionStart is the offset at which a receiver starts consuming a partition.
type PartitionStart struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	// Reason is log, committed, safe, earliest, latest, time or added.
	Reason StartReason `json:"reason"`
	// Records is the number of offsets from Offset to the end of the partition. It exceeds the
	// number of records if the topic is compacted or transactional.
	Records int64 `json:"records"`
	// OutOfRange is true if Kafka does not have Offset.
	OutOfRange bool `json:"outOfRange,omitempty"`

	isOwn bool
}

// MarkOwn notes that a gateway has committed the group's offset for a partition.
func MarkOwn(s *PartitionStart) { s.isOwn = true }

// IsOwn reports whether a partition starts where a gateway has stopped, and not another program.
func IsOwn(s PartitionStart) bool { return s.isOwn || s.Reason == FromLog || s.Reason == FromAdded }

// StartReason says what determines a [PartitionStart].
type StartReason string

// The reasons.
const (
	// FromLog is the next offset in the gateway's log.
	FromLog StartReason = "log"
	// FromCommitted is the group's committed offset, and FromSafe the safe offset of an earlier gateway.
	FromCommitted StartReason = "committed"
	FromSafe      StartReason = "safe"
	// These three follow startFrom, because the group has no offset.
	FromEarliest StartReason = "earliest"
	FromLatest   StartReason = "latest"
	FromTime     StartReason = "time"
	// FromAdded is the oldest record of a topic or partition that is new to an existing log.
	FromAdded StartReason = "added"
)

// SinkPlan says what a sink would write.
type SinkPlan struct {
	Name        string `json:"name"`
	Kind        string `json:"kind"`
	Destination string `json:"destination"`
	// Topics lists the topics that the sink receives now, and NewTopics those that a reload adds.
	Topics    []string `json:"topics"`
	NewTopics []string `json:"newTopics,omitempty"`
	// Sampled is the number of records on which the plan is based.
	Sampled int `json:"sampled"`
	// Omitted lists the fields that the mapping or the file format leaves out. Masked lists those whose
	// values the mapping replaces or hashes, and Hashed those of them that it hashes.
	Omitted []string `json:"omitted,omitempty"`
	Masked  []string `json:"masked,omitempty"`
	Hashed  []string `json:"hashed,omitempty"`
	// Tables has the tables or indexes. SamplePath is the path of a file, relative to Destination.
	Tables     []TablePlan `json:"tables,omitempty"`
	SamplePath string      `json:"samplePath,omitempty"`
	// Problem says why the plan is incomplete.
	Problem string `json:"problem,omitempty"`

	disabled []Disabled
	warnings []TableWarning
}

// TableWarning is a warning that the sampled records have caused. Text follows the table's name.
type TableWarning struct{ Table, Text string }

// AddWarning adds a warning to a plan.
func AddWarning(to *SinkPlan, w TableWarning) { to.warnings = append(to.warnings, w) }

// WarningsOf returns the warnings of a plan.
func WarningsOf(p *SinkPlan) []TableWarning { return p.warnings }

// TablePlan says what a sink would do to one table or index.
type TablePlan struct {
	Name   string `json:"name"`
	Exists bool   `json:"exists"`
	// Added has the columns that the sink creates, and Widened those that get a wider type.
	Added   []ColumnPlan `json:"added,omitempty"`
	Widened []ColumnPlan `json:"widened,omitempty"`
	// Unstored lists the fields that get no column. If RestColumn is set, that column stores them.
	Unstored   []string `json:"unstored,omitempty"`
	RestColumn string   `json:"restColumn,omitempty"`
	// Similar is an existing table whose name differs only in dots, underscores or case.
	Similar string `json:"similar,omitempty"`
	// Replaced lists the fields of an index that the sampled records do not have, and that an upsert
	// therefore removes from its document.
	Replaced []string `json:"replaced,omitempty"`
	// Problem says why the sink could not write the table.
	Problem string `json:"problem,omitempty"`
}

// ColumnPlan is a column with its type in the destination.
type ColumnPlan struct {
	Name string `json:"name"`
	Type string `json:"type"`
}

// Sample is the input of [Checker.Plan].
type Sample struct {
	// Topics has Kafka's names of all topics of the sink, including those without records.
	Topics  []string
	Records []record.Record

	outlines *outlineRequest
}

// Batch returns a batch that has only Read.
func (s Sample) Batch() *record.Batch {
	return &record.Batch{Read: func(_ context.Context, each func(*record.Record) error) error {
		for _, rec := range s.Records {
			if err := each(&rec); err != nil {
				return err
			}
		}
		return nil
	}}
}

// SimilarName returns an existing name that differs from a new one only in dots, underscores or case, or "".
func SimilarName(name string, existing []string) string {
	fold := func(name string) string { return strings.ToLower(strings.NewReplacer(".", "", "_", "").Replace(name)) }
	folded := fold(name)
	if i := slices.IndexFunc(existing, func(other string) bool { return other != name && fold(other) == folded }); i >= 0 {
		return existing[i]
	}
	return ""
}

package api

import (
	"time"
)

// Update is one event of /api/v1/page/events.
type Update struct {
	At time.Time `json:"at"`
	// Status has no partitions, because there may be thousands. Topics sums them up.
	Status  Status   `json:"status"`
	Cluster *Cluster `json:"cluster,omitempty"`
	// Topics lists the topics with the most trouble or lag. Total sums up all topics.
	Topics []TopicSum `json:"topics"`
	Total  TopicSum   `json:"total"`
	// SinkRates holds the records per second of the batches that each sink has taken lately, with
	// those of other sinks' topics.
	SinkRates map[string]float64 `json:"sinkRates"`
	// SinkTraffic describes each sink's own records: those of its topics, and its dead letters and
	// redriven records. It includes those that the sink leaves out or refuses.
	SinkTraffic map[string]Traffic `json:"sinkTraffic"`
	Room        Room               `json:"room"`
	// Reach is that of all lanes together. It is left out if that of one is not known.
	Reach *Reach `json:"reach,omitempty"`
}

// Traffic describes the records of a topic, or those that a sink has taken. A field is left out if
// it is not known.
type Traffic struct {
	RecordsPerSecond *float64 `json:"recordsPerSecond,omitempty"`
	// LastRecord is when the batch of the last record was cut.
	LastRecord *time.Time `json:"lastRecord,omitempty"`
	// NoneSince stands in for a LastRecord that is not known: no later batch has a record.
	NoneSince *time.Time `json:"noneSince,omitempty"`
}

// RowQuery chooses rows of the page's topics or partitions. Each field may be zero.
type RowQuery struct {
	// Match has words that must each occur in a row. Topic and Sink are whole names.
	Match, Topic, Sink string
	// Sort names a column, after a "-" to descend. Without it, the worst rows come first.
	Sort string
	Skip int
}

// TopicRows is /api/v1/page/topics. Matching counts the rows of all pages.
type TopicRows struct {
	Rows     []TopicRow `json:"rows"`
	Matching int        `json:"matching"`
}

// TopicRow is a topic of the log. It has no partitions unless it is read from Kafka.
type TopicRow struct {
	TopicSum
	Traffic
	// Sinks names those that are configured to get it.
	Sinks []string `json:"sinks"`
}

// SinkSetup is /api/v1/page/sinks/NAME: the settings in force. It has no secrets.
type SinkSetup struct {
	Name string `json:"name"`
	Kind string `json:"kind"`
	// Destination names the directory, table, topic or the like. Settings has the rest.
	Destination string `json:"destination"`
	Delivery    string `json:"delivery"`
	Refused     string `json:"refused"`
	// Gather is gather.time. It is left out unless the sink gathers.
	Gather string `json:"gather,omitempty"`
	// Topics is empty if the sink gets all topics, or with LettersOnly none.
	Topics      []string `json:"topics"`
	LettersOnly bool     `json:"lettersOnly,omitempty"`
	// LettersFrom names the sinks whose dead letters this one gets.
	LettersFrom []string `json:"lettersFrom,omitempty"`
	// Settings has the keys that the file gives in the table of the kind.
	Settings []Setting `json:"settings"`
	// Mapping has the keys of the mapping, except for its columns.
	Mapping []Setting `json:"mapping"`
	Columns []Column  `json:"columns"`
}

// Setting is a key with its value in TOML. References stay as they are, and secrets are redacted.
type Setting struct {
	Key   string `json:"key"`
	Value string `json:"value"`
}

// Column is a column that a sink fills. Only one of the mapping has Value, Type or Unit.
type Column struct {
	Name string `json:"name"`
	// From is mapping, schema or destination.
	From  ColumnSource `json:"from"`
	Value string       `json:"value,omitempty"`
	Type  string       `json:"type,omitempty"`
	Unit  string       `json:"unit,omitempty"`
}

// ColumnSource says what names a column.
type ColumnSource string

// The sources of columns.
const (
	ColumnFromMapping     ColumnSource = "mapping"
	ColumnFromSchema      ColumnSource = "schema"
	ColumnFromDestination ColumnSource = "destination"
)

// TopicSum sums up partitions. Lag leaves out those whose end is not known.
type TopicSum struct {
	Topic      string `json:"topic,omitempty"`
	Partitions int    `json:"partitions"`
	// Troubled counts the partitions that are not read. Waiting counts those of them that need an
	// operator.
	Troubled int   `json:"troubled"`
	Waiting  int   `json:"waiting"`
	Lag      int64 `json:"lag"`
}

// Room is the answering node's log against its limits. Sizes are in bytes.
type Room struct {
	Log    int64 `json:"log"`
	MaxLog int64 `json:"maxLog"`
	// Free and MinFree are 0 if the disk does not tell.
	Free      int64 `json:"free"`
	MinFree   int64 `json:"minFree"`
	Parked    int64 `json:"parked"`
	MaxParked int64 `json:"maxParked"`
	// Batches counts the kept batches of the lane that has the most.
	Batches          uint64  `json:"batches"`
	MaxBatches       uint64  `json:"maxBatches"`
	RetentionSeconds float64 `json:"retentionSeconds"`
	// ParkedRecords counts, for each sink and lane, the records that are parked now.
	ParkedRecords map[string][]int64 `json:"parkedRecords,omitempty"`
	// Gaps counts the gaps that were ever recorded.
	Gaps uint64 `json:"gaps"`
}

// History is /api/v1/page/history. Point i of each timeline covers StepSeconds, and begins i steps
// after Start.
type History struct {
	Start       time.Time           `json:"start"`
	StepSeconds float64             `json:"stepSeconds"`
	Timelines   map[string]Timeline `json:"timelines"`
}

// Timeline holds the mean of each step, and for some timelines the largest value. A step of which
// nothing is known is null.
type Timeline struct {
	Mean []*float32 `json:"mean"`
	Max  []*float32 `json:"max,omitempty"`
}

// PartitionRows is /api/v1/page/partitions. Matching counts the rows of all pages.
type PartitionRows struct {
	Rows     []PartitionRow `json:"rows"`
	Matching int            `json:"matching"`
}

// PartitionRow is a partition with its lane. Lag is -1 if it is not known.
type PartitionRow struct {
	Partition Partition `json:"partition"`
	Lane      uint32    `json:"lane"`
	Lag       int64     `json:"lag"`
}

// BatchRows is /api/v1/page/batches. Its batches have no ranges. Next is "" on the last page.
type BatchRows struct {
	Batches []Batch `json:"batches"`
	Next    string  `json:"next"`
}

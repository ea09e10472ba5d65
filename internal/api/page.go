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
	// ProblemGroups has the problems of Status, grouped by their code.
	ProblemGroups []ProblemGroup `json:"problemGroups"`
	// Topics lists the topics with the most trouble or lag. Total sums up all topics.
	Topics []TopicSum `json:"topics"`
	Total  TopicSum   `json:"total"`
	// SinkRates holds the records per second of the batches that each sink has taken lately, with
	// those of other sinks' topics.
	SinkRates map[string]float64 `json:"sinkRates"`
	// SinkTraffic describes each sink's own records: those of its topics, and its dead letters and
	// redriven records. It includes those that the sink leaves out or refuses.
	SinkTraffic map[string]Traffic `json:"sinkTraffic"`
	// SinkReceived is omitted while this node's copy of a lane is not up to date.
	SinkReceived map[string]Received `json:"sinkReceived,omitempty"`
	Room         Room                `json:"room"`
	// Reach is that of all lanes together. It is left out if that of one is not known.
	Reach *Reach `json:"reach,omitempty"`
}

// Traffic describes the records of a topic, or the records that a sink has processed. A field is
// omitted if its value is unknown.
type Traffic struct {
	RecordsPerSecond *float64 `json:"recordsPerSecond,omitempty"`
	// LastRecord is the time at which the batch containing the most recent record was cut.
	LastRecord *time.Time `json:"lastRecord,omitempty"`
	// NoneSince replaces LastRecord if that time is unknown. No batch cut after NoneSince contains
	// a record.
	NoneSince *time.Time `json:"noneSince,omitempty"`
}

// Received counts a sink's own records in the batches that were delivered to it, including the records
// that it omitted or refused. A batch that was redelivered counts once.
type Received struct {
	Records int64 `json:"records"`
	// Partial is true if the sink may have received more records, which this node could not count.
	Partial bool `json:"partial,omitempty"`
}

// RowQuery chooses rows of the page's topics, partitions or tables. Each field may be zero.
type RowQuery struct {
	// Match has words that must each occur in a row. Topic and Sink are whole names.
	Match, Topic, Sink string
	// Sort names a column, after a "-" to descend. Without it, the worst rows come first.
	Sort string
	Skip int
}

// TopicRows is the response of /api/v1/page/topics. Matching is the total number of rows across all
// pages.
type TopicRows struct {
	Rows     []TopicRow `json:"rows"`
	Matching int        `json:"matching"`
}

// TopicRow describes a topic in the log. Only a topic that is consumed from Kafka has partitions.
type TopicRow struct {
	TopicSum
	Traffic
	// Sinks lists the sinks that are configured to receive the topic.
	Sinks []string `json:"sinks"`
}

// TableRows is the response of /api/v1/page/tables. Matching is the total number of rows across all
// pages.
type TableRows struct {
	Rows     []TableRow `json:"rows"`
	Matching int        `json:"matching"`
	// Since is the time from which the counts are complete. Each lane's leader counts from the time at
	// which it started the sink. It is omitted if no table has received a record since then.
	Since time.Time `json:"since,omitzero"`
	// MissingLanes lists the lanes that are not counted, because their leaders did not respond or run
	// a release before 0.7.
	MissingLanes []uint32 `json:"missingLanes,omitempty"`
}

// TableRow counts the records that an SQL or Iceberg sink with several tables has sent to one of them.
type TableRow struct {
	Sink    string `json:"sink"`
	Table   string `json:"table"`
	Written int64  `json:"written"`
	Refused int64  `json:"refused"`
	// LastRecord is the time at which the batch containing the most recent record was cut.
	LastRecord time.Time `json:"lastRecord"`
}

// SinkSummaries is the response of /api/v1/page/sinks.
type SinkSummaries struct {
	Sinks []SinkSummary `json:"sinks"`
}

// SinkSummary says which topics a sink receives and where it writes them, without secrets.
type SinkSummary struct {
	Name string `json:"name"`
	Kind string `json:"kind"`
	// Destination identifies where the sink writes, such as a directory, a table or a topic.
	Destination string `json:"destination"`
	// Within is the table or prefix within Destination, if that is a database file or a bucket.
	Within string `json:"within,omitempty"`
	// Host is the address of the server that the sink writes to, without credentials. Several
	// addresses are separated by commas. It is omitted if the destination is local or its address
	// is unknown.
	Host string `json:"host,omitempty"`
	// Database is the name of a PostgreSQL or MySQL sink's database.
	Database string `json:"database,omitempty"`
	// Topics is empty if the sink receives all topics or, if LettersOnly is set, no topics.
	Topics      []string `json:"topics"`
	LettersOnly bool     `json:"lettersOnly,omitempty"`
}

// SinkSetup is the response of /api/v1/page/sinks/NAME. It contains the sink's active settings,
// without secrets.
type SinkSetup struct {
	SinkSummary
	Delivery string `json:"delivery"`
	Refused  string `json:"refused"`
	// Gather is the value of gather.time. It is omitted unless the sink gathers batches.
	Gather string `json:"gather,omitempty"`
	// LettersFrom lists the sinks that send their dead letters to this sink.
	LettersFrom []string `json:"lettersFrom,omitempty"`
	// Settings contains the keys that the configuration file sets in the section for the sink's
	// kind.
	Settings []Setting `json:"settings"`
	// Mapping contains the keys of the mapping, except for its columns.
	Mapping []Setting `json:"mapping"`
	Columns []Column  `json:"columns"`
}

// Setting is a configuration key with its value in TOML syntax. References are not resolved, and
// secrets are redacted.
type Setting struct {
	Key   string `json:"key"`
	Value string `json:"value"`
}

// Column is a column that a sink writes to. Value, Type and Unit are only set for columns that the
// mapping defines.
type Column struct {
	Name string `json:"name"`
	// From is the source of the column's definition: "mapping", "schema" or "destination".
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

// TopicSum aggregates a set of partitions. Lag excludes partitions whose end offset is unknown.
type TopicSum struct {
	Topic      string `json:"topic,omitempty"`
	Partitions int    `json:"partitions"`
	// Troubled is the number of partitions that are not being consumed. Waiting is the number of
	// those partitions that require action from an operator.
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

// History is the response of /api/v1/page/history. Point i of each timeline covers StepSeconds
// seconds and starts i steps after Start.
type History struct {
	Start       time.Time           `json:"start"`
	StepSeconds float64             `json:"stepSeconds"`
	Timelines   map[string]Timeline `json:"timelines"`
}

// Timeline contains the mean value of each step and, for some timelines, the maximum. A step
// without data is null.
type Timeline struct {
	Mean []*float32 `json:"mean"`
	Max  []*float32 `json:"max,omitempty"`
}

// PartitionRows is the response of /api/v1/page/partitions. Matching is the total number of rows
// across all pages.
type PartitionRows struct {
	Rows     []PartitionRow `json:"rows"`
	Matching int            `json:"matching"`
}

// PartitionRow is a partition together with its lane. Lag is -1 if it is unknown.
type PartitionRow struct {
	Partition Partition `json:"partition"`
	Lane      uint32    `json:"lane"`
	Lag       int64     `json:"lag"`
}

// BatchRows is the response of /api/v1/page/batches. The batches do not include their offset
// ranges. Next is "" on the last page.
type BatchRows struct {
	Batches []Batch `json:"batches"`
	Next    string  `json:"next"`
}

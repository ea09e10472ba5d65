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
	// SinkRates holds the records per second that each sink has taken lately.
	SinkRates map[string]float64 `json:"sinkRates"`
	Room      Room               `json:"room"`
	// Reach is that of all lanes together. It is left out if that of one is not known.
	Reach *Reach `json:"reach,omitempty"`
}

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

package api

import (
	"time"
)

// Lag is the response of /api/v1/lag.
type Lag struct {
	Partitions []PartitionLag `json:"partitions"`
	// Problems explains which partitions or values are missing from the response. It is empty if
	// the response is complete.
	Problems []string `json:"problems"`
}

// PartitionLag describes the records of one partition that are waiting in Kafka. Next, End and Lag
// are -1 if they are unknown.
type PartitionLag struct {
	Receiver string `json:"receiver"`
	// Topic has the form "receiver:topic", except for topics of the default receiver.
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Lane      uint32 `json:"lane"`
	Next      int64  `json:"next"`
	End       int64  `json:"end"`
	// Lag is the number of offsets between Next and End.
	Lag int64 `json:"lag"`
	// Oldest is the timestamp of the first record that has not been consumed yet, and AgeSeconds is
	// that record's age. They are null and 0 if no record is waiting or its timestamp is unknown.
	Oldest     *time.Time `json:"oldest"`
	AgeSeconds float64    `json:"ageSeconds"`
	State      string     `json:"state"`
}

// OffsetsOrder is the request body of offsets/set.
type OffsetsOrder struct {
	// Topic has the form "receiver:topic", except for topics of the default receiver.
	Topic string `json:"topic"`
	// Partitions selects the partitions to change. If it is empty, all partitions of the topic are
	// changed.
	Partitions []int32 `json:"partitions,omitempty"`
	// To is an offset, an RFC 3339 time, "earliest" or "latest".
	To string `json:"to"`
	// DryRun returns the changes that would be made, without making them.
	DryRun bool `json:"dryRun,omitempty"`
}

// OffsetsSet is the response of offsets/set.
type OffsetsSet struct {
	DryRun bool         `json:"dryRun"`
	Moves  []OffsetMove `json:"moves"`
	// RepeatedTo lists the sinks that will receive the repeated records a second time. It is
	// omitted if there are none.
	RepeatedTo []string `json:"repeatedTo,omitempty"`
}

// OffsetMove describes the change to one partition's next offset. Skips and Repeats count the
// offsets between From and To that are skipped or consumed again. At least one of the two is 0.
type OffsetMove struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Lane      uint32 `json:"lane"`
	From      int64  `json:"from"`
	To        int64  `json:"to"`
	Skips     int64  `json:"skips"`
	Repeats   int64  `json:"repeats"`
}

package api

import (
	"time"
)

// Lag is /api/v1/lag.
type Lag struct {
	Partitions []PartitionLag `json:"partitions"`
	// Problems says which partitions or figures are missing. It is empty if none is.
	Problems []string `json:"problems"`
}

// PartitionLag tells what waits in Kafka for one partition. Next, End and Lag are -1 if unknown.
type PartitionLag struct {
	Receiver string `json:"receiver"`
	// Topic is "receiver:topic", except for the default receiver.
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Lane      uint32 `json:"lane"`
	Next      int64  `json:"next"`
	End       int64  `json:"end"`
	// Lag counts the offsets from Next to End.
	Lag int64 `json:"lag"`
	// Oldest is the timestamp of the first record that is not yet taken in, and AgeSeconds is its
	// age. They are null and 0 if no record waits, or if its timestamp is not known.
	Oldest     *time.Time `json:"oldest"`
	AgeSeconds float64    `json:"ageSeconds"`
	State      string     `json:"state"`
}

// OffsetsOrder is the body of offsets/set.
type OffsetsOrder struct {
	// Topic is named as in PartitionLag.
	Topic string `json:"topic"`
	// Partitions is empty for all of the topic.
	Partitions []int32 `json:"partitions,omitempty"`
	// To is an offset, a time as in RFC 3339, "earliest" or "latest".
	To string `json:"to"`
	// DryRun only returns the moves that would be made.
	DryRun bool `json:"dryRun,omitempty"`
}

// OffsetsSet is the answer of offsets/set.
type OffsetsSet struct {
	DryRun bool         `json:"dryRun"`
	Moves  []OffsetMove `json:"moves"`
	// RepeatedTo names the sinks that get the repeated records again. It is left out if none does.
	RepeatedTo []string `json:"repeatedTo,omitempty"`
}

// OffsetMove is the change of one partition's next offset. Skips and Repeats count the offsets
// between From and To. At least one of them is 0.
type OffsetMove struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Lane      uint32 `json:"lane"`
	From      int64  `json:"from"`
	To        int64  `json:"to"`
	Skips     int64  `json:"skips"`
	Repeats   int64  `json:"repeats"`
}

package record

import "fmt"

// Epoch says that a partition's records from offset From on belong to a Kafka leader epoch.
type Epoch struct {
	Topic     string
	TopicID   TopicID
	Partition int32
	Epoch     int32
	From      int64
}

// Rewind moves a partition back to where Kafka's log diverges from the records that were read.
// Base is the log's current next offset. Next is the new one, and is below Base.
type Rewind struct {
	Topic      string
	TopicID    TopicID
	Partition  int32
	Base, Next int64
}

// Rewound is an accepted rewind. Offsets First to Last had been read, and Kafka lost them. This is
// not a gap, because the log has those records.
type Rewound struct {
	Topic       string
	TopicID     TopicID
	Partition   int32
	First, Last int64
	At          int64
}

// ErrInOpenBatch refuses a rewind while the open batch holds records of the partition. The batch
// would otherwise hold two records with one offset. Cut it first. It wraps ErrRefused.
var ErrInOpenBatch = fmt.Errorf("%w: the open batch contains records from the partition", ErrRefused)

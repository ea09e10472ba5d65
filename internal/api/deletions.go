package api

import "time"

// DeletionsFormat is the version of [Deletions].
const DeletionsFormat = 1

// Deletions lists the accepted deletions of all sinks. `forebay deletions export` prints it, and an
// adoption reads it.
type Deletions struct {
	Format int             `json:"format"`
	Sinks  []SinkDeletions `json:"sinks"`
}

// SinkDeletions lists the accepted deletions of one sink, oldest first.
type SinkDeletions struct {
	Sink      string     `json:"sink"`
	Deletions []Deletion `json:"deletions"`
}

// Deletion identifies the records whose rows an operator has deleted on purpose. The log stores this
// type, so a field must never change its name or meaning.
type Deletion struct {
	// ID is random. It is also the key of the records' hashes.
	ID string    `json:"id"`
	At time.Time `json:"at"`
	// Partial is true if the log or Kafka had records that were not examined.
	Partial    bool             `json:"partial,omitempty"`
	Partitions []DeletedRecords `json:"partitions,omitempty"`
}

// DeletedRecords is one partition's part of a [Deletion].
type DeletedRecords struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Count     int    `json:"count"`
	// Packed has the offset and the keyed hash of each record.
	Packed []byte `json:"packed"`
}

// Records counts the records of all partitions.
func (d Deletion) Records() (n int) {
	for _, p := range d.Partitions {
		n += p.Count
	}
	return n
}

// DeletionChanged is the result of accepting or revoking a deletion.
type DeletionChanged struct {
	Sink    string `json:"sink"`
	ID      string `json:"id"`
	Records int    `json:"records"`
}

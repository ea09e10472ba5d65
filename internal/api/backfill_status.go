package api

import (
	"cmp"
	"time"
)

// SinkBackfill is the progress of a sink that is detached from the log and receives its records
// directly from Kafka. Only the lane's leader reports fields other than Starting, Left and Done.
type SinkBackfill struct {
	// Starting is true until the sink's start offsets have been retrieved from Kafka. During that
	// time, Left is unknown.
	Starting bool `json:"starting,omitempty"`
	// Left is the number of offsets between the sink's position and the end of the log. Done is the
	// number of offsets that the sink has already processed.
	Left int64 `json:"left"`
	Done int64 `json:"done"`
	// OffsetsPerSecond is the rate over approximately the last minute. It is omitted until the sink
	// has received its first chunk, and while the sink is stalled.
	OffsetsPerSecond *float64 `json:"offsetsPerSecond,omitempty"`
	// SecondsToGo is the estimated remaining time, taking ongoing ingestion into account. It is
	// omitted unless Left is decreasing.
	SecondsToGo *float64 `json:"secondsToGo,omitempty"`
	// NotCatchingUp is true if the sink is delivering records but Left is not decreasing.
	NotCatchingUp bool `json:"notCatchingUp,omitempty"`
	// Retention is omitted until Kafka has responded, and while the sink needs no further records
	// from Kafka.
	Retention *BackfillRetention `json:"retention,omitempty"`
	// RetentionError explains why Kafka could not be queried. In that case, Retention is based on
	// an earlier response.
	RetentionError string `json:"retentionError,omitempty"`
	// KafkaBegins is present if the backfill was set to start earlier, but Kafka had already
	// deleted records. It is the earliest time from which Kafka still had the records of all
	// partitions.
	KafkaBegins *time.Time `json:"kafkaBegins,omitempty"`
}

// BackfillRetention describes how close Kafka is to deleting records that a sink has not received.
// Each margin refers to the partition in which that margin is smallest.
type BackfillRetention struct {
	// MarginOffsets is the number of offsets between Kafka's oldest offset and the sink's position.
	MarginOffsets int64 `json:"marginOffsets"`
	// MarginSeconds is the time until Kafka may delete the sink's next record. It is omitted if no
	// retention limit is known.
	MarginSeconds *float64 `json:"marginSeconds,omitempty"`
	// Estimated is true if MarginSeconds was estimated from the age of the oldest record in Kafka.
	Estimated bool `json:"estimated,omitempty"`
	// Near is true if less than a quarter of the retention period remains and the sink is not
	// increasing its margin.
	Near bool `json:"near,omitempty"`
	// Expired is the number of offsets that Kafka has deleted before the sink received them.
	Expired int64 `json:"expired,omitempty"`
}

// Plus returns the sum of two lanes, and changes neither. Either may be nil.
func (b *SinkBackfill) Plus(other *SinkBackfill) *SinkBackfill {
	if b == nil || other == nil {
		return cmp.Or(b, other)
	}
	sum := &SinkBackfill{
		Starting:         b.Starting || other.Starting,
		Left:             b.Left + other.Left,
		Done:             b.Done + other.Done,
		OffsetsPerSecond: cmp.Or(b.OffsetsPerSecond, other.OffsetsPerSecond),
		NotCatchingUp:    b.NotCatchingUp || other.NotCatchingUp,
		Retention:        b.Retention.Plus(other.Retention),
		RetentionError:   cmp.Or(b.RetentionError, other.RetentionError),
		KafkaBegins:      cmp.Or(b.KafkaBegins, other.KafkaBegins),
	}
	if b.OffsetsPerSecond != nil && other.OffsetsPerSecond != nil {
		sum.OffsetsPerSecond = new(*b.OffsetsPerSecond + *other.OffsetsPerSecond)
	}
	if b.SecondsToGo != nil && other.SecondsToGo != nil {
		sum.SecondsToGo = new(max(*b.SecondsToGo, *other.SecondsToGo))
	}
	if other.KafkaBegins != nil && other.KafkaBegins.After(*sum.KafkaBegins) {
		sum.KafkaBegins = other.KafkaBegins
	}
	return sum
}

// Plus returns the worst of two lanes or partitions, and changes neither. Either may be nil.
func (r *BackfillRetention) Plus(other *BackfillRetention) *BackfillRetention {
	if r == nil || other == nil {
		return cmp.Or(r, other)
	}
	sum := *r
	if r.MarginSeconds == nil || (other.MarginSeconds != nil && *other.MarginSeconds < *r.MarginSeconds) {
		sum = *other
	}
	sum.MarginOffsets = min(r.MarginOffsets, other.MarginOffsets)
	sum.Near = r.Near || other.Near
	sum.Expired = r.Expired + other.Expired
	return &sum
}

// Deadline says in words when Kafka may delete the sink's next record, or returns "".
func (r *BackfillRetention) Deadline() string {
	switch {
	case r.MarginSeconds == nil:
		return ""
	case *r.MarginSeconds < 1:
		return "at any moment"
	case r.Estimated:
		return "in about " + Age(*r.MarginSeconds)
	}
	return "in " + Age(*r.MarginSeconds)
}

// Works tells whether the sink goes on by itself, and its last attempt has not failed.
func (s Sink) Works() bool {
	return s.Configured && s.Retries == 0 && (s.State == "idle" || s.State == "gathering" || s.State == "delivering")
}

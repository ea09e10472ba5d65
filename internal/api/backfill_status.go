package api

import (
	"cmp"
	"time"
)

// SinkBackfill is the progress of a sink that has left the log, and gets its records from Kafka.
// Only the lane's leader knows more than Starting, Left and Done.
type SinkBackfill struct {
	// Starting says that Kafka has yet to tell where the sink begins. Left is not known then.
	Starting bool `json:"starting,omitempty"`
	// Left counts the offsets between the sink and the end of the log. Done counts those that it
	// has passed.
	Left int64 `json:"left"`
	Done int64 `json:"done"`
	// OffsetsPerSecond covers about a minute. It is left out while the sink stands, and until it
	// has taken a chunk.
	OffsetsPerSecond *float64 `json:"offsetsPerSecond,omitempty"`
	// SecondsToGo allows for the intake. It is left out unless Left shrinks.
	SecondsToGo *float64 `json:"secondsToGo,omitempty"`
	// NotCatchingUp says that the sink works, and that Left does not shrink.
	NotCatchingUp bool `json:"notCatchingUp,omitempty"`
	// Retention is left out until Kafka has answered, and while the sink lacks nothing there.
	Retention *BackfillRetention `json:"retention,omitempty"`
	// RetentionError tells why Kafka could not be asked. Retention is then of an earlier answer.
	RetentionError string `json:"retentionError,omitempty"`
	// KafkaBegins is there if the backfill was to begin earlier, and Kafka has deleted records. It
	// is the time from which Kafka had all partitions.
	KafkaBegins *time.Time `json:"kafkaBegins,omitempty"`
}

// BackfillRetention says how near Kafka is to deleting what a sink lacks. Each margin is that of
// the worst partition.
type BackfillRetention struct {
	// MarginOffsets counts from Kafka's oldest offset to the sink's.
	MarginOffsets int64 `json:"marginOffsets"`
	// MarginSeconds is the time until Kafka may delete the sink's next record. It is left out if no
	// limit is known.
	MarginSeconds *float64 `json:"marginSeconds,omitempty"`
	// Estimated says that MarginSeconds goes by the age of Kafka's oldest record.
	Estimated bool `json:"estimated,omitempty"`
	// Near says that less than a quarter of the retention is left, and that the sink gains none.
	Near bool `json:"near,omitempty"`
	// Expired counts the offsets that the sink lacks and Kafka has deleted.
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

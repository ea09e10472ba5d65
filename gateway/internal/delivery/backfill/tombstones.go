package backfill

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"forebay/gateway/internal/delivery/positions"
	"forebay/gateway/internal/delivery/sinkstate"
	"forebay/internal/api"
)

// TombstoneDeadline returns nil unless one of the partitions is compacted. Kafka keeps a tombstone for
// delete.retention.ms after it has removed the key's value, which happened after since, and after the
// timestamp that a partition may have in older.
func (r Retentions) TombstoneDeadline(of positions.Offsets, since time.Time, older map[positions.Partition]int64) (first *api.TombstoneDeadline) {
	for _, p := range of.Partitions() {
		from := since
		if ms := older[p]; ms > 0 && ms < since.UnixMilli() {
			from = time.UnixMilli(ms)
		}
		if kept := r[p.Topic]; kept.Compacted {
			first = first.Earlier(&api.TombstoneDeadline{Topic: p.Topic, At: from.Add(kept.Tombstones).Truncate(time.Millisecond).UTC()})
		}
	}
	return first
}

// DeadlineOf returns a sink's stored deadline, or nil. One that cannot be read has passed.
func DeadlineOf(log sinkstate.Log, sink string) *api.TombstoneDeadline {
	text, found := sinkstate.Tombstones.Of(log, sink)
	if !found {
		return nil
	}
	deadline := new(api.TombstoneDeadline)
	_ = json.Unmarshal([]byte(text), deadline) // an error leaves the zero time
	return deadline
}

// MissedDeletes returns a sink's deadline if it has passed, and otherwise nil.
func MissedDeletes(log sinkstate.Log, sink string) *api.TombstoneDeadline {
	if d := DeadlineOf(log, sink); d != nil && time.Now().After(d.At) {
		return d
	}
	return nil
}

// SetDeadline stores a deadline, unless it is nil or the sink has an earlier one.
func SetDeadline(ctx context.Context, term sinkstate.Term, sink string, deadline *api.TombstoneDeadline) error {
	stored := DeadlineOf(term, sink)
	if stored.Earlier(deadline) == stored {
		return nil
	}
	text, err := json.Marshal(deadline)
	if err == nil {
		err = term.Set(ctx, sinkstate.Tombstones.Key(sink), string(text))
	}
	if err != nil {
		return fmt.Errorf("recording the deadline for the tombstones of topic %s: %w", deadline.Topic, err)
	}
	return nil
}

// ForgetMissedDeletes removes a deadline that has passed.
func ForgetMissedDeletes(ctx context.Context, term sinkstate.Term, sink string) error {
	if MissedDeletes(term, sink) == nil {
		return nil
	}
	return sinkstate.Tombstones.Remove(ctx, term, sink)
}

// meetDeadline removes the deadline of a sink that has caught up in time.
func meetDeadline(ctx context.Context, term sinkstate.Term, sink string) error {
	if MissedDeletes(term, sink) != nil {
		return nil
	}
	return sinkstate.Tombstones.Remove(ctx, term, sink)
}

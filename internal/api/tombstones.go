package api

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"forebay/internal/notice"
)

// TombstoneDeadline is the time after which Kafka may remove tombstones of a compacted topic that a
// backfill has not delivered.
type TombstoneDeadline struct {
	// Topic is the one whose delete.retention.ms sets the earliest deadline.
	Topic string    `json:"topic"`
	At    time.Time `json:"at"`
}

// Earlier returns the earlier of two deadlines, either of which may be nil.
func (d *TombstoneDeadline) Earlier(other *TombstoneDeadline) *TombstoneDeadline {
	if d == nil || (other != nil && other.At.Before(d.At)) {
		return other
	}
	return d
}

// Missed says in a whole sentence that a sink has missed the deadline.
func (d *TombstoneDeadline) Missed(sink string) string {
	return fmt.Sprintf("Deleted rows may remain in the destination of sink %s, because the sink had not caught up by %s, when Kafka could begin to remove the tombstones of topic %s.",
		sink, d.At.UTC().Format(time.RFC3339), d.Topic)
}

// AdviceOnMissedDeletes says in whole sentences what to do after a missed [TombstoneDeadline].
func AdviceOnMissedDeletes(sink string) string {
	return fmt.Sprintf("For an upsert table, run `%s --apply`, which looks for such rows. "+
		"If you have removed them yourself, or accept them, run `forebay sinks resume %s --accept-missing`.", RewindOrder{From: "oldest"}.Command(sink), sink)
}

// missedDeletes reports each sink once, with its earliest deadline.
func (d *diagnosis) missedDeletes() {
	deadlines, lanes := map[string]*TombstoneDeadline{}, map[string][]uint32{}
	for _, l := range d.status.Lanes {
		for _, s := range l.Sinks {
			if s.MissedDeletes != nil {
				deadlines[s.Name], lanes[s.Name] = s.MissedDeletes.Earlier(deadlines[s.Name]), append(lanes[s.Name], l.Lane)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(deadlines)) {
		d.add(name, lanes[name], notice.Notice{Code: notice.SinkDeletesMissed, Message: deadlines[name].Missed(name), Next: AdviceOnMissedDeletes(name)})
	}
}

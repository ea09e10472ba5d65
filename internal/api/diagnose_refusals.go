package api

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"forebay/internal/notice"
)

// refusedSum sums up the records that one sink has refused, over all lanes.
type refusedSum struct {
	name string
	// recent covers only refusingLanes, in which the sink refuses most of its records.
	recent        SinkRefusing
	refusingLanes []uint32
	// hasParked is true if the sink has ever parked a record in one of refusingLanes.
	hasParked bool
	// acceptsRefusing is true if the operator has acknowledged sinkRefusing.
	acceptsRefusing bool

	parked      SinkParked
	parkedLanes []uint32

	skipped      int64
	skippedLanes []uint32
}

// sumRefused returns a sum for each sink, sorted by name.
func sumRefused(lanes []Lane) (sorted []*refusedSum) {
	sums := map[string]*refusedSum{}
	for _, l := range lanes {
		for _, s := range l.Sinks {
			if sums[s.Name] == nil {
				sums[s.Name] = &refusedSum{name: s.Name}
			}
			sums[s.Name].add(l.Lane, s)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(sums)) {
		sorted = append(sorted, sums[name])
	}
	return sorted
}

func (r *refusedSum) add(lane uint32, s Sink) {
	r.acceptsRefusing = r.acceptsRefusing || slices.Contains(s.Acknowledge, notice.SinkRefusing)
	if s.Refusing != nil {
		r.recent = SinkRefusing{r.recent.Records + s.Refusing.Records, r.recent.Refused + s.Refusing.Refused, s.Refusing.Reason}
		r.refusingLanes, r.hasParked = append(r.refusingLanes, lane), r.hasParked || s.Parked > 0
	}
	if s.ParkedNow != nil {
		r.parked, r.parkedLanes = s.ParkedNow.plus(r.parked), append(r.parkedLanes, lane)
	}
	if s.Skipped > 0 {
		r.skipped, r.skippedLanes = r.skipped+s.Skipped, append(r.skippedLanes, lane)
	}
}

// plus adds the sum of other lanes. A rewind reaches the result only if it reaches both parts.
func (p SinkParked) plus(others SinkParked) SinkParked {
	if others.Records == 0 {
		return p
	}
	p.Records += others.Records
	if others.Since == nil || (p.Since != nil && others.Since.Before(*p.Since)) {
		p.Since = others.Since
	}
	return p
}

// refusals reports the sinks that keep up with the log, and would therefore look healthy, although
// their destinations lack refused records.
func (d *diagnosis) refusals() {
	for _, r := range sumRefused(d.status.Lanes) {
		isRefusing := len(r.refusingLanes) > 0
		if isRefusing {
			d.refusingSink(r)
		}
		// The next step of sinkRefusing includes the parked records, but only helps while it is shown.
		isCovered := isRefusing && !r.acceptsRefusing
		if r.parked.Keyed != "" && !isCovered {
			d.parked(r)
		}
		if r.skipped > 0 {
			d.skipped(r)
		}
	}
}

func (d *diagnosis) refusingSink(r *refusedSum) {
	repair := fmt.Sprintf("Then run `forebay sinks rewind %s --to TIME --with-refused` to redeliver the refused records.", r.name)
	if r.hasParked || r.parked.Keyed != "" {
		repair = r.parked.repair(r.name)
	}
	d.add(r.name, r.refusingLanes, notice.Notice{
		Code: notice.SinkRefusing,
		Message: fmt.Sprintf("Sink %s has refused %d of its last %d records%s. Most recent reason: %s",
			r.name, r.recent.Refused, r.recent.Records, d.in(r.refusingLanes), d.quote(r.recent.Reason)),
		Next: "Fix the mapping, the destination or the producer. " + repair,
	})
}

func (d *diagnosis) parked(r *refusedSum) {
	d.add(r.name, r.parkedLanes, notice.Notice{
		Code: notice.SinkParked,
		Message: fmt.Sprintf("Sink %s keeps rows by key and has %s%s, so rows may be missing or outdated.",
			r.name, parkedRecords(r.parked.Records), d.in(r.parkedLanes)),
		Next: "Run `forebay parked list` to see the reasons, and fix the mapping or the destination. " + r.parked.repair(r.name) +
			fmt.Sprintf(" If you do not need the records, run `forebay parked discard --all --sink %s`.", r.name),
	})
}

// repair says how to deliver the parked records once their cause is fixed.
func (p SinkParked) repair(sink string) string {
	redrive := fmt.Sprintf("Then run `forebay parked redrive --all --sink %s` to deliver the parked records.", sink)
	switch p.Keyed {
	case KeyedUpsert:
		order := RewindOrder{From: "oldest", WithRefused: true}
		if p.Since != nil {
			order = RewindOrder{To: p.Since.UTC().Format(time.RFC3339Nano), WithRefused: true}
		}
		return fmt.Sprintf("Then run `%s` and resume the sink, which delivers the parked records in their original order. "+
			"Alternatively, `forebay parked redrive --all --sink %s` delivers only those that no later record has made obsolete.", order.Command(sink), sink)
	case KeyedAccumulate:
		return redrive + " They arrive after newer records, which matters only if an update rule depends on the order."
	case KeyedMerge:
		return redrive + " In a ReplacingMergeTree without a version column, they would replace newer rows, so rewind such a sink with --with-refused instead."
	}
	return redrive
}

// skipped also applies to a sink that only appends, because no other copy of those records outlasts
// Kafka's retention.
func (d *diagnosis) skipped(r *refusedSum) {
	d.add(r.name, r.skippedLanes, notice.Notice{
		Code: notice.SinkSkipped,
		Message: fmt.Sprintf("A backfill of sink %s has skipped %d %s%s that it could not park, so the destination is incomplete.",
			r.name, r.skipped, plural(r.skipped, "record", "records"), d.in(r.skippedLanes)),
		Next: fmt.Sprintf("Run `forebay gaps list` to see the offsets. Fix the mapping or the destination, and run `%s` before Kafka deletes the records. "+
			"To accept the loss, add %q to sinks.%s.acknowledge.", RewindOrder{From: "oldest"}.Command(r.name), notice.SinkSkipped, r.name),
	})
}

// ParkedNotes describes the parked records of the sinks that only append. Those records are no problem,
// because they are safe in the log and no delivered row depends on them.
func ParkedNotes(lanes []Lane) (notes []string) {
	for _, r := range sumRefused(lanes) {
		if r.parked.Records > 0 && r.parked.Keyed == "" {
			notes = append(notes, fmt.Sprintf("sink %s: %s (see `forebay parked list`)", r.name, parkedRecords(r.parked.Records)))
		}
	}
	return notes
}

func parkedRecords(n int64) string {
	return fmt.Sprintf("%d parked %s", n, plural(n, "record", "records"))
}

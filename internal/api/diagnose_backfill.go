package api

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"forebay/internal/notice"
)

// backfills reports the dangers to detached sinks. A backfill that gains ground is no problem.
func (d *diagnosis) backfills() {
	for _, b := range d.backfillsThat(isOvertaken) {
		d.add(b.sink, b.lanes, notice.Notice{
			Code:    notice.SinkOvertaken,
			Message: fmt.Sprintf("Kafka has deleted %s that sink %s has not received%s.", offsets(b.Retention.Expired), b.sink, d.in(b.lanes)),
			Next:    "Increase the retention of the sink's topics to prevent further loss. To continue without the deleted records, run `forebay sinks resume " + b.sink + " --accept-missing`.",
		})
	}
	for _, b := range d.backfillsThat(isNearRetention) {
		d.add(b.sink, b.lanes, notice.Notice{
			Code:    notice.SinkNearRetention,
			Message: fmt.Sprintf("Sink %s has not yet received records%s that Kafka may delete %s.", b.sink, d.in(b.lanes), b.Retention.Deadline()),
			Next:    "Increase the retention of the sink's topics until the backfill has finished.",
		})
	}
	for _, b := range d.backfillsThat(func(s Sink) bool { return s.Works() && s.Backfill.NotCatchingUp }) {
		help := "Add resources to the sink's destination, or slow down ingestion with `forebay receiver limit`."
		if b.held {
			help = "Raise sinks." + b.sink + ".maxRate and reload the configuration."
		}
		d.add(b.sink, b.lanes, notice.Notice{
			Code:    notice.SinkNotCatchingUp,
			Message: fmt.Sprintf("The backfill of sink %s is not catching up%s, with %s remaining.", b.sink, d.in(b.lanes), offsets(b.Left)),
			Next:    help,
		})
	}
	for _, b := range d.backfillsThat(func(s Sink) bool { return s.Backfill.KafkaBegins != nil }) {
		d.add(b.sink, b.lanes, notice.Notice{
			Code: notice.SinkHistoryShort,
			Message: fmt.Sprintf("The backfill of sink %s was set to start before the oldest record in Kafka%s. The sink may be missing records from before %s.",
				b.sink, d.in(b.lanes), b.KafkaBegins.UTC().Format(time.RFC3339)),
			Next: "The sink receives everything that Kafka still retains. If you need older records, load them from another source.",
		})
	}
}

// isOvertaken leaves out a sink that works, because it may have fetched those offsets in time.
// Otherwise it fails at its next fetch.
func isOvertaken(s Sink) bool {
	return !s.Works() && s.Backfill.Retention != nil && s.Backfill.Retention.Expired > 0
}

func isNearRetention(s Sink) bool {
	return s.Backfill.Retention != nil && s.Backfill.Retention.Near && !isOvertaken(s)
}

// backfillSum is one sink's backfill in some lanes.
type backfillSum struct {
	*SinkBackfill
	sink  string
	lanes []uint32
	held  bool
}

// backfillsThat sums up each detached sink over the lanes in which it passes a test.
func (d *diagnosis) backfillsThat(test func(Sink) bool) []backfillSum {
	sums := map[string]backfillSum{}
	for _, l := range d.status.Lanes {
		for _, s := range l.Sinks {
			if s.Backfill != nil && test(s) {
				sum := sums[s.Name]
				sums[s.Name] = backfillSum{sum.Plus(s.Backfill), s.Name, append(sum.lanes, l.Lane), sum.held || s.HeldBy != ""}
			}
		}
	}
	return slices.SortedFunc(maps.Values(sums), func(a, b backfillSum) int { return cmp.Compare(a.sink, b.sink) })
}

func offsets(n int64) string { return fmt.Sprintf("%d %s", n, plural(n, "offset", "offsets")) }

package backfill

import (
	"math"
	"slices"

	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/record"
)

// movesBack lists the offsets that the log has had and reads a second time, after a time in Unix
// milliseconds.
func movesBack(log positions.History, after int64) (moves []Gap) {
	add := func(r record.Range, at int64) {
		if at > after {
			moves = append(moves, Gap{Range: r, Reason: Replaced, At: at})
		}
	}
	for _, g := range log.Gaps() {
		if g.Reason == record.AdvanceTruncated {
			add(record.Range{Topic: g.Topic, Partition: g.Partition, First: g.First, Last: g.Last}, g.At)
		}
	}
	for _, r := range log.RewoundAfter(0, math.MaxInt) {
		add(record.Range{Topic: r.Topic, Partition: r.Partition, First: r.First, Last: r.Last}, r.At)
	}
	return moves
}

// lastMove returns the time of the newest of those moves, or 0.
func lastMove(log positions.History) (at int64) {
	for _, move := range movesBack(log, 0) {
		at = max(at, move.At)
	}
	return at
}

func sorted(topics []string) []string { return slices.Sorted(slices.Values(topics)) }

package backfill

import (
	"fmt"
	"slices"

	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/record"
)

// Reason says why a backfill has left offsets out. The words are stored and shown.
type Reason string

// The reasons.
const (
	// Expired offsets were no longer in Kafka, and an operator has accepted that.
	Expired Reason = "expired"
	// Posted records were never in Kafka.
	Posted Reason = "posted"
	// Replaced offsets name other records by now. The sink gets those, and may lack the earlier ones.
	Replaced Reason = "replaced"
	// Skipped records were passed by `forebay sinks skip`, or refused under a policy that would have kept them.
	Skipped Reason = "skipped"
	// Dropped records were refused under the policy drop.
	Dropped Reason = "dropped"
)

// Gap is a range of offsets that one sink did not get.
type Gap struct {
	record.Range
	Reason Reason `json:"reason"`
	// At is when it last grew, in Unix milliseconds.
	At int64 `json:"at"`
}

func (g Gap) String() string {
	return fmt.Sprintf("%v at offsets %d to %d", g.partition(), g.First, g.Last)
}

func (g Gap) partition() positions.Partition {
	return positions.Partition{Topic: g.Topic, Number: g.Partition}
}

// maxGaps bounds Gaps.List, so that it takes less than half of a log entry.
const maxGaps = 1000

// Gaps lists what a sink's backfills have left out, oldest first.
type Gaps struct {
	List []Gap `json:"list,omitempty"`
	// Unlisted counts the offsets for which the list had no room. Dropped records go first.
	Unlisted int64 `json:"unlisted,omitempty"`
}

// Find returns the gap that explains why the sink lacks a record.
func (g *Gaps) Find(id record.RecordID) (Gap, bool) {
	for _, gap := range g.List {
		if gap.First <= id.Offset && id.Offset <= gap.Last && gap.Partition == id.Partition && gap.Topic == id.Topic && gap.Reason != Replaced {
			return gap, true
		}
	}
	return Gap{}, false
}

// Skipped counts the listed records that have the reason [Skipped].
func (g *Gaps) Skipped() (records int64) {
	for _, gap := range g.List {
		if gap.Reason == Skipped {
			records += gap.Last - gap.First + 1
		}
	}
	return records
}

// add joins a gap with one of the same reason that it touches. So a repetition changes nothing.
func (g *Gaps) add(gap Gap) {
	for i := range slices.Backward(g.List) {
		known := &g.List[i]
		if gap.First <= known.Last+1 && known.First <= gap.Last+1 && known.Reason == gap.Reason && known.partition() == gap.partition() {
			if gap.First < known.First || gap.Last > known.Last {
				known.At = gap.At
			}
			known.First = min(known.First, gap.First)
			known.Last = max(known.Last, gap.Last)
			return
		}
	}
	g.List = append(g.List, gap)
	if len(g.List) > maxGaps {
		i := max(0, slices.IndexFunc(g.List, func(gap Gap) bool { return gap.Reason == Dropped }))
		g.Unlisted += g.List[i].Last - g.List[i].First + 1
		g.List = slices.Delete(g.List, i, i+1)
	}
}

// forgetFrom takes out the refused records that come again.
func (g *Gaps) forgetFrom(start positions.Offsets) {
	for i := range g.List {
		gap := &g.List[i]
		if from, comes := start[gap.partition()]; comes && (gap.Reason == Skipped || gap.Reason == Dropped) {
			gap.Last = min(gap.Last, from.Next-1)
		}
	}
	g.List = slices.DeleteFunc(g.List, func(gap Gap) bool { return gap.Last < gap.First })
}

package backfill

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/record"
	"forebay/replicate/state"
)

func offsetsFrom(first, last int64) record.Range {
	return record.Range{Topic: "t", First: first, Last: last}
}

func TestDroppedRecordsPushNoSkippedOneOutOfTheList(t *testing.T) {
	var g Gaps
	g.add(Gap{Range: offsetsFrom(0, 0), Reason: Skipped, At: 1})
	g.add(Gap{Range: offsetsFrom(1, 1), Reason: Skipped, At: 2})
	g.add(Gap{Range: offsetsFrom(1, 1), Reason: Skipped, At: 3})
	for i := range int64(maxGaps + 4) {
		g.add(Gap{Range: offsetsFrom(10+2*i, 10+2*i), Reason: Dropped})
	}
	if len(g.List) != maxGaps || g.Unlisted != 5 {
		t.Errorf("%d are listed, and %d counted", len(g.List), g.Unlisted)
	}
	g.forgetFrom(positions.Offsets{{Topic: "t"}: {Next: 1}})
	if diff := cmp.Diff([]Gap{{Range: offsetsFrom(0, 0), Reason: Skipped, At: 2}}, g.List); diff != "" {
		t.Error(diff)
	}
}

// skippedLog has skipped the offsets 10 to 19, and has then been set back from 30 to 15.
type skippedLog struct{ *state.State }

func (skippedLog) Gaps() []record.Gap {
	return []record.Gap{{Topic: "t", First: 10, Last: 19, Reason: record.AdvanceSkipped, At: 1}}
}

func (skippedLog) RewoundAfter(uint64, int) []record.Rewound {
	return []record.Rewound{{Topic: "t", First: 15, Last: 29, At: 2}}
}

func TestAGapOfTheLogStaysOutUnlessItWasReadLater(t *testing.T) {
	omitted, p := OmissionsOf(skippedLog{state.New()}, "a"), positions.Partition{Topic: "t"}
	var got []record.Range
	for r, found := omitted.FirstRange(p, 0, 40); found; r, found = omitted.FirstRange(p, r.Last+1, 40) {
		got = append(got, r)
	}
	if diff := cmp.Diff([]record.Range{offsetsFrom(0, 9), offsetsFrom(15, 39)}, got); diff != "" {
		t.Error(diff)
	}
}

package continuous

import (
	"slices"
	"testing"
	"time"

	"forebay/gateway/internal/delivery/positions"
	"forebay/gateway/internal/recovery/audit"
	"forebay/internal/record"
)

func doubtingSink(found *finding) *sink {
	return newSink("s", &progress{Doubt: spans{{First: 3, End: 5}}, Finding: found}, quiet)
}

func TestADifferenceThatCannotBeCheckedAgainIsReported(t *testing.T) {
	released := spans{{First: 7, End: 9}}
	for cause, lose := range map[string]func(*sink){
		"the log has released the batches": func(s *sink) { s.followFinding(nil, &history{kept: released, comparable: released}) },
		"the second check is inconclusive": func(s *sink) { s.finishConfirmation(&check{result: &audit.Result{Inconclusive: true}}) },
	} {
		s := doubtingSink(nil)
		lose(s)
		if s.Doubt != nil || !slices.Contains(s.Coverage.Except, unconfirmed) {
			t.Errorf("if %s, the doubt is %v and the exceptions are %q", cause, s.Doubt, s.Coverage.Except)
		}
	}
}

func TestSkippedDeliveriesThatNoRecheckCanReachAreRemembered(t *testing.T) {
	const cut = 5000
	for reach, want := range map[int64]bool{cut: false, cut + 1: true} {
		s := newSink("s", nil, quiet)
		for _, firstCut := range []int64{cut, 2 * cut} {
			s.finishNew(nil, &check{result: &audit.Result{}, covered: coverage{Compared: 1, Skipped: 1}, firstCut: firstCut})
		}
		s.leaveSkippedToRecheck(time.UnixMilli(reach))
		s.leaveSkippedToRecheck(time.UnixMilli(3 * cut)) // the first recheck has included the others
		if since, _ := s.olderRecords(); since.Equal(time.UnixMilli(reach)) != want || since.IsZero() == want {
			t.Errorf("if the log reaches back to %d, the sink is verified since %v", reach, since)
		}
	}
}

func TestAFindingEndsOnlyWhenEveryGroupOfKeysIsEqual(t *testing.T) {
	const groups = 3
	s := doubtingSink(&finding{})
	s.DoubtKey = 1<<64 - 1
	var seen []uint64
	for s.Finding != nil && len(seen) <= groups {
		group := s.DoubtKey % groups
		seen = append(seen, group)
		s.finishConfirmation(&check{window: audit.Window{KeyGroups: groups, KeyGroup: group}, result: &audit.Result{}})
	}
	if want := []uint64{0, 1, 2}; !slices.Equal(seen, want) {
		t.Errorf("the finding ended after the groups %v, want %v", seen, want)
	}
}

func TestABackfillEndsOnlyTheDifferencesThatItHasReplaced(t *testing.T) {
	starts := positions.Offsets{{Topic: "t"}: {Next: 10}}
	from := func(first int64) []record.Range { return []record.Range{{Topic: "t", First: first, Last: 20}} }
	for name, c := range map[string]struct {
		difference
		isFromOldest, want bool
	}{
		"listed offsets":                {difference: difference{Kind: audit.Absent, Ranges: from(10)}, want: true},
		"earlier offsets":               {difference: difference{Kind: audit.Absent, Ranges: from(9)}, isFromOldest: true},
		"unlisted offsets":              {difference: difference{Kind: audit.Absent, Ranges: from(10), More: true}},
		"no offsets":                    {difference: difference{Kind: audit.Absent}},
		"unlisted offsets, from oldest": {difference: difference{Kind: audit.Absent, More: true}, isFromOldest: true, want: true},
		"rows without a record":         {difference: difference{Kind: audit.Unknown}, isFromOldest: true},
	} {
		if got := c.isRepairedBy(starts, c.isFromOldest); got != c.want {
			t.Errorf("%s: repaired is %v, want %v", name, got, c.want)
		}
	}
}

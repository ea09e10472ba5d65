package status

import (
	"context"
	"testing"

	"forebay/internal/api"
	"forebay/internal/record"
)

// A list fetches one page at a time, which bounds a reader's memory.
func TestAListFetchesAPageAtATime(t *testing.T) {
	fetched := 0
	more := func(_ context.Context, after uint64) ([]api.Placed[int], error) {
		page := make([]api.Placed[int], PageItems)
		for i := range page {
			page[i].Place.At = after + uint64(i) + 1
		}
		fetched += PageItems
		return page, nil
	}
	first, _ := more(t.Context(), 0)
	taken := 0
	for item, err := range itemsOf(t.Context(), []laneList[int]{{}, {first, more}}) {
		taken++
		if err != nil || item.Place.At != uint64(taken) || fetched-taken >= PageItems {
			t.Fatalf("item %d is %+v, %v, with %d fetched", taken, item, err, fetched)
		}
		if taken == 5*PageItems {
			return
		}
	}
	t.Errorf("the list ended after %d", taken)
}

func TestAReasonThatTheLastReleaseStoredIsMarked(t *testing.T) {
	got := shownParked(record.Parked{Reason: `mapping value: int("4111 x"): not a whole number`}).Reason
	if want := `mapping value: int(‹"4111 x"›): not a whole number`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

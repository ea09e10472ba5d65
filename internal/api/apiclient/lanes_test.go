package apiclient_test

import (
	"fmt"
	"testing"
	"time"

	"forebay/internal/api"
	"forebay/internal/api/apiclient"
)

// A lane's batches keep their order even if a clock was ahead at one of the cuts. Otherwise the
// next page would repeat some of them.
func TestBatchesOfAClockThatWasAheadKeepTheirOrder(t *testing.T) {
	batch := func(lane uint32, seq uint64, year int) api.Batch {
		return api.Batch{ID: fmt.Sprintf("%d-%d", lane, seq), Lane: lane, Seq: seq, CutAt: time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)}
	}
	all := apiclient.MergeBatches([]api.BatchPage{
		{Batches: []api.Batch{batch(0, 2, 2027), batch(0, 1, 2040)}},
		{Batches: []api.Batch{batch(1, 1, 2026)}},
	}, 1)
	if all.Batches[0].ID != "0-2" || all.Older[0] != (apiclient.OlderBatches{Lane: 0, Before: 2}) {
		t.Errorf("got %+v", all)
	}
}

package cli

import (
	"context"
	"fmt"
	"time"

	"forebay/internal/api"
	"forebay/internal/record"
)

// This file gives fakeCluster its batches, parked records and gaps.

func (f *fakeCluster) Batches(lane uint32, before uint64, limit int) (api.BatchPage, error) {
	page := api.BatchPage{Batches: []api.Batch{}}
	if lane >= f.cluster.Lanes {
		return page, fmt.Errorf("%w: there is no lane %d", api.ErrNotFound, lane)
	}
	seq := uint64(43)
	if before > 0 {
		seq = min(seq, before)
	}
	for seq--; seq > 0 && len(page.Batches) < limit; seq-- {
		at := time.Date(2026, 3, 1, 12, 0, 5*int(seq), int(lane)*1e6, time.UTC)
		id := record.BatchID{Lane: lane, Seq: seq}
		page.Batches = append(page.Batches, api.Batch{ID: id.String(), Lane: lane, Seq: seq, CutAt: at, Records: 8000, Bytes: 8 << 20})
	}
	if seq > 0 {
		seq++
		page.Next = &seq
	}
	return page, nil
}

func (f *fakeCluster) Parked() ([]api.Parked, error) {
	at := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	return []api.Parked{
		{Lane: 0, ID: 7, Sink: "pages", Batch: "0-00000000000000000040", Topic: "clicks", Partition: 3, Offset: 17, Reason: "no number", At: at},
		{Lane: 2, ID: 7, Sink: "pages", Batch: "2-00000000000000000041", Topic: "clicks", Partition: 2, Offset: 99, Reason: "no number", At: at},
	}, nil
}

func (f *fakeCluster) ParkedRecord(_ context.Context, lane uint32, id uint64) (record.Record, error) {
	return record.Record{Topic: "clicks", Partition: int32(lane), Offset: int64(id)}, nil
}

func (f *fakeCluster) DiscardParked(_ context.Context, lane uint32, _ []uint64) error {
	if lane == 1 {
		return fmt.Errorf("%w: lane 1 has no leader at the moment", api.ErrNotLeader)
	}
	return nil
}

func (f *fakeCluster) DiscardAllParked(ctx context.Context, lane uint32, sink string) (api.Discarded, error) {
	switch {
	case sink == "", sink == "gone" && lane == 1:
		return api.Discarded{Count: 10}, nil
	case sink == "pages":
		return api.Discarded{Count: 1}, f.DiscardParked(ctx, lane, nil)
	}
	return api.Discarded{}, fmt.Errorf("%w: there is no sink %q", api.ErrNotFound, sink)
}

func (f *fakeCluster) RedriveParked(ctx context.Context, r api.Redrive) (api.Redriven, error) {
	switch {
	case r.Sink == "gone":
		return api.Redriven{Left: 1, Why: "its sink was removed"}, nil
	case r.All:
		return api.Redriven{Redriven: 10}, nil
	case r.DryRun:
		return api.Redriven{Redriven: len(r.IDs)}, nil
	}
	return api.Redriven{Redriven: len(r.IDs)}, f.DiscardParked(ctx, r.Lane, r.IDs)
}

func (f *fakeCluster) Gaps() ([]api.Gap, error) {
	gaps := []api.Gap{
		{Lane: 0, Topic: "clicks", Partition: 3, First: 5, Last: 9, Reason: "expired", Pending: true},
		{Lane: 2, Topic: "clicks", Partition: 2, First: 0, Last: 9, Reason: "expired", Pending: true},
	}
	if f.status.Lanes[2].Leader == "" {
		return gaps[:1], fmt.Errorf("%w: lane 2 has no leader at the moment", api.ErrNotLeader)
	}
	at := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	return append(gaps, api.Gap{Lane: 2, Topic: "clicks", Partition: 5, First: 7, Last: 8, Reason: "rewound", At: &at, Rewound: true}), nil
}

func (f *fakeCluster) RemoveSink(_ context.Context, name string, from record.BatchID, _ bool) error {
	lane := &f.status.Lanes[from.Lane]
	for i, s := range lane.Sinks {
		if s.Name == name {
			lane.Sinks = append(lane.Sinks[:i:i], lane.Sinks[i+1:]...)
			return nil
		}
	}
	return fmt.Errorf("%w: there is no sink %q", api.ErrNotFound, name)
}

package poison

import (
	"context"

	"github.com/cespare/xxhash/v2"

	"forebay/internal/record"
)

const (
	// maxLookAhead bounds the records after the suspects among which controls are chosen.
	maxLookAhead = 100_000
	// maxControls bounds the trials of one comparison, and maxFailedControls those that fail.
	maxControls       = 8
	maxFailedControls = 3
)

// Compare renews the evidence. It tries later records, the controls, in place of the suspects.
// Without a control, the evidence stays. Then it does what Confirm does.
func (s *Search) Compare(ctx context.Context, f *Finding) error {
	controls, err := s.controls(ctx, f)
	if err != nil {
		return err
	}
	chosen := selection{below: f.last + 1, except: map[record.RecordID]bool{}}
	for _, r := range f.Suspects {
		chosen.except[r.RecordID] = true
	}
	if len(controls) == 0 && f.first > 0 {
		controls = []int64{0} // the records before the suspects may serve again
	}
	failed := 0
	for _, control := range controls {
		chosen.control = control
		r, err := s.try(ctx, chosen)
		if err != nil {
			return err
		}
		if r.passed > 0 {
			f.Evidence = OthersPass
			break
		}
		if r.failure != nil {
			f.Evidence = OthersFail
			failed++
		}
		if failed == maxFailedControls {
			break
		}
	}
	return s.Confirm(ctx, f)
}

// controls returns indexes of records that overtake no record of their key: the nearest, the
// farthest, and a random sample. Bad records often come in a row.
func (s *Search) controls(ctx context.Context, f *Finding) ([]int64, error) {
	var free []int64
	waiting := map[uint64]bool{}
	end := f.last + maxLookAhead
	err := s.scan(ctx, end, func(at int64, rec *record.Record, presence record.Presence) error {
		switch {
		case at > end:
			return errEnough
		case at < f.first || presence != record.Included:
			return nil
		}
		key := xxhash.Sum64(rec.Key)
		if at > f.last && (rec.Key == nil || !waiting[key]) {
			free = append(free, at)
		}
		waiting[key] = true
		return nil
	})
	count := min(len(free), maxControls)
	for i := 1; i < count; i++ {
		pick := len(free) - 1
		if i > 1 {
			pick = i + int(s.Rand()*float64(len(free)-i))
		}
		free[i], free[pick] = free[pick], free[i]
	}
	return free[:count], err
}

package poison

import (
	"context"
	"strings"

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
	free, heldBack, err := s.candidates(ctx, f)
	if err != nil {
		return err
	}
	controls := s.sample(free)
	chosen := s.withoutSuspects(f)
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
	f.HeldBack = heldBack && failed == 0 && f.Evidence != OthersPass
	return s.Confirm(ctx, f)
}

// withoutSuspects selects the records that are sent together with a control.
func (s *Search) withoutSuspects(f *Finding) selection {
	if s.Order != ByKey {
		return selection{below: f.first}
	}
	return selection{below: f.last + 1, except: idsOf(f.Suspects)}
}

type partition struct {
	topic  string
	number int32
}

// candidates returns the indexes of the later records that the order allows as controls. heldBack
// is true if it leaves out a record that [ByKey] would allow.
func (s *Search) candidates(ctx context.Context, f *Finding) (free []int64, heldBack bool, err error) {
	suspects := idsOf(f.Suspects)
	waitingKeys := map[uint64]bool{}
	waitingPartitions := map[partition]bool{}
	end := f.last + maxLookAhead
	err = s.scan(ctx, end, func(at int64, rec *record.Record, presence record.Presence) error {
		switch {
		case at > end:
			return errEnough
		case at < f.first || presence != record.Included:
			return nil
		}
		key := xxhash.Sum64(rec.Key)
		overtakesKey := rec.Key != nil && waitingKeys[key]
		overtakesPartition := waitingPartitions[partition{rec.Topic, rec.Partition}]
		switch {
		case at <= f.last || overtakesKey:
		case s.Order != ByKey && overtakesPartition:
			heldBack = true
		default:
			free = append(free, at)
		}
		waitingKeys[key] = true
		mayBeOvertaken := s.Order == PastSuspects && suspects[record.IDOf(rec)]
		if !overtakesPartition && !mayBeOvertaken {
			waitingPartitions[partition{strings.Clone(rec.Topic), rec.Partition}] = true
		}
		return nil
	})
	return free, heldBack, err
}

// sample picks the controls: the nearest candidate, the farthest, and random ones, because bad
// records are often consecutive. It reorders its argument.
func (s *Search) sample(free []int64) []int64 {
	count := min(len(free), maxControls)
	for i := 1; i < count; i++ {
		pick := len(free) - 1
		if i > 1 {
			pick = i + int(s.Rand()*float64(len(free)-i))
		}
		free[i], free[pick] = free[pick], free[i]
	}
	return free[:count]
}

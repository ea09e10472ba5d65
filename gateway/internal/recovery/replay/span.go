package replay

import (
	"errors"
	"fmt"
	"time"

	"forebay/gateway/internal/delivery/logpoint"
	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/base/setting"
	"forebay/internal/record"
)

// The words that Range.To takes beside a time and batches.
const (
	// ToNewest ends with the last batch that is surely committed.
	ToNewest = "newest"
	// ToEnd takes all that a stopped log has, also the records that are not cut yet.
	ToEnd = "end"
)

// Range is what the operator has typed. It stays text, because a duration counts back from the
// replay's first run. Named batches are included. A time in To is excluded.
type Range struct{ From, To string }

// Check returns an error for a range that no log can have.
func (r Range) Check(now time.Time) error {
	_, _, err := r.parse(now)
	return err
}

// parse returns the zero Point for ToNewest and ToEnd.
func (r Range) parse(now time.Time) (from, to logpoint.Point, err error) {
	if from, err = logpoint.Parse(r.From, now); err != nil {
		return from, to, fmt.Errorf("--from: %w", err)
	}
	if r.To == ToNewest || r.To == ToEnd {
		return from, to, nil
	}
	if to, err = logpoint.Parse(r.To, now); err != nil || to.Oldest {
		return from, to, fmt.Errorf("--to: %q is not a valid end position: expected newest, end, batch IDs such as 0-42,1-40, or %s", r.To, setting.TimeForms)
	}
	if !to.Time.IsZero() && to.Time.Before(from.Time) {
		return from, to, r.errBackwards()
	}
	return from, to, nil
}

func (r Range) errBackwards() error {
	return fmt.Errorf("--to %s is earlier than --from %s", r.To, r.From)
}

// startMoves tells whether From means another batch as time goes by.
func (r Range) startMoves(now time.Time) bool {
	from, _, _ := r.parse(now)
	later, _, _ := r.parse(now.Add(time.Hour))
	return from.Oldest || !from.Time.Equal(later.Time)
}

// Span is the part of the range that one lane still has.
type Span struct {
	Lane    uint32 `json:"lane"`
	Batches uint64 `json:"batches"`
	// First and Last name batches. They and their cuts are zero if there are none.
	First    string    `json:"first,omitempty"`
	Last     string    `json:"last,omitempty"`
	FirstCut time.Time `json:"firstCut,omitzero"`
	LastCut  time.Time `json:"lastCut,omitzero"`

	first, end  uint64 // end is excluded
	unconfirmed int64
	// moved says that an earlier run may have begun before first. The destination must then have
	// all batches up to there. released is the error for a lane that no run has opened, or nil.
	moved    bool
	released error
}

// spanOf finds the range in one lane.
func (r Range) spanOf(v *waltool.View, id *identity) (Span, error) {
	s := Span{Lane: v.Form.Lane}
	from, to, err := r.parse(id.began)
	if err != nil {
		return s, err
	}
	if r.To == ToEnd {
		err = v.CutOpenBatch()
		s.end = v.LastSeq() + 1
	} else {
		err = s.findEnd(v, to)
	}
	if err != nil {
		return s, fmt.Errorf("--to: %w", err)
	}
	if err := s.findFirst(v, from, id); err != nil {
		return s, fmt.Errorf("--from: %w", err)
	}
	if s.end < s.first && !id.continued && s.unconfirmed == 0 {
		return s, r.errBackwards()
	}
	return s, nil
}

// describe fills in the exported fields.
func (s *Span) describe(v *waltool.View) {
	if s.first < s.end {
		s.Batches = v.Kept(s.end-1) - v.Kept(s.first-1)
		first, last := v.Batches(s.first, 1)[0], v.BatchesBefore(s.end, 1)[0]
		s.First, s.FirstCut = first.ID.String(), time.UnixMilli(first.CutAt).UTC()
		s.Last, s.LastCut = last.ID.String(), time.UnixMilli(last.CutAt).UTC()
	}
}

func (s *Span) findFirst(v *waltool.View, from logpoint.Point, id *identity) (err error) {
	if id.continued && id.note != nil {
		s.first, err = logpoint.Point{Batches: id.note.First}.First(v)
		return err
	}
	s.first, err = from.First(v)
	s.moved = id.continued && (from.Oldest || errors.Is(err, record.ErrReleased))
	if s.moved {
		s.first, s.released = v.FirstSeq(), err
		return nil
	}
	return err
}

func (s *Span) findEnd(v *waltool.View, to logpoint.Point) (err error) {
	s.end = v.LastSeq() + 1
	if to.Batches != nil || !to.Time.IsZero() {
		if s.end, err = to.First(v); err != nil {
			return err
		}
	}
	if last, named := to.Batches[s.Lane]; named {
		s.end = last + 1
		if last > v.Committed() {
			return fmt.Errorf("batch %v is not known to be committed: specify an earlier batch, or use end if the node is stopped",
				record.ShortBatch(record.BatchID{Lane: s.Lane, Seq: last}))
		}
	} else if s.end > v.LastSeq() {
		s.end = v.Committed() + 1
		doubtful, _ := v.Batch(s.end)
		s.unconfirmed = doubtful.Records + v.Open().Records
	}
	return nil
}

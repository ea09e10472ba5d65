package audit

import (
	"context"
	"fmt"

	"forebay/internal/readback"
)

// checkMismatch fails if rows are absent or extra, and the destination may have a reason for that.
func (s *sinkCheck) checkMismatch(ctx context.Context) error {
	var m readback.Mismatch
	for _, d := range s.Differences {
		switch d.Kind {
		case Absent:
			m.Absent += d.Count
		case Repeated, Filtered, Refused:
			m.Extra += d.Count
		}
	}
	if s.abilities.Explain == nil || m == (readback.Mismatch{}) {
		return nil
	}
	cause, err := s.abilities.Explain(ctx, m)
	if err != nil || cause == "" {
		return err
	}
	if s.missing != nil {
		s.missing.warn("Some of these rows may be missing for another reason: %s.", cause)
		return nil
	}
	return &explainedMismatch{m, cause}
}

// explainedMismatch is the error for a mismatch that need not be a fault.
type explainedMismatch struct {
	readback.Mismatch
	cause string
}

func (e *explainedMismatch) Error() string {
	return fmt.Sprintf("the destination does not contain each record exactly once (%d absent, %d extra), but %s", e.Absent, e.Extra, e.cause)
}

// noteUnsetColumns reports the values that the comparison has left to an application. After a
// change of the mapping, they may instead be left over from the earlier one.
func (s *sinkCheck) noteUnsetColumns() {
	columns := s.traits.UnsetColumns
	switch {
	case len(columns) == 0:
	case s.remapped:
		s.unproved("columns with values that no record sets")
		s.Notes = append(s.Notes, fmt.Sprintf("No record or mapping sets the columns %.64q, but they have values. "+
			"Those were written either by an application or by the sink's earlier mapping. If they are unwanted, set them to NULL.", columns))
	default:
		s.Notes = append(s.Notes, fmt.Sprintf("No record or mapping sets the columns %.64q, so their values belong to an application and were not compared.", columns))
	}
}

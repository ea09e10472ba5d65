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
	explainer, ok := s.reader.(readback.Explainer)
	if !ok || m == (readback.Mismatch{}) {
		return nil
	}
	cause, err := explainer.Explain(ctx, m)
	if err != nil || cause == "" {
		return err
	}
	return fmt.Errorf("the destination does not contain each record exactly once (%d absent, %d extra), but %s", m.Absent, m.Extra, cause)
}

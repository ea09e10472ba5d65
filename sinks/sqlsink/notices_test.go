package sqlsink

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
)

func TestNoNoticeIsDroppedInSilence(t *testing.T) {
	var log strings.Builder
	s := &Sink{layout: &layout{logger: slog.New(slog.NewTextHandler(&log, nil))}}
	for _, c := range []struct {
		tables, logged int
		last           string
	}{
		{64, 64, "refuses"},
		{70, 70, "only in the node's log output: 6"},
		{2000, 1025, "neither shown nor logged"},
	} {
		for n := range c.tables {
			s.warn(fmt.Sprint(n), nil, finding{cause: causeMisfit, text: "refuses"})
		}
		shown := s.Notices()
		if last := shown[len(shown)-1]; len(shown) > 66 || !strings.Contains(last, c.last) {
			t.Errorf("%d tables give %d notices, and the last is %q", c.tables, len(shown), last)
		}
		if logged := strings.Count(log.String(), "\n"); logged != c.logged {
			t.Errorf("%d tables give %d lines in the log, want %d", c.tables, logged, c.logged)
		}
	}
	for n := range 2000 {
		s.endMended(fmt.Sprint(n), &Stored{})
	}
	if left := s.Notices(); len(left) > 0 {
		t.Errorf("after all tables are mended: %q", left)
	}
}

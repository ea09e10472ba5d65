package receiver

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestOnlyALongTransactionIsSaid(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		committed bool
		stable    []int64 // in responses that are 20 s apart; the last one is a minute old
		says      string
	}{
		"one stays open":            {true, []int64{0, 0}, "at least"},
		"short ones overlap":        {true, []int64{0, 1, 2}, ""},
		"not fetched since":         {true, []int64{0}, ""},
		"uncommitted ones are read": {false, []int64{0, 0}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			claim, _ := loneClaim(t)
			s, f := claim.s, claim.feed
			s.committed = c.committed
			for i, stable := range c.stable {
				f.next = stable
				at := time.Now().Add(-time.Minute - time.Duration(len(c.stable)-1-i)*20*time.Second)
				f.add(&kmsg.FetchResponseTopicPartition{HighWatermark: 9, LastStableOffset: stable}, nil, at)
			}
			s.r.mu.Lock()
			defer s.r.mu.Unlock()
			s.r.session = s
			got := s.r.partitionStatus(f.key, "").Detail
			if !strings.Contains(got, c.says) || c.says == "" && got != "" {
				t.Errorf("the detail is %q, want %q", got, c.says)
			}
		})
	}
}

package receiver

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestOnlyALongTransactionIsSaid(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		committed bool
		stable    []int64 // in responses that are 20 s apart; the last one is a minute old
		held      int     // held-back offsets in the status; 0 if it reports none
		since     int     // index of the response whose time the status reports
	}{
		"one stays open":            {true, []int64{0, 0, 0}, 11, 0},
		"a second one stays open":   {true, []int64{0, 4, 4}, 7, 1},
		"short ones overlap":        {true, []int64{0, 1, 2}, 0, 0},
		"not fetched since":         {true, []int64{0}, 0, 0},
		"uncommitted ones are read": {false, []int64{0, 0}, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			claim, _ := loneClaim(t)
			s, f := claim.s, claim.feed
			s.committed = c.committed
			want, now := "", time.Now()
			for i, stable := range c.stable {
				f.next = stable
				at := now.Add(-time.Minute - time.Duration(len(c.stable)-1-i)*20*time.Second)
				// The partition ends at 9, and grows by one offset with each response.
				f.add(&kmsg.FetchResponseTopicPartition{HighWatermark: int64(9 + i), LastStableOffset: stable}, nil, at)
				if c.held > 0 && i == c.since {
					want = fmt.Sprintf("an open transaction has been blocking %d offsets since at least %s; they will be consumed when the transaction is committed or aborted",
						c.held, at.UTC().Format(time.RFC3339))
				}
			}
			s.r.mu.Lock()
			defer s.r.mu.Unlock()
			s.r.session = s
			if got := s.r.partitionStatus(f.key, "").Detail; got != want {
				t.Errorf("the detail is %q, want %q", got, want)
			}
		})
	}
}

package backpressure

import (
	"testing"
	"time"
)

// One POST of 100,000 records has come in at minRate. The sink has delivered it, and no batch
// follows until the debt is paid.
func TestADebtIsPaidAtTheSpeedOfAnIdleSink(t *testing.T) {
	for name, c := range map[string]struct {
		next     int64
		debt     float64
		wantRate float64
	}{
		"an idle sink":      {debt: 1000, wantRate: 50000},
		"a sink that hangs": {debt: 1000, next: 5, wantRate: 400},
		"a short debt":      {debt: 0.5, wantRate: 400},
	} {
		t.Run(name, func(t *testing.T) {
			s, d := defaults(1), Decision{LaneRate: 100}
			var g Governor
			for at := time.Duration(0); at < 6*time.Second; at += s.Period() {
				d = g.Decide(s, time.Unix(1, 0).Add(at), Report{
					Rate: d.LaneRate, DebtSeconds: c.debt,
					Sinks: []Load{{Sink: "a", AtWork: true, Speed: 50000, Delivered: 1, Next: c.next}},
				})
			}
			if d.LaneRate != c.wantRate {
				t.Errorf("the rate is %v, want %v", d.LaneRate, c.wantRate)
			}
		})
	}
}

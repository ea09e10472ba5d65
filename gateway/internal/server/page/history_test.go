package page

import (
	"fmt"
	"testing"
	"time"

	"forebay/internal/api"
)

func TestASeriesForgetsWhatItsRingPassed(t *testing.T) {
	var s series
	const start, day = 1_800_000_000_000, 24 * 3_600_000
	s.add(start, start-1000, start, 7)
	s.add(start, start+day, start+2*day, 9) // from a node with a wrong clock
	if c := s.at(0, start/1000-1); c.sum != 7 || c.weight != 1 {
		t.Errorf("the last second is %+v, want 7 for 1 s", c)
	}
	if c := s.at(0, start/1000-1+int64(len(s[0]))); c.weight != 0 {
		t.Errorf("a turn of the ring later, the old value shows again: %+v", c)
	}
	s.add(start+400*day, 0, start+400*day, 1)
	for k, tier := range tiers {
		if len(s[k]) != int(tier.points+1+ahead) || s.at(k, (start-1)/tier.step).weight != 0 {
			t.Errorf("tier %d has grown, or keeps what is older than a year", k)
		}
	}
}

func TestSinksWithTimelinesAreBounded(t *testing.T) {
	h := newHistory()
	for round := range 3 {
		lane := api.Lane{Leader: "n1"}
		for i := range 2 * maxSinks {
			lane.Sinks = append(lane.Sinks, api.Sink{Name: fmt.Sprint(round, "-", i)})
		}
		h.observe(time.Now(), api.Status{Lanes: []api.Lane{lane}})
		for name := range h.sinks {
			if name[0] != byte('0'+round) {
				t.Fatalf("sink %s is gone, and still has timelines", name)
			}
		}
		if len(h.sinks) != maxSinks {
			t.Fatalf("%d sinks have timelines, want %d", len(h.sinks), maxSinks)
		}
	}
}

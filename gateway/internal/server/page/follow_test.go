package page

import (
	"testing"
	"time"

	"forebay/replicate/state"
)

// wantSlowest checks the highest total delay in the last five minutes. A sink of "" means all sinks.
func (s *story) wantSlowest(when, sink string, seconds float32) {
	s.t.Helper()
	var got float32
	for _, delay := range s.traffic.history.read(time.UnixMilli(s.now), 5*time.Minute, sink).Timelines["total"].Max {
		if delay != nil {
			got = max(got, *delay)
		}
	}
	if got != seconds {
		s.t.Errorf("%s, the highest delay of sink %q is %v s, want %v s", when, sink, got, seconds)
	}
}

func TestANewSinkIsNotLateForEarlierBatches(t *testing.T) {
	s := newStory(t)
	s.run(60, 1, 1, "a")
	for _, l := range s.lanes {
		l.apply(state.SinkAdd{Name: "new", At: s.now})
	}
	s.now += 1000
	s.run(5, 1, 1, "a", "new")
	s.wantSlowest("after adding a sink", "", 0)

	s.run(9, 1, 1, "a")
	s.run(1, 1, 1, "a", "new")
	s.wantSlowest("after an outage", "", 9)
	s.restart()
	s.sample()
	s.wantSlowest("after a restart", "", 9)
}

func TestARewindLeavesPastDelaysUnchanged(t *testing.T) {
	s := newStory(t)
	s.run(60, 1, 1, "a")
	s.rewind("a", 20)
	s.sample()
	s.run(1, 1, 1, "a")
	s.wantSlowest("after a rewind", "a", 0)
}

package page

import (
	"testing"
	"time"

	"forebay/internal/api"
	"forebay/replicate/state"
)

func (s *story) wantReceived(when, sink string, want api.Received) {
	s.t.Helper()
	if got := s.traffic.latest.Load().received[sink]; got != want {
		s.t.Errorf("%s, sink %s has received %+v, want %+v", when, sink, got, want)
	}
}

func TestReceivedRecordsAreCountedOnce(t *testing.T) {
	s := newStory(t)
	s.run(4, 3, 1, "all")
	s.run(2, 3, 1)
	s.wantReceived("with two batches waiting", "all", api.Received{Records: 32})
	s.restart()
	s.sample()
	s.wantReceived("after a restart", "all", api.Received{Records: 32})
	s.rewind("all", 2)
	s.sample()
	s.run(1, 3, 1, "all")
	s.wantReceived("after a rewind", "all", api.Received{Records: 56})

	s.lanes[1].apply(state.SinkRemove{Name: "a", GivesUpFrom: 1, At: s.now})
	s.lanes[1].apply(state.SinkRemove{Name: "b", GivesUpFrom: 1, At: s.now})
	s.lanes[1].apply(state.Release{Term: 1, Seq: 7, At: s.now})
	s.sample()
	s.wantReceived("after a release", "all", api.Received{Records: 56})
	s.restart()
	s.sample()
	s.wantReceived("after a release and a restart", "all", api.Received{Records: 28, Partial: true})
}

func TestGatheredRecordsAreNotReceivedYet(t *testing.T) {
	s := newStory(t)
	s.sinks["b"] = Sink{Gather: time.Minute}
	s.run(9, 3, 1)
	s.wantReceived("while gathering", "b", api.Received{})
	s.run(1, 3, 1, "b")
	s.run(5, 3, 1)
	s.wantReceived("after a run", "b", api.Received{Records: 20})

	s.restart() // only the blocks tell how these batches divide into topics
	s.sample()
	s.wantReceived("after a restart", "b", api.Received{Partial: true})
}

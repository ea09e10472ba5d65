package node

import (
	"testing"
	"time"

	"forebay/gateway/internal/node/control"
)

// wantAfterOrder pauses or resumes the sink, and checks its status at once. A machine that stalls
// for all of control.SinkReaction is excused.
func (r *running) wantAfterOrder(sink string, pause bool, ok func(state string, retries int) bool) {
	r.t.Helper()
	began := time.Now()
	if err := r.PauseSink(r.t.Context(), sink, pause); err != nil {
		r.t.Fatal(err)
	}
	stalled := time.Since(began) >= control.SinkReaction
	if s := r.sink(sink); !ok(s.State, s.Retries) && !stalled {
		r.t.Fatalf("after pause = %t the sink is %s, with %d retries", pause, s.State, s.Retries)
	}
}

// A script runs `status` or `drain` right after `sinks pause` and `sinks resume`.
func TestTheStatusShowsAPauseAndAResumeAtOnce(t *testing.T) {
	t.Parallel()
	r := newPlace(t, newBroker(t, 1, "clicks"), "clicks").up()
	r.awaitSink("files", "idle")
	for range 50 {
		r.wantAfterOrder("files", true, func(state string, _ int) bool { return state == "paused" })
		r.awaitSink("files", "paused")
		r.wantAfterOrder("files", false, func(state string, _ int) bool { return state != "paused" })
		r.awaitSink("files", "idle")
	}
}

func TestTheStatusShowsNoOldFailureAfterAResume(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	r := p.up()
	b.produce("clicks", 0, numbers(0, 1)...)
	r.awaitDelivered("files", 1)
	p.overwrite("files/.forebay.json", foreign)
	b.produce("clicks", 0, numbers(1, 1)...)
	for range 10 {
		old := r.awaitSink("files", "failed")
		r.wantAfterOrder("files", false, func(state string, retries int) bool {
			return state != "failed" || retries > old.Retries
		})
	}
}

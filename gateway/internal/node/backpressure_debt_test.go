package node

import (
	"fmt"
	"testing"

	"forebay/internal/test/await"
	"forebay/receiver/httpin"
)

// The POST leaves a debt of hours at the first rate.
func TestALargePostDoesNotStopTheIntakeForLong(t *testing.T) {
	t.Parallel()
	p := newPlace(t, newBroker(t, 1, "clicks"), "clicks")
	p.sinks += webReceiver(t) + "[receiver.backpressure]\nenabled = true\ninitialRate = 1\nminRate = 1\n"
	r := p.up()
	if a := r.post("events", 10_000); a.Outcome != httpin.Stored {
		t.Fatalf("%+v", a)
	}
	await.That(t, "the next POST to be stored", func() bool {
		a := r.post("events", 1)
		if a.RetryAfter > p.interval {
			t.Fatalf("the client is told to wait %s", a.RetryAfter)
		}
		return a.Outcome == httpin.Stored
	}, func() string { return fmt.Sprintf("%+v", r.backpressure(0)) })
	r.stop()
}

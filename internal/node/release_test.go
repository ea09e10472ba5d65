package node

import (
	"os"
	"testing"
)

// TestTheDataOfTheLastRelease is gone on with. testdata/release-0.1 is what a node of 0.1 left
// when it was stopped: three batches that its sink had, one that was cut and waited for a paused
// sink. A release that changes a format adds a directory of the one before it.
func TestTheDataOfTheLastRelease(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 2, "clicks")
	p := newPlace(t, b, "clicks")
	p.sinks = p.fileSink("files", `delivery = "at-least-once"`)
	if err := os.CopyFS(p.path("data"), os.DirFS("testdata/release-0.1")); err != nil {
		t.Fatal(err)
	}
	r := p.up()
	r.awaitSink("files", "paused")
	if err := r.PauseSink(t.Context(), "files", false); err != nil {
		t.Fatal(err)
	}
	// What its sink had is older than any retention by now, and gone; what it had not is there,
	// however old.
	delivered := func(n int) func() bool { return func() bool { return len(p.values("files")) >= n } }
	await(t, "what waited", delivered(50))
	p.wantValues("files", numbers(1050, 50))

	// It is another Kafka, whose topic is another one by its id: it is read from its beginning.
	b.produce("clicks", 0, numbers(0, 20)...)
	await(t, "what came since", delivered(70))
	r.stop()
	p.wantValues("files", append(numbers(1050, 50), numbers(0, 20)...))
}

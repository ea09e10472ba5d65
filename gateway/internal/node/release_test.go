package node

import (
	"os"
	"testing"

	"forebay/internal/test/await"
)

// A node continues with the data of an earlier release. testdata/release-0.1 comes from a stopped
// node of 0.1. It has three delivered batches, and one that waits for a paused sink. A release
// that changes a format adds such a directory for the release before it.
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
	// The delivered batches have expired by now. The undelivered batch stays, however old it is.
	delivered := func(n int) func() bool { return func() bool { return len(p.values("files")) >= n } }
	await.That(t, "what waited", delivered(50))
	p.wantValues("files", numbers(1050, 50))

	// The topic has another id in this Kafka, so it is read from its beginning.
	b.produce("clicks", 0, numbers(0, 20)...)
	await.That(t, "what came since", delivered(70))
	r.stop()
	p.wantValues("files", append(numbers(1050, 50), numbers(0, 20)...))
}

package node

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"forebay/internal/test/await"
	"forebay/sinks"
)

// The lane is between two terms while the reload checks its added sink, so the check passes. The
// sink fails alone in all later terms, and its new topic waits for it.
func TestASinkThatIsAddedDuringAHandOverFailsAlone(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks", "orders")
	p := newClusterOfOne(t, b)
	p.stopTimeout, p.machine.retryLead = 30*time.Second, 20*time.Millisecond
	var mended atomic.Bool
	p.with(&fakeSink{name: "ahead", open: func(context.Context, sinks.Identity) error {
		if mended.Load() {
			return nil
		}
		return sinks.Permanent(sinks.ErrAhead)
	}})
	r := p.up()
	local := r.localLanes()[0]
	b.produce("orders", 0, "order")
	p.topics, p.sinks = []string{"clicks", "orders"}, p.sinks+"[sinks.ahead.stdout]\n"
	p.save()
	next, err := reloadPorts{r.Node}.Read(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	staged, err := r.stageSetup(t.Context(), next)
	if err != nil {
		t.Fatal(err)
	}
	// The next term begins when the answer is read.
	handOver := func(meanwhile func()) {
		answer := askHandOver(t, local, "n9")
		await.That(t, "the work to end", func() bool { _, lead := local.View(); return lead == nil })
		meanwhile()
		_ = <-answer // there is no such node
	}
	handOver(func() {
		if err := staged.Try(t.Context()); err != nil {
			t.Error(err)
		}
		staged.Take()
		if _, final := local.unfollowed(); final {
			t.Error("a lane between two terms counts as having followed the reload")
		}
	})
	for i := range 2 {
		if left := strings.Join(staged.Await(t.Context()), "\n"); !strings.Contains(left, sinks.ErrAhead.Error()) {
			t.Errorf("the answer to the reload says %q", left)
		}
		b.produce("clicks", 0, numbers(i, 1)...)
		r.awaitDelivered("files", int64(i+1))
		r.awaitSink("ahead", "failed")
		r.awaitProblem("intake", "ingestion is limited", "sink ahead")
		if got := r.topicsRead(); !slices.Equal(got, []string{"clicks"}) {
			t.Errorf("the topics %q are read", got)
		}
		if i == 0 {
			handOver(func() {})
		}
	}
	mended.Store(true)
	r.awaitDelivered("ahead", 3)
}

package node

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"forebay/gateway/internal/delivery/destinations"
	"forebay/internal/test/await"
	"forebay/sinks"
)

// The node leads once the destination is mounted, without a restart. A paused sink needs no
// destination.
func TestADestinationThatIsMountedLater(t *testing.T) {
	t.Parallel()
	p := newClusterOfOne(t, nil)
	p.machine.retryLead = 10 * time.Millisecond
	var place atomic.Value
	place.Store("mounted")
	p.with(&fakeSink{name: "files", place: func() string { return place.Load().(string) }})
	r := p.start()
	r.awaitLead()
	r.stop()
	place.Store("not mounted")
	r = p.start()
	await.That(t, "the reason to be said", func() bool {
		return strings.Contains(strings.Join(r.Ready(), "\n"), "changed from mounted to not mounted")
	}, func() string { return fmt.Sprintf("%+v", r.Ready()) })
	place.Store("mounted")
	r.awaitLead()
	if err := r.PauseSink(t.Context(), "files", true); err != nil {
		t.Fatal(err)
	}
	r.stop()
	place.Store("not mounted")
	r = p.start()
	r.awaitLead()
	r.stop()
}

// A lane cuts no batch while a sink is ahead of the log. New batches would reuse numbers that the
// sink already has, so they would count as delivered.
func TestAClusterCutsNothingBesideASinkThatIsAhead(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newClusterOfOne(t, b)
	p.machine.retryLead, p.machine.quickOpen = 10*time.Millisecond, patience
	r := p.up()
	b.produce("clicks", 0, numbers(0, 10)...)
	r.awaitDelivered("files", 10)
	l, _ := r.view()
	last := l.LastSeq()
	r.stop()
	giveBack := p.overwrite("files/cursor-0", "0-00000000000000000777\n")
	r = p.start()
	await.That(t, "the node to say that the sink is ahead", func() bool {
		return strings.Contains(strings.Join(r.Ready(), "\n"), sinks.ErrAhead.Error())
	}, func() string { return fmt.Sprintf("%+v", r.Ready()) })
	if l, lead := r.view(); lead != nil || l.LastSeq() != last {
		t.Errorf("the lane goes on: %+v", r.lane0())
	}
	giveBack()
	r.awaitLead()
	r.stop()
	p.wantValues("files", numbers(0, 10))
}

// A sink's destination belongs to another gateway, and no node has a better one. Only that sink
// gets nothing. It catches up when it is resumed.
func TestAForeignDestinationHoldsUpNoCluster(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newClusterOfOne(t, b)
	p.sinks += p.fileSink("other", "")
	p.machine.retryLead, p.machine.quickOpen = 10*time.Millisecond, patience
	r := p.up()
	b.produce("clicks", 0, numbers(0, 10)...)
	r.awaitDelivered("other", 10)
	r.stop()
	giveBack := p.overwrite("other/.forebay.json", foreign)
	r = p.up()
	b.produce("clicks", 0, numbers(10, 10)...)
	r.awaitDelivered("files", 20)
	await.That(t, "the reason to be said", func() bool {
		return strings.Contains(r.sink("other").LastError, `it belongs to gateway "other"`)
	}, func() string { return fmt.Sprintf("%+v", r.sink("other")) })
	giveBack()
	if err := r.PauseSink(t.Context(), "other", false); err != nil {
		t.Fatal(err)
	}
	r.awaitDelivered("other", 20)
	r.stop()
	p.wantValues("other", numbers(0, 20))
}

// The lane continues while a sink does not answer. Any later leader compares the sink with the log
// as it was when the sink stopped answering. Only a new sink gets the long timeout.
func TestASinkIsJudgedByTheLogThatItWasLeftWith(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newClusterOfOne(t, b)
	p.sinks += p.fileSink("away", `backoff = { initial = "10ms", max = "20ms" }`)
	p.machine.quickOpen = destinations.OpenTimeout / 2
	type opening struct {
		newest uint64
		within time.Duration
	}
	var away, ahead atomic.Bool
	var last atomic.Pointer[opening]
	first := make(chan opening, 1)
	p.with(&fakeSink{name: "away", open: func(ctx context.Context, id sinks.Identity) error {
		until, _ := ctx.Deadline()
		o := opening{id.Newest.Seq, time.Until(until)}
		last.Store(&o)
		select {
		case first <- o:
		default:
		}
		if ahead.Load() {
			return sinks.Permanent(sinks.ErrAhead)
		}
		if away.Load() {
			return errDisk
		}
		return nil
	}})
	r := p.up()
	if o := <-first; o.within <= p.machine.quickOpen {
		t.Errorf("a new sink has %v to answer", o.within)
	}
	b.produce("clicks", 0, numbers(0, 10)...)
	r.awaitDelivered("away", 10)
	r.stop()

	for len(first) > 0 {
		<-first
	}
	away.Store(true)
	r = p.up()
	began := <-first
	if began.newest == 0 || began.within > p.machine.quickOpen {
		t.Errorf("a sink that the log knows was first opened with %+v", began)
	}
	b.produce("clicks", 0, numbers(10, 10)...)
	r.awaitDelivered("files", 20)
	judged := func(when string) {
		t.Helper()
		last.Store(nil)
		await.That(t, "the sink to be tried again", func() bool { return last.Load() != nil })
		if now := last.Load().newest; now != began.newest {
			t.Errorf("%s the sink may have batches up to %d, of a log that ended at %d", when, now, began.newest)
		}
	}
	judged("in the same term")
	r.stop()
	ahead.Store(true)
	// The sink gets nothing. It does not keep the node from leading, because the lane has already
	// continued without it.
	p.up().stop()
	ahead.Store(false)
	r = p.up()
	judged("after a restart")
	away.Store(false)
	r.awaitDelivered("away", 20)
	if l, _ := r.view(); l != nil {
		if text, marked := l.Value("unseen/away"); marked {
			t.Errorf("the sink is open, and still held to batch %s", text)
		}
	}
	r.stop()
}

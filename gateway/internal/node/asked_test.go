package node

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"forebay/internal/test/await"
)

// Queries and changes get an answer at every stage of a start or a stop. They cause no panic, and
// do not block the stop.
func TestAskingGoesOnThroughStartAndStop(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 2, "clicks")
	p := newPlace(t, b, "clicks")
	p.sinks += p.fileSink("other", "")
	const rounds = 4
	// On an ended node, a change waits some seconds for a leader. The next round does not wait.
	var asking sync.WaitGroup
	for round := range rounds {
		r := p.start()
		asks := []func(context.Context){
			func(context.Context) { _ = r.Status() },
			func(context.Context) { _ = r.batches() },
			func(context.Context) { _, _ = r.parked(), r.gaps() },
			func(ctx context.Context) { _ = r.PauseSink(ctx, "other", true) },
			func(ctx context.Context) { _ = r.PauseSink(ctx, "other", false) },
			func(ctx context.Context) { _ = r.RemoveSink(ctx, "other", batchID(1), false) },
			func(ctx context.Context) { _ = r.DiscardParked(ctx, 0, []uint64{1}) },
			func(ctx context.Context) { _, _ = r.ParkedRecord(ctx, 0, 1) },
			func(ctx context.Context) { _, _ = r.SkipGap(ctx, "clicks", 0, false) },
		}
		answered := make([]atomic.Int64, len(asks))
		for i, ask := range asks {
			asking.Go(func() {
				for over := false; !over; {
					select {
					case <-r.ended:
						over = true // ask once more, now that the node has ended
					default:
					}
					ask(t.Context())
					answered[i].Add(1)
					runtime.Gosched() // leave the processors to the nodes
				}
			})
		}
		if round != 0 { // in round 0 the node is stopped while it starts
			await.That(t, "the node to be ready", func() bool { return len(r.Ready()) == 0 })
			for i := range answered {
				before := answered[i].Load() + 1 // one call may already be in flight
				await.That(t, fmt.Sprintf("an answer to question %d", i), func() bool { return answered[i].Load() > before })
			}
			b.produce("clicks", int32(round%2), numbers(round*20, 20)...)
			r.awaitDelivered("files", int64(20*round))
		}
		r.stop()
	}
	asking.Wait()
	p.wantValues("files", numbers(20, 20*(rounds-1)))
	r := p.up()
	if err := r.PauseSink(t.Context(), "other", false); err != nil {
		t.Fatal(err)
	}
	r.awaitDelivered("other", 20*(rounds-1))
	r.stop()
	p.wantValues("other", numbers(20, 20*(rounds-1)))
}

package node

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"

	"forebay/internal/record"
	"forebay/internal/test/await"
)

// A slow sink holds up the reload. Meanwhile no record is taken in that a faster sink has just
// stopped getting, because that sink would lack it when the topic comes back.
func TestADroppedTopicIsNotReadWhileTheSinksChange(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks", "orders")
	p := reloadablePlace(t, b, "clicks", "orders")
	var busy atomic.Bool
	release := make(chan struct{})
	p.with(&fakeSink{name: "slow", deliver: func(ctx context.Context, _ record.Batch) error {
		busy.Store(true)
		select {
		case <-release:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}})
	base := p.sinks + "[sinks.slow]\ntimeout = \"1h\"\n[sinks.slow.stdout]\n"
	p.sinks = base + p.fileSink("fast", `topics = ["clicks", "orders"]`)
	r := p.up()
	b.produce("clicks", 0, numbers(0, 2)...)
	r.awaitDelivered("fast", 2)
	await.That(t, "the slow sink's attempt", busy.Load)

	p.save(`"clicks", "orders"`, `"orders"`, `timeout = "1h"`, `timeout = "2h"`)
	reloaded := make(chan error, 1)
	go func() {
		_, err := r.Reload(t.Context(), "ada", false)
		reloaded <- err
	}()
	await.That(t, "the fast sink alone to have changed", func() bool {
		_, lead := r.view()
		_, _, changed := lead.Changes.(*leadChanges).behind(r.currentSetup())
		return slices.Equal(changed, []string{"slow"})
	})
	b.produce("clicks", 0, numbers(2, 2)...)
	b.produce("orders", 0, "order")
	r.awaitDelivered("fast", 3)
	close(release)
	if err := <-reloaded; err != nil {
		t.Fatal(err)
	}

	p.save()
	r.reload()
	r.awaitDelivered("fast", 5)
	r.stop()
	p.wantValues("fast", slices.Concat(numbers(0, 2), []string{"order"}, numbers(2, 2)))
}

package node

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"forebay/gateway/internal/config"
	"forebay/internal/test/await"
)

// startChanged starts a node whose configuration was changed by hand.
func (p *place) startChanged(change func(*config.File)) *running {
	p.t.Helper()
	f := p.config()
	change(f)
	ctx, cancel := context.WithCancel(context.Background())
	r := &running{t: p.t, logs: &logs{}, cancel: cancel, ended: make(chan struct{})}
	r.Node = newNode(Options{Config: f, Logger: slog.New(slog.NewTextHandler(r.logs, nil)), Stdout: p.stdout}, p.machine)
	r.API = r.api()
	go func() {
		defer close(r.ended)
		r.err = r.run(ctx)
	}()
	p.t.Cleanup(func() { cancel(); <-r.ended })
	return r
}

const inherited = "starts at offsets that a previous gateway or consumer committed"

func TestANewDataDirectorySaysWhereItBegins(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	b.produce("clicks", 0, numbers(0, 10)...)
	first := newPlace(t, b, "clicks").up()
	first.awaitDelivered("files", 10)
	first.stop()

	b.produce("clicks", 0, numbers(10, 5)...)
	p := newPlace(t, b, "clicks")
	anew := p.up()
	anew.awaitDelivered("files", 5)
	anew.stop()
	p.wantValues("files", numbers(10, 5))
	said := anew.logs.lines(inherited, "clicks/0 at 10", "offsets_not_read=10",
		"receiver.kafka.group to a new name", `receiver.kafka.startFrom to \"earliest\"`, "node.dataDir and each sink's dir or path")
	if len(said) != 1 {
		t.Fatalf("want one line about the offsets:\n%s", anew.logs)
	}
	restarted := p.up()
	restarted.stop()

	p = newPlace(t, b, "clicks") // a new data directory, and a new one for the sink
	again := p.startChanged(func(f *config.File) { f.Receiver.Kafka.Group, f.Receiver.Kafka.StartFrom = "again", "earliest" })
	again.awaitLead()
	again.awaitDelivered("files", 15)
	p.wantValues("files", numbers(0, 15))
	for _, r := range []*running{first, restarted, again} {
		if lines := r.logs.lines(inherited); len(lines) > 0 {
			t.Errorf("said without a reason: %s", lines)
		}
	}
}

func TestASecondGatewayIsNotReadyUntilItHasAGroupOfItsOwn(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	b.produce("clicks", 0, numbers(0, 10)...)
	first := newPlace(t, b, "clicks").up()
	first.awaitDelivered("files", 10)
	await.That(t, "the first one's commit", func() bool { return b.committed("clicks", 0) == 10 })

	p := newPlace(t, b, "clicks")
	second := p.start()
	await.That(t, "the second to say whose the group is", func() bool {
		return strings.Contains(strings.Join(second.Ready(), "\n"), `is in use by another gateway named "forebay"`)
	}, func() string { return fmt.Sprintf("%+v", second.Ready()) })
	second.stop()

	own := p.startChanged(func(f *config.File) { f.Receiver.Kafka.Group = "own" })
	own.awaitLead()
	await.That(t, "the second to be ready", func() bool { return len(own.Ready()) == 0 }, func() string { return fmt.Sprintf("%+v", own.Ready()) })
	await.That(t, "the first one's readiness", func() bool { return len(first.Ready()) == 0 })
	if len(second.logs.lines("joined the consumer group")) > 0 {
		return // the first node stalled for seconds, so it seemed to have stopped
	}
	own.awaitDelivered("files", 10) // the first one's offsets were not taken over
}

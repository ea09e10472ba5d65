package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"forebay/gateway/internal/config"
	"forebay/internal/record"
	"forebay/internal/storage/datadir"
	"forebay/internal/test/await"
	"forebay/sinks"
)

// A stop under load commits the offsets of all records in the log. The next start delivers the
// rest, once and in order.
func TestAGracefulStopLosesNothing(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	r := p.up()
	const total = 3000
	var producing sync.WaitGroup
	producing.Go(func() {
		for at := 0; at < total; at += 50 {
			b.produce("clicks", 0, numbers(at, 50)...)
		}
	})
	r.awaitNext("clicks", 0, 200)
	r.stop()
	producing.Wait()

	// A start without Kafka shows how far the log got.
	brokers := p.brokers
	p.brokers = []string{"127.0.0.1:1"}
	alone := p.start()
	alone.awaitLead()
	lane, _ := alone.view()
	at, ok := lane.Position("clicks", 0)
	if !ok || at.Next < 200 {
		t.Fatalf("the log stands at %+v (%v)", at, ok)
	}
	if committed := b.committed("clicks", 0); committed != at.Next {
		t.Errorf("the group's offset is %d, the log's %d", committed, at.Next)
	}
	alone.stop()

	p.brokers = brokers
	r = p.up()
	r.awaitDelivered("files", total)
	r.stop()
	p.wantValues("files", numbers(0, total))
	if committed := b.committed("clicks", 0); committed != total {
		t.Errorf("the group's offset is %d after all", committed)
	}
}

// blocked returns a sink whose deliveries wait until the test releases them. Unless deaf is set,
// they also end with their context.
func blocked(deaf bool) (fake *fakeSink, entered, release chan struct{}) {
	entered, release = make(chan struct{}, 100), make(chan struct{})
	return &fakeSink{name: "slow", deliver: func(ctx context.Context, _ record.Batch) error {
		entered <- struct{}{}
		told := ctx.Done()
		if deaf {
			told = nil
		}
		select {
		case <-release:
			return nil
		case <-told:
			return context.Cause(ctx)
		}
	}}, entered, release
}

// A stop waits for the running delivery and for its done entry.
func TestAStopFinishesWhatIsBeingDelivered(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	p.sinks = p.fileSink("slow", "")
	fake, entered, release := blocked(false)
	p.with(fake)
	r := p.up()
	b.produce("clicks", 0, "one")
	<-entered
	r.cancel()
	await.That(t, "the stop to begin", func() bool { return len(r.logs.lines("stopping")) > 0 })
	await.That(t, "the node to be stopping", r.lanes.Stopping) // the log line precedes the state
	if got := r.Ready(); len(got) != 1 || got[0] != "the node is stopping" {
		t.Errorf("reasons against being ready: %q", got)
	}
	close(release)
	if err := r.end(); err != nil {
		t.Fatal(err)
	}
	p.brokers = []string{"127.0.0.1:1"}
	r = p.start()
	if s := r.awaitSink("slow", "idle"); s.Cursor != batchID(2).String() {
		t.Errorf("the next start finds %+v, want the batch done", s)
	}
}

// A stop cancels a delivery that does not finish in time. The batch is delivered again later.
func TestAStopBreaksOffASinkThatDoesNotAnswer(t *testing.T) {
	// Not parallel: its stop has little time.
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	p.sinks = p.fileSink("slow", "") + p.fileSink("files", "")
	p.stopTimeout = 1500 * time.Millisecond
	fake, entered, release := blocked(false)
	p.with(fake)
	r := p.up()
	b.produce("clicks", 0, "one")
	<-entered
	r.stop()
	if said := r.logs.lines("WARN", "remain in the log", "slow"); len(said) != 1 {
		t.Errorf("the log says %q of the batch that was broken off", said)
	}
	if committed := b.committed("clicks", 0); committed != 1 {
		t.Errorf("the group's offset is %d", committed)
	}
	close(release)
	r = p.up()
	<-entered
	r.awaitDelivered("slow", 1)
}

// A stop ends even if a sink hangs and ignores its context.
func TestAStopEndsAlthoughASinkHangs(t *testing.T) {
	if !inChild(t) {
		return
	}
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	p.sinks = p.fileSink("slow", "")
	p.stopTimeout, p.machine.endGrace = 300*time.Millisecond, 50*time.Millisecond
	fake, entered, _ := blocked(true)
	p.with(fake)
	r := p.up()
	b.produce("clicks", 0, "one")
	<-entered
	r.cancel()
	err := r.end()
	if err == nil || !strings.Contains(err.Error(), "no response from sink slow") || !strings.Contains(err.Error(), "node.stopTimeout (300ms)") ||
		!strings.Contains(err.Error(), "remain in the log") {
		t.Errorf("the stop ended with %v", err)
	}
	if _, err := datadir.Open(t.Context(), p.path("data"), "n1", "forebay", datadir.Wait{}); !errors.Is(err, datadir.ErrInUse) {
		t.Errorf("the directory was let go of while parts of the node still run: %v", err)
	}
}

// A stop does not wait for the checks of the destinations.
func TestAStopWhileDestinationsAreLookedAt(t *testing.T) {
	t.Parallel()
	p := newPlace(t, nil, "clicks")
	p.sinks = p.fileSink("slow", "")
	looking := make(chan struct{})
	p.with(&fakeSink{name: "slow", open: func(ctx context.Context, _ sinks.Identity) error {
		close(looking)
		<-ctx.Done()
		return context.Cause(ctx)
	}})
	r := p.start()
	<-looking
	if got := r.Ready(); len(got) != 1 || got[0] != "the node is checking the destinations of its sinks" {
		t.Errorf("reasons against being ready: %q", got)
	}
	r.stop()
}

// A node that is stopped while it waits for its data directory ends without an error.
func TestAStopWhileTheDirectoryIsInUse(t *testing.T) {
	t.Parallel()
	p := newPlace(t, nil, "clicks")
	p.machine.lockWait = time.Hour
	holder, err := datadir.Open(t.Context(), p.path("data"), "n1", "forebay", datadir.Wait{})
	if err != nil {
		t.Fatal(err)
	}
	defer holder.Close()
	r := p.start()
	await.That(t, "the wait to be said", func() bool {
		return len(r.logs.lines("the data directory is in use by another process; waiting", p.path("data"), fmt.Sprint("pid ", os.Getpid()), "at_most=1h")) == 1
	})
	if got := r.Ready(); len(got) != 1 || !strings.Contains(got[0], "waiting for") {
		t.Errorf("reasons against being ready: %q", got)
	}
	r.stop()
}

// A failed sync ends the node with the reason. No record of the block is acknowledged, and the
// next start continues (FAULTS 17).
func TestAFailedSyncEndsTheNodeWithTheReason(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	layer := &files{}
	p.machine.files = layer
	r := p.up()
	b.produce("clicks", 0, numbers(0, 10)...)
	r.awaitDelivered("files", 10)
	layer.onSync(func() error { return errDisk })
	b.produce("clicks", 0, numbers(10, 10)...)
	err := r.end()
	if !errors.Is(err, errDisk) || !strings.Contains(err.Error(), "restart the node") || !strings.Contains(err.Error(), p.path("data")) {
		t.Errorf("the node ended with: %v", err)
	}
	if said := r.logs.lines(errDisk.Error(), "ERROR"); len(said) != 1 || !strings.Contains(said[0], "forebay is exiting") {
		t.Errorf("the reason must be said once, at the end:\n%s", strings.Join(said, ""))
	}
	if committed := b.committed("clicks", 0); committed > 10 {
		t.Errorf("the group's offset is %d", committed)
	}
	p.machine.files = nil
	r = p.up()
	r.awaitDelivered("files", 20)
	r.stop()
	p.wantValues("files", numbers(0, 20))
}

// If the node fails during a stop, the stop returns that failure.
func TestAFailureDuringAStop(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	p.sinks = p.fileSink("slow", "")
	layer := &files{}
	p.machine.files = layer
	fake, entered, release := blocked(false)
	p.with(fake)
	r := p.up()
	b.produce("clicks", 0, "one")
	<-entered
	r.cancel()
	await.That(t, "the stop to begin", func() bool { return len(r.logs.lines("stopping")) > 0 })
	layer.onSync(func() error { return errDisk })
	close(release) // the done entry cannot be written
	if err := r.end(); !errors.Is(err, errDisk) {
		t.Errorf("the node ended with: %v", err)
	}
}

// A node must not keep leading after a part of its term has ended unexpectedly.
func TestAPartThatEndsByItself(t *testing.T) {
	other := errors.New("other")
	for _, c := range []struct {
		name     string
		err      error
		termOver bool
		after    time.Duration // when the term ends by itself, 0 for never
		want     string
	}{
		{"with an error", other, false, 0, "receiving: other"},
		{"with none", nil, false, 0, "receiving stopped unexpectedly; please report this as a bug"},
		{"with its term", other, true, 0, ""},
		{"a moment before its term", record.ErrLeadLost, false, time.Second, ""},
		{"as if the term were over, and it is not", record.ErrLeadLost, false, 0, "receiving: " + record.ErrLeadLost.Error()},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				term, end := context.WithCancel(t.Context())
				defer end()
				if c.termOver {
					end()
				}
				if c.after > 0 {
					time.AfterFunc(c.after, end)
				}
				n := &Node{config: &config.File{}}
				if got := fmt.Sprint(n.unexpectedEnd(term, "receiving", c.err)); got != c.want && (c.want != "" || got != "<nil>") {
					t.Errorf("got %q, want %q", got, c.want)
				}
			})
		})
	}
}

func TestANodeWhoseReceiverCannotBeBuilt(t *testing.T) {
	t.Parallel()
	p := newPlace(t, nil, "clicks")
	f := p.config()
	f.Receiver.Kafka.TLS = &config.ClientTLS{CA: p.path("nowhere.pem")}
	n := newNode(Options{Config: f, Logger: discard(), Stdout: p.stdout}, p.machine)
	if err := n.run(t.Context()); err == nil || !strings.Contains(err.Error(), "receiver.kafka.tls") || !strings.Contains(err.Error(), "nowhere.pem") {
		t.Errorf("got %v, want the key and the file", err)
	}
}

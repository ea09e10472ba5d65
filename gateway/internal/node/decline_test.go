package node

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"forebay/gateway/internal/config"
	"forebay/internal/test/await"
	"forebay/sinks"
)

// A node whose sink points to another destination is not ready, so a rolling change stops at the
// first node. If the node gets a lead anyway, it hands over to a node that can do the work
// (HARD-CASES 16).
func TestANodeWhoseSinkPointsElsewhereLeadsNothing(t *testing.T) {
	t.Parallel()
	c := formed(t)
	c.produce(0, 20)
	c.awaitDelivered(20)
	c.nodes[0].stop()
	before, after := c.places[0].sinks, c.shared+"-new"
	c.places[0].sinks = strings.Replace(before, c.shared, after, 1)
	c.start(0)
	n1 := c.nodes[0]
	await.That(t, "the node to say where its sink points", func() bool {
		reasons := n1.Ready()
		if len(reasons) == 0 {
			t.Fatal("the node says that it is ready")
		}
		return strings.Contains(strings.Join(reasons, "\n"), " to file:"+after)
	}, func() string { return fmt.Sprintf("%+v", n1.Ready()) })

	await.That(t, "the node to be given a lead", func() bool {
		_, _ = c.nodes[1].inCluster().TransferLead(t.Context(), 0, "n1")
		return len(n1.logs.lines("this node cannot lead the lane", "lane=0", after)) > 0
	}, func() string { return fmt.Sprintf("%+v", c.leaders()) })
	c.produce(20, 20)
	c.awaitDelivered(40)
	if c.leaders()[0] == 0 {
		t.Error("the lane is where its sink points elsewhere")
	}
	if _, err := os.Stat(after); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the new destination was touched: %v", err)
	}
	n1.stop()
	c.places[0].sinks = before
	c.start(0)
	c.awaitReady()
	for _, n := range c.nodes {
		n.stop()
	}
	c.wantOnce(40)
}

// A leader that declines its lane hands over at a stop, like one that works.
func TestWhoDeclinesHandsOverAtAStop(t *testing.T) {
	t.Parallel()
	r := newClusterOfOne(t, newBroker(t, 1, "clicks")).up()
	l, _ := r.view()
	stopped, stop := context.WithCancel(t.Context())
	stop()
	if asked := r.localLanes()[0].decline(stopped, t.Context(), l, errDisk); asked == nil {
		t.Error("it ends without an offer of the lead")
	}
	r.stop()
}

// No other node takes the offered lead. So this one goes on without the foreign sink, and the
// other sinks do not wait.
func TestALeadThatNobodyTakesGoesOnWithoutTheForeignSink(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newClusterOfOne(t, b)
	p.sinks += p.fileSink("late", "")
	p.up().stop()
	_ = p.overwrite("late/.forebay.json", foreign)
	p.machine.retryLead, p.machine.quickOpen = time.Hour, patience
	r := p.start()
	await.That(t, "the lead to be declined", func() bool {
		return strings.Contains(strings.Join(r.Ready(), "\n"), p.path("late"))
	}, func() string { return fmt.Sprintf("%+v", r.Ready()) })
	if err := <-askHandOver(t, r.localLanes()[0], "n9"); err == nil {
		t.Fatal("a node that is not there took the lead")
	}
	b.produce("clicks", 0, numbers(0, 10)...)
	r.awaitDelivered("files", 10)
	await.That(t, "the foreign sink to say so", func() bool { return strings.Contains(r.sink("late").LastError, p.path("late")) }, func() string { return fmt.Sprintf("%+v", r.sink("late")) })
	r.stop()
	p.wantValues("late", nil)
}

// A node of a cluster reports the fault that keeps it from leading. It retries until the fault is
// gone.
func TestWhatKeepsANodeFromLeadingCanBeRepaired(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newClusterOfOne(t, b)
	p.machine.retryLead = 10 * time.Millisecond
	var begun, whole atomic.Bool
	build := p.machine.sink
	p.machine.sink = func(name string, c config.Sink, out io.Writer, logger *slog.Logger) (sinks.Sink, error) {
		if begun.Swap(true) && !whole.Load() {
			return nil, errDisk
		}
		return build(name, c, out, logger)
	}
	r := p.start()
	await.That(t, "the reason to be said", func() bool {
		return strings.Contains(strings.Join(r.Ready(), "\n"), errDisk.Error()) && strings.Contains(r.lane0().Problem, errDisk.Error())
	}, func() string { return fmt.Sprintf("%+v", r.Status()) })
	whole.Store(true)
	b.produce("clicks", 0, numbers(0, 10)...)
	r.awaitDelivered("files", 10)
	await.That(t, "the node to be ready", func() bool { return len(r.Ready()) == 0 }, func() string { return fmt.Sprintf("%+v", r.Ready()) })
	if said := r.logs.lines("this node cannot lead the lane"); len(said) != 1 {
		t.Errorf("said %d times: %q", len(said), said)
	}
	r.stop()
}

// The node leads as soon as its certificate is readable again. It needs no restart.
func TestACertificateThatCanBeReadAgain(t *testing.T) {
	t.Parallel()
	p := newClusterOfOne(t, nil)
	p.machine.retryLead = 10 * time.Millisecond
	f, path := p.config(), p.path("ca.pem")
	f.Receiver.Kafka.TLS = &config.ClientTLS{CA: path}
	n := newNode(Options{Config: f, Logger: discard(), Stdout: p.stdout}, p.machine)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- n.run(ctx) }()
	defer func() {
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("the node ended with: %v", err)
		}
	}()
	await.That(t, "the certificate to be named", func() bool {
		return slices.ContainsFunc(n.api().Ready(), func(reason string) bool { return strings.Contains(reason, path) })
	}, func() string { return fmt.Sprintf("%+v", n.api().Ready()) })

	server := httptest.NewTLSServer(nil)
	defer server.Close()
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	await.That(t, "the lead", func() bool { _, lead := n.localLanes()[0].View(); return lead != nil }, func() string { return fmt.Sprintf("%+v", n.api().Ready()) })
}

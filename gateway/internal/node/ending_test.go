package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"syscall"
	"testing"
	"time"

	"forebay/gateway/internal/cluster/membership"
	"forebay/gateway/internal/config"
	"forebay/internal/record"
	"forebay/sinks"
)

// A stop returns a failure even if all terms have ended before it checks for one.
func TestAFailureAtTheEndOfAStopIsNotLost(t *testing.T) {
	t.Parallel()
	p := newPlace(t, nil, "clicks")
	for range 50 { // select picks one of two ready channels at random
		n := newNode(Options{Config: p.config(), Logger: discard(), Stdout: p.stdout}, p.machine)
		ended := make(chan struct{})
		n.fail(errDisk)
		close(ended)
		if err := n.stopLeading(ended); !errors.Is(err, errDisk) {
			t.Fatalf("the stop ended with: %v", err)
		}
	}
}

// Losing the lead while a term is being built ends the term, and not the node. That holds even if
// the term's context ends a moment later.
func TestALeadLostWhileATermIsBuilt(t *testing.T) {
	t.Parallel()
	j := openJoint(t, t.TempDir(), nil)
	p := newPlace(t, nil, "clicks")
	lost := errors.New("something else")
	p.machine.sink = func(string, config.Sink, io.Writer, *slog.Logger) (sinks.Sink, error) {
		return nil, fmt.Errorf("adding a sink: %w", lost)
	}
	n := newNode(Options{Config: p.config(), Logger: discard(), Stdout: p.stdout}, p.machine)
	local := n.makeLanes(nil, membership.Bootstrap{Lanes: 1})[0]
	if err := local.runTerm(t.Context(), t.Context(), j.Lane, j.term); !errors.Is(err, lost) {
		t.Errorf("another failure: %v", err)
	}
	lost = record.ErrLeadLost
	term, end := context.WithCancel(t.Context())
	defer time.AfterFunc(20*time.Millisecond, end).Stop()
	if err := local.runTerm(t.Context(), term, j.Lane, j.term); err != nil {
		t.Errorf("a lost lead: %v", err)
	}
}

// A node that is stopped right at its start ends without an error at any step. One such step is
// the name lookup for node.http.
func TestAStartThatIsToldToStopAtOnce(t *testing.T) {
	t.Parallel()
	p := newPlace(t, nil, "clicks")
	for _, address := range []string{"localhost:0", "127.0.0.1:0"} {
		f := p.config()
		f.Node.HTTP = address
		ctx, cancel := context.WithCancelCause(t.Context())
		cancel(errors.New("terminated"))
		n := newNode(Options{Config: f, Logger: discard(), Stdout: p.stdout}, p.machine)
		if err := n.run(ctx); err != nil {
			t.Errorf("%s: %v", address, err)
		}
	}
}

// The error about a full disk gives advice, even at the first start.
func TestAFullDiskSaysWhatToDo(t *testing.T) {
	t.Parallel()
	p := newPlace(t, nil, "clicks")
	layer := &files{}
	layer.onSync(func() error { return syscall.ENOSPC })
	p.machine.files = layer
	if err := p.mustFail("free some space", p.path("data")); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("the node ended with: %v", err)
	}
	p.machine.files = nil
	r := p.start()
	r.awaitLead()
	r.stop()
}

package node

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"forebay/gateway/internal/config"
	"forebay/internal/test/paused"
)

// A hung disk ends the node, even though some parts still wait for the disk (HARD-CASES 22). Above
// all, the node must not look alive. So it closes its connections and its listener at once,
// without a grace period.
func TestAHungDiskEndsTheNode(t *testing.T) {
	if !inChild(t) {
		return
	}
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	p.wal = `stallTimeout = "1s"`
	// Nothing ends the parts here. A file sink would recreate its directory while the test removes
	// it.
	p.sinks = "[sinks.out.stdout]\n"
	p.machine.endGrace = time.Hour
	layer := &files{}
	p.machine.files = layer
	r := p.up()
	address, connected := r.address, r.connections.open()
	layer.onSync(func() error { select {} })
	b.produce("clicks", 0, "one")
	err := r.end()
	if err == nil || !strings.Contains(err.Error(), "did not respond within wal.stallTimeout (1s)") || !strings.Contains(err.Error(), p.path("data")) {
		t.Errorf("the node ended with: %v", err)
	}
	if connected == 0 || r.connections.open() > 0 {
		t.Errorf("%d connections before, %d are left", connected, r.connections.open())
	}
	if conn, err := net.Dial("tcp", address); err == nil {
		_ = conn.Close()
		t.Error("HTTP is still listening")
	}
}

// open counts the connections.
func (cs *connections) open() int {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return len(cs.conns)
}

func TestClosedConnectionsStayClosed(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	var cs connections
	dial := func() (net.Conn, error) { return cs.dial(t.Context(), "tcp", listener.Addr().String()) }
	var mine, theirs [2]net.Conn
	for i := range mine {
		if mine[i], err = dial(); err != nil {
			t.Fatal(err)
		}
		if theirs[i], err = listener.Accept(); err != nil {
			t.Fatal(err)
		}
		defer func() { _ = theirs[i].Close() }()
	}
	if err := mine[0].Close(); err != nil || cs.open() != 1 {
		t.Fatalf("closing gave %v, %d are open", err, cs.open())
	}
	served := make(chan error, 1)
	server := &http.Server{ReadHeaderTimeout: time.Second}
	cs.addServer(server)
	other, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() { served <- server.Serve(other) }()
	cs.closeAll()
	if n, err := theirs[1].Read(make([]byte, 1)); n != 0 || !errors.Is(err, io.EOF) {
		t.Errorf("the other end reads %d bytes, %v", n, err)
	}
	if err := <-served; !errors.Is(err, http.ErrServerClosed) {
		t.Errorf("the server ended with %v", err)
	}
	if _, err := dial(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("a later dial gives %v", err)
	}
	_ = mine[1].Close() // closed already
	cs.closeAll()
}

// A start on a hung disk ends at any stage, although the build function never returns. It ends
// when the log reports the stall, or after the node is told to stop.
func TestAStartOnAHungDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		defer close(release)
		hangs := func(context.Context) error { <-release; return nil }
		newHung := func() *Node {
			f := &config.File{}
			f.Node.StopTimeout = config.Duration(time.Minute)
			return newNode(Options{Config: f, Logger: slog.New(slog.DiscardHandler), Stdout: io.Discard}, thisMachine())
		}
		n := newHung()
		time.AfterFunc(time.Second, func() { n.stalled(errDisk); n.stalled(errors.New("a second")) })
		if err := n.unlessHung(t.Context(), hangs); !errors.Is(err, errDisk) || !isAbandoned(err) {
			t.Errorf("got %v", err)
		}
		told := newHung()
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Hour, cancel)
		began := time.Now()
		err := told.unlessHung(ctx, hangs)
		if took := time.Since(began) - time.Hour; err == nil || !strings.Contains(err.Error(), "the node is unresponsive") || took < time.Minute || took > 2*time.Minute {
			t.Errorf("after %s: %v", took, err)
		}
	})
}

func TestAStarvedNodeDoesNotAbandonItsLeads(t *testing.T) {
	if !paused.InChild(t) {
		return
	}
	n := newNode(Options{Config: &config.File{}, Logger: slog.New(slog.DiscardHandler), Stdout: io.Discard}, thisMachine())
	ended, result := make(chan struct{}), make(chan error)
	go func() { result <- n.awaitLeads(time.Second, ended, nil) }()
	paused.Starve(t)
	close(ended)
	if err := <-result; err != nil {
		t.Errorf("the pauses were taken for a hang: %v", err)
	}
}

// A start that hangs on any file ends with the reason. A pipe without a writer stands in for the
// hanging file.
func TestAStartThatHangsAtTheDisk(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux tells the processor time of a thread")
	}
	if !inChild(t) {
		return
	}
	starts := map[string]*running{}
	for name, says := range map[string]string{
		"node.json": "opening the data directory", "lanes/0/segments": "opening the log", "lanes/0/mark": "opening the log",
	} {
		p := newPlace(t, nil, "clicks")
		r := p.start()
		r.awaitLead()
		r.stop()
		// Set only now, so that a busy disk cannot fail the first start.
		p.wal = `stallTimeout = "1s"`
		path := filepath.Join(p.path("data"), name)
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
		if err := syscall.Mkfifo(path, 0o600); err != nil {
			t.Fatal(err)
		}
		starts["no progress while "+says+" in "+p.path("data")] = p.start()
	}
	for says, r := range starts {
		err := r.end()
		if err == nil || !strings.Contains(err.Error(), "did not respond within wal.stallTimeout (1s)") || !strings.Contains(err.Error(), says) {
			t.Errorf("ended with %v, want %q", err, says)
		}
	}
}

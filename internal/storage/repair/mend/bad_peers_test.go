package mend

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"forebay/replicate/peer"
	"forebay/wal"
)

// dying is a listener whose connections share a budget of bytes to send. They break when it is
// used up.
type dying struct {
	net.Listener
	left atomic.Int64
}

func (d *dying) Accept() (net.Conn, error) {
	c, err := d.Listener.Accept()
	return &dyingConn{c, d}, err
}

type dyingConn struct {
	net.Conn
	of *dying
}

func (c *dyingConn) Write(b []byte) (int, error) {
	if left := c.of.left.Add(-int64(len(b))); left < 0 {
		n, _ := c.Conn.Write(b[:max(int64(len(b))+left, 0)])
		_ = c.Close()
		return n, net.ErrClosed
	}
	return c.Conn.Write(b)
}

// TestAPeerThatDiesInTheMiddle breaks the connection at many points of the answer. The next peer
// must then supply the entries.
func TestAPeerThatDiesInTheMiddle(t *testing.T) {
	nodes := cluster(t, 3, 125)
	home := nodes[0].cfg
	if err := nodes[1].hub.Close(); err != nil {
		t.Fatal(err)
	}
	dies := &dying{}
	nodes[1].open(t, func(l net.Listener) net.Listener { dies.Listener = l; return dies })
	Serve(nodes[1].hub, nodes[1].copies, 0)
	acquaint(nodes)
	whole := 0
	for sent := int64(0); whole == 0; sent += 700 {
		nodes[0].cfg = logConfig(t.TempDir())
		if err := os.CopyFS(nodes[0].cfg.Dir, os.DirFS(home.Dir)); err != nil {
			t.Fatal(err)
		}
		remove(t, segments(t, nodes[0].cfg.Dir)[4])
		dies.left.Store(sent)
		rep, err := Mend(t.Context(), mending(nodes, damageOf(t, nodes[0].cfg)))
		if err != nil || rep.Entries != 12 || (rep.From["n2"] != 0 && rep.From["n2"] != 12) {
			t.Fatalf("after %d bytes: %+v, %v", sent, rep, err)
		}
		whole = int(rep.From["n2"])
		wantWhole(t, nodes[0].cfg, 125)
	}
}

// TestAPeerThatLies: a peer sends entries that were never in this log, noise, or nothing.
func TestAPeerThatLies(t *testing.T) {
	other := logConfig(t.TempDir())
	l := mustOpen(t, other)
	fill(t, l, 1, 125, 2)
	mustClose(t, l)
	lies := map[string]peer.Handler{
		"other entries": func(ctx context.Context, call peer.Call, out io.Writer) error {
			s := &server{copies: func(uint32) (Copy, bool) { return Copy{Dir: other.Dir, Committed: 125, Last: 125}, true }, limit: newLimit(0)}
			return s.handler(s.entries)(ctx, call, out)
		},
		"noise": func(_ context.Context, _ peer.Call, out io.Writer) error {
			_, err := out.Write(make([]byte, 9999))
			return err
		},
		"nothing": func(context.Context, peer.Call, io.Writer) error { return nil },
		"an error": func(_ context.Context, _ peer.Call, out io.Writer) error {
			_, _ = out.Write([]byte("FBWLEXPT"))
			return errors.New("no more")
		},
	}
	nodes := cluster(t, 3, 125)
	home := nodes[0].cfg
	for name, lie := range lies {
		t.Run(name, func(t *testing.T) {
			nodes[1].hub.Handle(entriesKind, lie)
			for _, hurt := range []func(dir string){
				func(dir string) { flip(t, dir, 3, 2*frame+200) },
				func(dir string) { flip(t, dir, 3, 2*frame+10) },
				func(dir string) { remove(t, segments(t, dir)[3]) },
				func(dir string) { remove(t, segments(t, dir)[10]) },
			} {
				nodes[0].cfg = logConfig(t.TempDir())
				if err := os.CopyFS(nodes[0].cfg.Dir, os.DirFS(home.Dir)); err != nil {
					t.Fatal(err)
				}
				hurt(nodes[0].cfg.Dir)
				rep, err := Mend(t.Context(), mending(nodes, damageOf(t, nodes[0].cfg)))
				if err != nil || rep.From["n2"] != 0 || rep.Cut != 0 {
					t.Fatalf("%+v, %v", rep, err)
				}
				wantWhole(t, nodes[0].cfg, 125)
			}
		})
	}
}

// TestAllThreeAreDamaged: all nodes lost power, and each lost different entries. No lane is open,
// nobody leads, and nothing is known to be committed. They repair one another.
func TestAllThreeAreDamaged(t *testing.T) {
	nodes := cluster(t, 3, 125)
	flip(t, nodes[0].cfg.Dir, 3, 2*frame+200)
	remove(t, segments(t, nodes[1].cfg.Dir)[10])
	flip(t, nodes[2].cfg.Dir, 10, 4*frame+10)
	for _, n := range nodes {
		n.set(0, 0, false)
		n.damaged = true
	}
	results := make(chan error, len(nodes))
	for i := range nodes {
		order := append(append([]*node{}, nodes[i:]...), nodes[:i]...)
		cfg := mending(order, damageOf(t, order[0].cfg))
		cfg.Patience = patience // a peer may be swapping its own files
		go func() {
			_, err := Mend(t.Context(), cfg)
			results <- err
		}()
	}
	for range nodes {
		if err := <-results; err != nil {
			t.Fatal(err)
		}
	}
	for _, n := range nodes {
		wantWhole(t, n.cfg, 125)
	}
}

// TestMendWaitsForALeader: only a leader knows where the log ended. While there is no leader, this
// node's copy must not be given up.
func TestMendWaitsForALeader(t *testing.T) {
	nodes := cluster(t, 3, 125)
	flip(t, nodes[0].cfg.Dir, 10, 4*frame+10)
	remove(t, filepath.Join(nodes[0].cfg.Dir, "mark"))
	cfg := mending(nodes, damageOf(t, nodes[0].cfg))
	cfg.Logger = slog.New(slog.NewTextHandler(&lines{want: wal.ErrNoEnd.Error(), met: func() { nodes[2].set(125, 125, true) }}, nil))
	if rep, err := Mend(t.Context(), cfg); err != nil || rep.Entries != 1 {
		t.Fatalf("%+v, %v", rep, err)
	}
	wantWhole(t, nodes[0].cfg, 125)
}

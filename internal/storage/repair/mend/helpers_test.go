package mend

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"forebay/replicate/peer"
	"forebay/wal"
)

// patience bounds each wait for an expected event.
const patience = 60 * time.Second

// node is a node with a real hub and one lane with a real log.
type node struct {
	id  string
	hub *peer.Hub
	cfg wal.Config

	mu        sync.Mutex
	committed uint64
	last      uint64
	leads     bool
	closed    bool
	damaged   bool // the log exists, but is not open
}

func (n *node) copies(lane uint32) (Copy, bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	leads := n.leads
	return Copy{Dir: n.cfg.Dir, Open: !n.damaged, Committed: n.committed, Last: n.last, Leads: func(context.Context) bool { return leads }}, lane == 7 && !n.closed
}

// set sets the node's commit index, its last index, and whether it leads.
func (n *node) set(committed, last uint64, leads bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.committed, n.last, n.leads = committed, last, leads
}

// setClosed sets whether the node reports that it has no copy of the lane.
func (n *node) setClosed(closed bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.closed = closed
}

// cluster returns nodes n1, n2, … whose logs all hold the same entries, 1 to last.
func cluster(t *testing.T, size int, last uint64) []*node {
	t.Helper()
	dir := t.TempDir()
	l := mustOpen(t, logConfig(dir))
	fill(t, l, 1, last, 1)
	mustClose(t, l)
	nodes := make([]*node, size)
	for i := range nodes {
		n := &node{id: fmt.Sprintf("n%d", i+1), cfg: logConfig(filepath.Join(t.TempDir(), "lanes", "7")), committed: last, last: last}
		if err := os.CopyFS(n.cfg.Dir, os.DirFS(dir)); err != nil {
			t.Fatal(err)
		}
		n.open(t, nil)
		Serve(n.hub, n.copies, 0)
		nodes[i] = n
	}
	nodes[0].leads = true
	acquaint(nodes)
	return nodes
}

// open opens a hub for the node. If wrap is not nil, it wraps the hub's listener.
func (n *node) open(t *testing.T, wrap func(net.Listener) net.Listener) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if wrap != nil {
		listener = wrap(listener)
	}
	n.hub, err = peer.Open(peer.Config{
		ID: peer.Identity{Node: n.id, Incarnation: [16]byte{1, n.id[1]}}, Gateway: "g", Listener: listener,
		Describe: func() peer.Description { return peer.Description{} },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.hub.Close(); err != nil {
			t.Error(err)
		}
	})
}

func acquaint(nodes []*node) {
	for _, n := range nodes {
		for _, other := range nodes {
			n.hub.SetPeer(other.id, other.hub.Addr().String())
		}
	}
}

// mending returns the Config with which the first node mends its log from the others.
func mending(nodes []*node, damage error) Config {
	cfg := Config{Dir: nodes[0].cfg.Dir, Lane: 7, Hub: nodes[0].hub, Damage: damage, LockWait: -1, Logger: discard()}
	for _, n := range nodes[1:] {
		cfg.Peers = append(cfg.Peers, n.id)
	}
	return cfg
}

func discard() *slog.Logger { return slog.New(slog.DiscardHandler) }

func logConfig(dir string) wal.Config {
	return wal.Config{Dir: dir, SegmentSize: 4 << 10, RingBytes: -1, LockWait: -1, Logger: discard()}
}

func mustOpen(t *testing.T, cfg wal.Config) *wal.Log {
	t.Helper()
	l, err := wal.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() }) // most tests have closed it already
	return l
}

func mustClose(t *testing.T, l *wal.Log) {
	t.Helper()
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
}

// entry makes an entry with unique data.
func entry(index, term uint64) *raft.Log {
	return &raft.Log{Index: index, Term: term, Type: raft.LogCommand, Data: bytes.Repeat(fmt.Appendf(nil, "%d/%d.", index, term), 80)[:300]}
}

// frame is the size of an entry in a segment. Twelve entries fill a segment.
const frame = 2 + 64 + 300

func fill(t *testing.T, l *wal.Log, from, to, term uint64) {
	t.Helper()
	var logs []*raft.Log
	for i := from; i <= to; i++ {
		logs = append(logs, entry(i, term))
	}
	if err := l.StoreLogs(logs); err != nil {
		t.Fatal(err)
	}
}

// segments are the paths of a log's segments.
func segments(t *testing.T, dir string) []string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, "log", "*"))
	if err != nil || len(names) == 0 {
		t.Fatal(names, err)
	}
	return names
}

// flip changes a bit of a segment.
func flip(t *testing.T, dir string, segment, at int) {
	t.Helper()
	path := segments(t, dir)[segment]
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	b[at] ^= 0x10
	if err := os.WriteFile(path, b, 0o640); err != nil {
		t.Fatal(err)
	}
}

// damageOf tries to open a damaged log, and returns the error.
func damageOf(t *testing.T, cfg wal.Config) error {
	t.Helper()
	l, err := wal.Open(cfg)
	if err == nil {
		mustClose(t, l)
		t.Fatal("the damaged log was opened")
	}
	if _, ok := errors.AsType[*wal.CorruptError](err); !ok {
		t.Fatalf("%v, want a CorruptError", err)
	}
	return err
}

// wantWhole requires that a log holds entries 1 to last.
func wantWhole(t *testing.T, cfg wal.Config, last uint64) {
	t.Helper()
	l := mustOpen(t, cfg)
	defer mustClose(t, l)
	if got, err := l.LastIndex(); err != nil || got != last {
		t.Fatalf("the log ends with %d, %v; want %d", got, err, last)
	}
	for i := uint64(1); i <= last; i++ {
		var got raft.Log
		if err := l.GetLog(i, &got); err != nil {
			t.Fatal(err)
		}
		if want := entry(i, 1); got.Term != 1 || !bytes.Equal(got.Data, want.Data) {
			t.Fatalf("entry %d is another", i)
		}
	}
}

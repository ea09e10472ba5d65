package seeds

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"forebay/replicate"
	"forebay/replicate/peer"
	"forebay/wal"
)

// node is a cluster node with its disk.
type node struct {
	c    *cluster
	id   string
	who  peer.Identity
	dir  string
	join bool
	// generation counts the node's processes. Callbacks of an earlier process are ignored.
	generation atomic.Int64
	// lost is set when the process must exit.
	lost atomic.Pointer[error]
	// failing makes the disk fail until the next process starts.
	failing *atomic.Bool

	log  *wal.Log
	lane *replicate.Lane
	stop func()
}

func (n *node) up() bool { return n.lane != nil }

// start opens the node's disk.
func (n *node) start() {
	if n.up() {
		return
	}
	generation := n.generation.Add(1)
	n.lost.Store(nil)
	n.failing = &atomic.Bool{}
	lost := func(err error) {
		if n.generation.Load() == generation {
			n.lost.CompareAndSwap(nil, &err)
			n.c.net.drop(n.id) // the process stops at once, even if reap runs later
		}
	}
	logger := slog.New(slog.NewTextHandler(n.c.events, &slog.HandlerOptions{Level: slog.LevelDebug})).With("node", n.id)
	newest, err := replicate.NewestSnapshot(n.dir)
	if err != nil {
		n.c.fatal("%s: %v", n.id, err)
	}
	n.log, err = wal.Open(wal.Config{
		Dir: n.dir, SegmentSize: 4 << 10, RingBytes: 2 << 10, LockWait: -1, OnFailure: lost, Logger: logger,
		Files:         disk{n.failing},
		SnapshotIndex: newest.Index, SnapshotTerm: newest.Term, SnapshotTaken: newest.TakenHere,
	})
	if err != nil {
		n.c.fatal("%s: %v", n.id, err)
	}
	n.lane, err = replicate.Open(replicate.Config{
		NodeID: n.id, Gateway: "seeds", Lanes: 1, Dir: n.dir, Store: n.log, Incarnation: n.who.Incarnation,
		Voters: n.c.voters, Join: n.join, SnapshotEntries: 20, Retention: 2 * time.Second, ParkedMaxBytes: 1 << 20,
		Connect: func(elects peer.Elects) (raft.Transport, error) { return n.c.net.attach(n.who, elects), nil },
		Lost:    lost, Logger: logger,
	})
	if err != nil {
		n.c.fatal("%s: %v", n.id, err)
	}
	n.c.net.setApplied(n.id, n.lane.AppliedIndex)
	ctx, cancel := context.WithCancel(context.Background())
	led := make(chan error, 1)
	lane := n.lane
	go func() {
		err := lane.Lead(ctx, func(ctx context.Context, t *replicate.Term) { n.c.work(ctx, n, generation, t) })
		if ctx.Err() == nil {
			lost(fmt.Errorf("it leads no more: %w", err))
		}
		led <- err
	}()
	log := n.log
	n.stop = func() {
		cancel()
		_ = <-led // an unexpected error was already passed to lost
		_ = errors.Join(lane.Close(context.Background()), log.Close())
	}
	n.c.note("%s starts", n.id)
}

// kill ends the process abruptly. The next process finds the disk as it is at this moment.
func (n *node) kill() {
	if !n.up() {
		return
	}
	n.c.note("%s is killed", n.id)
	synctest.Wait()
	n.generation.Add(1)
	was, next := n.dir, n.c.freshDir()
	if err := os.CopyFS(next, os.DirFS(was)); err != nil {
		n.c.fatal("%v", err)
	}
	_ = os.Remove(filepath.Join(next, "lock"))
	n.c.net.drop(n.id)
	n.stop()
	_ = os.RemoveAll(was)
	n.dir, n.lane, n.log = next, nil, nil
}

// empty gives the node a new disk.
func (n *node) empty() {
	n.kill()
	n.c.note("the disk of %s is emptied", n.id)
	_ = os.RemoveAll(n.dir)
	n.dir, n.join = n.c.freshDir(), true
	n.c.fresh++
	n.who.Incarnation = [16]byte{n.c.fresh}
}

// setApplied lets other nodes read this node's applied index.
func (n *network) setApplied(node string, applied func() uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.transports[node].applied = applied
}

func (n *network) drop(node string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if w := n.transports[node]; w != nil {
		_ = w.Close()
		delete(n.transports, node)
	}
}

// These tests use the names of 0.2. They cannot live in replicate/mend, because `make test` names
// each test program after its folder.

package mend_test

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"forebay/replicate/mend"
	"forebay/replicate/peer"
	"forebay/wal"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// node serves a log of 20 entries in several segments.
func node(t *testing.T, name string) (hub *peer.Hub, dir string, copies mend.Copies) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "lanes", "0")
	log := must(wal.Open(wal.Config{Dir: dir, SegmentSize: 4 << 10}))
	for i := range uint64(20) {
		must(0, log.StoreLog(&raft.Log{Index: i + 1, Term: 1, Data: make([]byte, 1000)}))
	}
	must(0, log.Close())
	hub = must(peer.Open(peer.Config{
		ID: peer.Identity{Node: name, Incarnation: [16]byte{name[1]}}, Gateway: "g",
		Listener: must(net.Listen("tcp", "127.0.0.1:0")),
		Describe: func() peer.Description { return peer.Description{} },
	}))
	t.Cleanup(func() { _ = hub.Close() })
	leads := func(context.Context) bool { return true }
	copies = func(uint32) (mend.Copy, bool) {
		return mend.Copy{Dir: dir, Open: true, Committed: 20, Last: 20, Leads: leads}, true
	}
	mend.Serve(hub, copies, 0)
	return hub, dir, copies
}

func TestRotIsFoundAndMended(t *testing.T) {
	n1, dir, copies := node(t, "n1")
	n2, _, _ := node(t, "n2")
	n2.SetPeer("n1", n1.Addr().String())
	n1.SetPeer("n2", n2.Addr().String())
	segment := must(filepath.Glob(filepath.Join(dir, "log", "*")))[1]
	data := must(os.ReadFile(segment))
	data[500] ^= 1
	must(0, os.WriteFile(segment, data, 0o600))

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	scrubbing, found := context.WithCancelCause(ctx)
	defer found(nil)
	must(0, mend.Scrub(scrubbing, mend.ScrubConfig{
		Node: "n1", Hub: n1, Lanes: []uint32{0}, Copies: copies, BytesPerSecond: 1 << 30,
		Peers: func() []string { return nil }, Found: func(_ uint32, err error) { found(err) },
	}))
	rot, ok := errors.AsType[*mend.RotError](context.Cause(scrubbing))
	if !ok {
		t.Fatalf("the scrub ended with %v", context.Cause(scrubbing))
	}
	report, err := mend.Mend(ctx, mend.Config{Dir: dir, Hub: n1, Peers: []string{"n2"}, Damage: rot, Patience: time.Minute})
	if err != nil || report.From["n2"] != 1 {
		t.Errorf("%+v, %v", report, err)
	}
	moved := must(mend.Quarantine(dir, time.Now()))
	if got := must(must(wal.Inspect(moved)).Verify(nil)); moved == dir || got.Entries != 20 || len(got.Damage) > 0 {
		t.Errorf("%s holds %+v", moved, got)
	}
}

package replicate

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"forebay/internal/record"
	"forebay/replicate/peer"
	"forebay/replicate/state"
)

// rotten is a store with one bad entry. Raft can read the entry at its start, but not later to
// apply it.
type rotten struct {
	*memStore
	index uint64
	reads atomic.Int32
	found chan struct{}
}

func (s *rotten) GetLog(index uint64, out *raft.Log) error {
	if index == s.index && s.reads.Add(1) > 1 {
		close(s.found)
		return errDisk
	}
	return s.memStore.GetLog(index, out)
}

// TestALeaderThatCannotReadWhatItAppliesCanBeClosed: Raft's main loop has ended, but Raft still
// claims to lead and takes proposals. They must get an answer, or Close waits for ever.
func TestALeaderThatCannotReadWhatItAppliesCanBeClosed(t *testing.T) {
	t.Parallel()
	store := newMemStore()
	cfg := testConfig(t, t.TempDir(), store)
	cfg.Incarnation = [16]byte{1}
	cfg.Voters = []peer.Identity{{Node: "n1", Incarnation: cfg.Incarnation}}
	cfg.Connect = func(peer.Elects) (raft.Transport, error) {
		_, net := raft.NewInmemTransport(addressOf("n1"))
		return net, nil
	}
	l := start(t, cfg)
	l.bases("a")
	l.mustAppend(seal(t, "a", 0, 1, 10))
	l.stop()

	bad := &rotten{memStore: store, index: store.last(), found: make(chan struct{})}
	bad.index-- // the last one is read twice at the start
	cfg.Store = bad
	again, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	select {
	case <-bad.found:
	case <-ctx.Done():
		t.Fatal("the entry was not read")
	}
	if _, err := again.propose(ctx, ctx, state.Encode(state.Set{Key: "k", Value: "v"})); !errors.Is(err, record.ErrLeadLost) {
		t.Errorf("a proposal to what is left of Raft ended with: %v", err)
	}
	if err := again.Close(ctx); err != nil {
		t.Errorf("closing: %v", err)
	}
}

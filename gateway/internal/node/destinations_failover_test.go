package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"forebay/internal/record"
	"forebay/internal/test/await"
	"forebay/sinks"
)

// ownStore is a node's own destination. It knows only lane 0.
type ownStore struct {
	mu   sync.Mutex
	next uint64
	// refuses is a batch that the store does not take, or 0.
	refuses uint64
	got     []uint64
}

func (s *ownStore) sink() *fakeSink {
	return &fakeSink{name: "files", open: func(_ context.Context, id sinks.Identity) error {
		s.mu.Lock()
		defer s.mu.Unlock()
		if err := errors.Join(id.CheckNext(s.next, ""), id.CheckHas(s.next)); err != nil {
			return err
		}
		s.next = id.Next.Seq
		return nil
	}, deliver: func(_ context.Context, b record.Batch) error {
		s.mu.Lock()
		defer s.mu.Unlock()
		if b.ID.Seq == s.refuses {
			return errDisk
		}
		s.next, s.got = b.ID.Seq+1, append(s.got, b.ID.Seq)
		return nil
	}}
}

func (s *ownStore) change(do func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do()
}

// The lead moves while a restored destination gets its batches again. The new leader's own
// destination is then beyond the cursor (HARD-CASES 43).
func TestTheLeadMovesDuringARedelivery(t *testing.T) {
	t.Parallel()
	const leadsAgain = "the node that lacks a batch leads again"
	for name, stuckAt := range map[string]uint64{"a batch is still missing": 2, leadsAgain: 2, "nothing is missing any more": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newTrio(t, newBroker(t, 1, "clicks"), "clicks")
			stores := []*ownStore{{}, {}, {}}
			for i, p := range c.places {
				p.node += "\nlanes = 1"
				p.sinks = p.fileSink("files", `delivery = "at-least-once"`)
				p.with(stores[i].sink())
			}
			c.start()
			c.awaitReady()
			for _, n := range c.nodes {
				await.That(t, "all nodes to record what is delivered", func() bool { return n.lanes.ClusterVersion() >= 3 })
			}
			// It asks each time, because the lead returns to n1 by itself.
			leads := func(i int) bool {
				if c.leaders()[0] != i {
					_, _ = c.nodes[i].inCluster().TransferLead(t.Context(), 0, c.nodes[i].config.Node.ID)
				}
				return c.leaders()[0] == i
			}
			lead := func(i int) {
				t.Helper()
				await.That(t, "the lead to move", func() bool { return leads(i) })
			}
			awaitCursor := func(i int, seq uint64) {
				t.Helper()
				await.That(t, "the cursor", func() bool { return leads(i) && c.nodes[i].sink("files").Cursor == batchID(seq).String() }, func() string { return fmt.Sprintf("%+v", c.nodes[i].sink("files")) })
			}
			deliver := func(i int, seq uint64) {
				t.Helper()
				lead(i)
				c.broker.produce("clicks", 0, "x")
				awaitCursor(i, seq+1)
			}
			deliver(0, 1)
			deliver(0, 2)
			deliver(1, 3)
			stores[0].change(func() { stores[0].next, stores[0].refuses = 1, stuckAt })
			lead(0)
			awaitCursor(0, stuckAt)
			lead(1)
			if stuckAt == 2 {
				var said string
				await.That(t, "n2 to say what it waits for", func() bool {
					said = strings.Join(c.nodes[1].Ready(), "\n")
					return leads(1) && strings.Contains(said, "`forebay operator transfer 0 n1`")
				}, func() string { return fmt.Sprintf("%+v", c.nodes[1].sink("files")) })
				awaitCursor(1, 2)
				if name == leadsAgain {
					stores[0].change(func() { stores[0].refuses, stores[0].got = 0, nil })
					_, words, _ := strings.Cut(said, "`forebay operator transfer ")
					words, _, _ = strings.Cut(words, "`")
					var lane uint32
					var to string
					if _, err := fmt.Sscan(words, &lane, &to); err != nil {
						t.Fatal(err)
					}
					await.That(t, "the transfer to succeed", func() bool {
						_, err := c.nodes[1].inCluster().TransferLead(t.Context(), lane, to)
						return err == nil
					})
					await.That(t, "n1 to get the batch that it lacks", func() (has bool) {
						stores[0].change(func() { has = slices.Contains(stores[0].got, 2) })
						return has
					})
					awaitCursor(0, 4)
				} else if err := c.nodes[1].AcceptMissing(t.Context(), "files"); err != nil {
					t.Fatal(err)
				}
			}
			deliver(1, 4)
			stores[0].change(func() { stores[0].refuses, stores[0].got = 0, nil })
			deliver(0, 5)
			for i, want := range [][]uint64{{5}, {3, 4}} {
				stores[i].change(func() {
					if !slices.Equal(stores[i].got, want) {
						t.Errorf("n%d got the batches %v, want %v", i+1, stores[i].got, want)
					}
				})
			}
		})
	}
}

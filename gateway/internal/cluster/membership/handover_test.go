package membership

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"forebay/gateway/internal/config"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/replicate"
)

// startHandOver asks for a hand-over of a lane, and returns where the outcome arrives.
func startHandOver(ctx context.Context, n *fakeNode, lane uint32, to string) <-chan error {
	outcome := make(chan error, 1)
	go func() { outcome <- ledLane{n.manager, n.lanes[lane], lane}.handOver(ctx, to) }()
	return outcome
}

func TestAHandOverNeedsAnotherNode(t *testing.T) {
	for _, to := range []string{"", "n1"} {
		if err := <-startHandOver(t.Context(), newFakeNode(1), 0, to); !errors.Is(err, api.ErrNotLeader) {
			t.Errorf("to %q: %v", to, err)
		}
	}
}

func TestANodeHandsOverOneLaneAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFakeNode(2)
		first := startHandOver(t.Context(), n, 0, "n2")
		running := <-n.lanes[0].handOvers
		second := startHandOver(t.Context(), n, 1, "n3")
		synctest.Wait()
		select {
		case <-n.lanes[1].handOvers:
			t.Fatal("lane 1 is asked during the hand-over of lane 0")
		default:
		}

		impatient, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := <-startHandOver(impatient, n, 1, "n2"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a request that gives up its turn: %v", err)
		}

		running.Done <- errRaft
		if err := <-first; !errors.Is(err, errRaft) {
			t.Errorf("lane 0: %v", err)
		}
		next := <-n.lanes[1].handOvers
		next.Done <- nil
		if err := <-second; err != nil || running.To != "n2" || next.To != "n3" {
			t.Errorf("to %s and %s: %v", running.To, next.To, err)
		}
	})
}

func TestARequestEndsWithTheLead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, began := newFakeNode(1), time.Now()
		err := <-startHandOver(t.Context(), n, 0, "n2")
		if took := time.Since(began); !errors.Is(err, record.ErrLeadLost) || took != requestPoll {
			t.Errorf("a closed lane, after %s: %v", took, err)
		}

		term, end := context.WithCancel(t.Context())
		outcome := startHandOver(term, n, 0, "n2")
		received := <-n.lanes[0].handOvers
		end()
		if err := <-outcome; !errors.Is(err, record.ErrLeadLost) {
			t.Errorf("a term that ends meanwhile: %v", err)
		}
		received.Done <- nil // a late answer does not block the term
	})
}

var errRaft = errors.New("raft refuses")

// fakeGroup has some members, and calls handOver for a transfer.
type fakeGroup struct {
	members  int
	handOver func(to string) error
}

func (g fakeGroup) Members() []replicate.Member                 { return make([]replicate.Member, g.members) }
func (g fakeGroup) HandOver(_ context.Context, to string) error { return g.handOver(to) }

func TestTransfer(t *testing.T) {
	const election = time.Second
	for _, c := range []struct {
		name, to string
		members  int
		raft     error
		endsTerm time.Duration // after the call to Raft
		want     string
		took     time.Duration
	}{
		{"the other node wins", "n2", 3, nil, election, "", election},
		{"any node wins", "", 3, nil, election, "", election},
		{"nobody wins", "n2", 3, nil, time.Hour, "the other node did not take over as leader", transferTimeout},
		{"Raft refuses", "n2", 3, errRaft, time.Hour, errRaft.Error(), 0},
		{"Raft refuses, and the term is over", "n2", 3, errRaft, 0, "", 0},
		{"the only member", "", 1, errRaft, time.Hour, "", 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				term, end := context.WithTimeout(t.Context(), c.endsTerm)
				defer end()
				g := fakeGroup{c.members, func(to string) error {
					if to != c.to {
						t.Errorf("Raft is told %q", to)
					}
					return c.raft
				}}
				done, began := make(chan error, 1), time.Now()
				err := newFakeNode(1).manager.Transfer(term, 0, g, &HandOver{To: c.to, Done: done})
				got := ""
				if err != nil {
					got = err.Error()
				}
				if took := time.Since(began); got != c.want || took != c.took {
					t.Errorf("%q after %s, want %q after %s", got, took, c.want, c.took)
				}
				if answer := <-done; !errors.Is(answer, err) {
					t.Errorf("the request is answered with %v", answer)
				}
			})
		})
	}
}

func TestATransferThatNobodyWaitsFor(t *testing.T) {
	g := fakeGroup{3, func(string) error { return errRaft }}
	if err := newFakeNode(1).manager.Transfer(t.Context(), 0, g, &HandOver{}); !errors.Is(err, errRaft) {
		t.Errorf("got %v", err)
	}
}

func TestWaitsFollowTheElectionTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newFakeNode(1).manager
		m.config.Cluster = &config.Cluster{ElectionTimeout: config.MaxElectionTimeout}
		election := 5 * time.Duration(config.MaxElectionTimeout)

		term, end := context.WithTimeout(t.Context(), election)
		defer end()
		if err := m.Transfer(term, 0, fakeGroup{3, func(string) error { return nil }}, &HandOver{To: "n2"}); err != nil {
			t.Errorf("a slow hand-over: %v", err)
		}

		began := time.Now()
		_, err := getRoster.Retry(t.Context(), leaderless{router{m}}, 0, struct{}{})
		if took := time.Since(began); !errors.Is(err, api.ErrNotLeader) || took < election {
			t.Errorf("an operation gave up after %s: %v", took, err)
		}
	})
}

type leaderless struct{ router }

func (leaderless) Leader(context.Context, uint32) (string, error) { return "", api.ErrNotLeader }

package replicate

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"forebay/internal/base/retry"
)

// HandOver gives the lead to a voter. "" means the voter with the longest log. Every block of the
// term must have its outcome first. A nil error means that the other node was told to start an
// election, and that this node's term ends.
func (l *Lane) HandOver(ctx context.Context, node string) error {
	_, err := l.await(ctx, ctx, func() raft.Future {
		if node == "" {
			return l.raft.LeadershipTransfer()
		}
		for _, s := range l.configuration().Servers {
			if string(s.ID) == node {
				return l.raft.LeadershipTransferToServer(s.ID, s.Address)
			}
		}
		return failedFuture{fmt.Errorf("node %s is not a member of the lane", node)}
	}, func() {})
	if err != nil {
		return fmt.Errorf("transferring leadership: %w", err)
	}
	return nil
}

// failedFuture is a raft.Future that has already failed.
type failedFuture struct{ err error }

func (f failedFuture) Error() error { return f.err }

const (
	// handOverLimit is how long Raft may refuse proposals during a hand-over. A hand-over to a
	// node that answers takes at most 3 s: an election timeout to catch the node up, the
	// transport's quick timeout to notify it, and an election timeout for it to win. The limit
	// grows with those two election timeouts.
	handOverLimit = 5 * time.Second
	// handOverPoll is how often watchHandOver checks whether Raft still refuses.
	handOverPoll = 100 * time.Millisecond
)

// watchHandOver starts a watchdog after Raft has refused a proposal because of a hand-over. The
// watchdog proposes barriers until Raft accepts one or stops leading. Raft can refuse for ever
// (DESIGN.md, "A hand-over that does not end"), and then the lane must be opened again.
func (l *Lane) watchHandOver() {
	if !l.handingOver.CompareAndSwap(false, true) {
		return
	}
	if !l.proposals.enter() {
		return // the lane is being closed
	}
	go func() {
		defer l.proposals.leave()
		defer l.handingOver.Store(false)
		began := time.Now()
		for {
			if retry.Sleep(l.ctx, handOverPoll) != nil {
				return
			}
			_, err := l.outcome(l.endsWithRaft(l.raft.Barrier(0)))
			if !errors.Is(err, raft.ErrLeadershipTransferInProgress) {
				return
			}
			if refused := time.Since(began); refused > l.cfg.handOverLimit {
				l.lost.Do(func() {
					l.cfg.Lost(fmt.Errorf("%w: Raft has rejected all proposals for %s because a leadership transfer is stuck", ErrOpenAgain, refused.Round(time.Second)))
				})
				return
			}
		}
	}()
}

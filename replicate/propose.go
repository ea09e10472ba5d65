package replicate

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"forebay/internal/record"
)

// propose proposes an encoded entry other than a block, and waits for its outcome. If ctx ends
// first, the entry may still be committed. term is the context of the entry's term.
func (l *Lane) propose(ctx, term context.Context, entry []byte) (*response, error) {
	return l.proposeLog(ctx, term, raft.Log{Data: entry})
}

// proposeLog is propose for an entry that may have extensions.
func (l *Lane) proposeLog(ctx, term context.Context, entry raft.Log) (*response, error) {
	if err := interrupted(ctx, term); err != nil {
		return nil, err
	}
	if l.cfg.Readable != nil {
		if err := l.cfg.Readable(entry.Data); err != nil {
			return nil, err
		}
	}
	if !l.control.acquire(ctx, term) {
		return nil, interrupted(ctx, term)
	}
	res, err := l.await(ctx, term, func() raft.Future { return l.raft.ApplyLog(entry, 0) }, l.control.release)
	if err != nil {
		return nil, err
	}
	return res, res.Err
}

// barrier waits until all earlier proposals are applied, or until ctx ends.
func (l *Lane) barrier(ctx, term context.Context) error {
	if !l.control.acquire(ctx, term) {
		return interrupted(ctx, term)
	}
	_, err := l.await(ctx, term, func() raft.Future { return l.raft.Barrier(0) }, l.control.release)
	return err
}

// await calls start and waits for its future, or until ctx ends. Both run on their own goroutine,
// because a future cannot be cancelled and start may block while the disk hangs. That goroutine
// calls release when the future has completed. Close waits for it.
func (l *Lane) await(ctx, term context.Context, start func() raft.Future, release func()) (*response, error) {
	if !l.proposals.enter() {
		release()
		return nil, fmt.Errorf("%w: %w", record.ErrLeadLost, ErrClosed)
	}
	type result struct {
		res *response
		err error
	}
	done := make(chan result, 1)
	go func() {
		defer l.proposals.leave()
		defer release()
		res, err := l.outcome(l.endsWithRaft(start()))
		done <- result{res, err}
	}()
	select {
	case r := <-done:
		return r.res, r.err
	case <-ctx.Done():
		return nil, interrupted(ctx, term)
	}
}

// outcome waits for a future and translates Raft's errors. A refusal during a hand-over means that
// nothing was proposed. After any other error the entry may still be committed.
func (l *Lane) outcome(f raft.Future) (*response, error) {
	switch err := f.Error(); {
	case err == nil:
		res := &response{}
		if a, ok := f.(raft.ApplyFuture); ok {
			if r, ok := a.Response().(*response); ok {
				res = r
			}
		}
		return res, nil
	case errors.Is(err, raft.ErrLeadershipTransferInProgress):
		l.watchHandOver()
		return nil, fmt.Errorf("%w: %w", record.ErrRefused, err)
	default:
		return nil, fmt.Errorf("%w: %w", record.ErrLeadLost, err)
	}
}

// interrupted returns an error if the term or the call's own context has ended.
func interrupted(ctx, term context.Context) error {
	if term.Err() != nil {
		return leadLost(term)
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return nil
}

// leadLost returns record.ErrLeadLost with the reason why the term ended.
func leadLost(term context.Context) error {
	cause := context.Cause(term)
	if cause == nil || errors.Is(cause, record.ErrLeadLost) {
		return record.ErrLeadLost
	}
	return fmt.Errorf("%w: %w", record.ErrLeadLost, cause)
}

// slots is a counting semaphore.
type slots chan struct{}

func newSlots(n int) slots { return make(slots, n) }

// acquire waits for a slot until either context ends. It reports whether it got one.
func (s slots) acquire(ctx, term context.Context) bool {
	select {
	case s <- struct{}{}:
		return true
	default:
	}
	select {
	case s <- struct{}{}:
		return true
	case <-ctx.Done():
	case <-term.Done():
	}
	return false
}

func (s slots) release() { <-s }

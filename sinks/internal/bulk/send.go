package bulk

import (
	"context"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"forebay/internal/base/httpclient"
)

const (
	// tries bounds the requests in a row that a busy server turns down whole. Then the attempt
	// fails, so that the operator sees why.
	tries = 4
	// firstWait follows the first of them.
	firstWait = 120 * time.Millisecond
)

// sendChunk returns nil when each record is taken or rejected, or when the attempt is halted.
func (a *attempt) sendChunk(ctx context.Context, c *chunk, r *results) error {
	whole := &Piece{chunk: c, id: &a.sink.id, results: r, at: make([]int, len(c.items))}
	for i := range whole.at {
		whole.at[i] = i
	}
	if a.sink.config.Replaces {
		whole = whole.unanswered()
	}
	if !a.sink.config.Single {
		return a.send(ctx, whole)
	}
	workers, working := errgroup.WithContext(ctx)
	var begun atomic.Int64
	for range min(a.sink.options.InFlight, whole.Len()) {
		workers.Go(func() (err error) {
			for n := int(begun.Add(1)); n <= whole.Len() && err == nil; n = int(begun.Add(1)) {
				if err = context.Cause(working); err == nil {
					err = a.send(ctx, whole.part(n-1, n))
				}
			}
			return err
		})
	}
	return workers.Wait()
}

// send halves a rejected piece until the bad records stand alone. The halves depend only on the
// chunk, so every attempt makes the same requests with the same keys.
func (a *attempt) send(ctx context.Context, p *Piece) error {
	switch open := p.unanswered().Len(); {
	case open == 0 || a.halted.Load():
		return nil
	case open == p.Len():
		err := a.retry(ctx, p)
		verdict := VerdictOf(err)
		if verdict != Rejected && verdict != Suspected {
			return err
		}
		if p.Len() == 1 {
			p.Reject(0, err)
			a.halt()
			if verdict == Suspected && !a.batch.Blocks && a.sink.trust.suspect(err, p.Target()) {
				return a.checkTrust(ctx)
			}
			return nil
		}
	}
	if err := a.send(ctx, p.part(0, p.Len()/2)); err != nil {
		return err
	}
	return a.send(ctx, p.part(p.Len()/2, p.Len()))
}

// retry repeats a request while the server is busy, without the records that it has answered.
func (a *attempt) retry(ctx context.Context, p *Piece) error {
	for try := 1; ; try++ {
		err := a.sink.config.Protocol.Send(ctx, p)
		rest := p.unanswered()
		if err == nil || rest.Len() == 0 {
			for i := range rest.Len() {
				rest.Take(i)
			}
			a.sink.trust.recordSuccess()
			return nil
		}
		if rest.Len() < p.Len() {
			p, try = rest, 1
		}
		if VerdictOf(err) != Busy || try == tries || httpclient.Backoff(ctx, firstWait, try) != nil {
			return err
		}
	}
}

package bulk

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"forebay/internal/base/httpclient"
	"forebay/sinks"
)

const (
	// tries bounds the requests in a row that a busy server turns down whole. Then the attempt
	// fails, so that the operator sees why.
	tries = 4
	// firstWait follows the first of them.
	firstWait = 120 * time.Millisecond
	// maxHoles bounds the excluded records around which a chunk of a rewound sink is halved.
	maxHoles = 16
)

// sendChunk returns nil when each record is taken or rejected, or when the attempt is aborted.
func (a *attempt) sendChunk(ctx context.Context, c *chunk, r *results) error {
	whole := &Piece{chunk: c, id: &a.sink.id, results: r, at: make([]int, len(c.items))}
	for i := range whole.at {
		whole.at[i] = i
	}
	whole = a.compact(whole)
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

// compact drops the items that are not sent, where the keys of the halves are not worth their
// many requests. A corrected mapping can let thousands of excluded records into a rewound chunk.
func (a *attempt) compact(whole *Piece) *Piece {
	if a.sink.config.Replaces || a.storesNothing() {
		return whole.unanswered()
	}
	if a.sink.id.Rewinds > 0 {
		rest := whole.without(func(at int) bool { return whole.chunk.items[at].presence == sinks.Excluded })
		if whole.Len()-rest.Len() > maxHoles {
			return rest
		}
	}
	return whole
}

// send halves a rejected piece until the bad records stand alone. The halves depend only on the
// chunk, so every attempt makes the same requests with the same keys.
func (a *attempt) send(ctx context.Context, p *Piece) error {
	switch open := p.unanswered().Len(); {
	case open == 0 || a.aborted.Load():
		return nil
	case open == p.Len():
		err := a.retry(ctx, p)
		verdict := VerdictOf(err)
		if verdict != Rejected && verdict != Suspected {
			return err
		}
		if p.Len() == 1 {
			p.Reject(0, err)
			a.abort()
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
	request := a.sink.config.Protocol.Send
	if a.storesNothing() {
		request = a.sink.config.Trial
	}
	for try := 1; ; try++ {
		err := request(ctx, p)
		rest := p.unanswered()
		if err == nil || rest.Len() == 0 {
			for i := range rest.Len() {
				rest.Take(i)
			}
			if !p.Target().Delete {
				a.sink.trust.recordSuccess()
			}
			return nil
		}
		if VerdictOf(err) == Unexplained {
			p.results.noteMixed(p.at)
		}
		if rest.Len() < p.Len() {
			p, try = rest, 1
		}
		if !a.mayPassSoon(err) || try == tries || httpclient.Backoff(ctx, firstWait, try) != nil {
			return err
		}
	}
}

// mayPassSoon tells whether a failed request is repeated within the attempt.
func (a *attempt) mayPassSoon(err error) bool {
	if VerdictOf(err) == Unexplained && a.trial == nil {
		status, answered := errors.AsType[*StatusError](err)
		return answered && httpclient.IsBusy(status.Code)
	}
	return VerdictOf(err) == Busy
}

package receiver

import (
	"context"
	"fmt"
	"time"

	"forebay/receiver/internal/kafkaconn"
)

// fetchAloneLoop fetches those partitions of a broker that need a request of their own, one at a
// time, until ctx ends. It has its own connection, because a broker answers a connection's
// requests in order.
func (in *intake) fetchAloneLoop(ctx context.Context, b *fetcher) {
	l := &link{fetcher: b, alone: true}
	defer l.disconnect()
	for ctx.Err() == nil {
		var more <-chan struct{}
		f, due := in.chooseAlone(b)
		if f != nil {
			more = in.budget.changed()
			if reserved := in.budget.reserve(maxFetch); reserved > 0 {
				in.fetchAlone(ctx, l, f, reserved)
				continue
			}
			in.clearRequested(b, []*feed{f})
		}
		select {
		case <-b.wakeAlone:
		case <-due:
		case <-more:
		case <-ctx.Done():
		}
	}
}

// chooseAlone returns the feed whose retry time is the oldest. If that time has not come yet, it
// returns a channel that fires then. Both are nil if no feed needs a request.
func (in *intake) chooseAlone(b *fetcher) (chosen *feed, due <-chan time.Time) {
	if in.s.heldBy() != "" {
		return nil, nil
	}
	most := in.readAhead()
	ready := func(f *feed) bool { return f.alone && f.fetchedFrom(b) && !f.requested && !f.full(most) }
	var at time.Time
	for _, f := range in.feeds {
		f.mu.Lock()
		if ready(f) && (chosen == nil || f.retryAt.Before(at)) {
			chosen, at = f, f.retryAt
		}
		f.mu.Unlock()
	}
	if chosen == nil {
		return nil, nil
	}
	chosen.mu.Lock()
	defer chosen.mu.Unlock()
	if wait := time.Until(at); wait > 0 || !ready(chosen) {
		return nil, time.After(wait)
	}
	chosen.requested = true
	return chosen, nil
}

// fetchAlone fetches one partition. A failure delays only that partition's next request.
func (in *intake) fetchAlone(ctx context.Context, l *link, f *feed, reserved int64) {
	// The request may take long, so it leaves most of the budget to the shared requests.
	most := min(reserved, in.s.r.cfg.fetchSize(len(in.feeds)), max(1, min(in.budget.limit/16, in.budget.size()/4)))
	in.budget.free(reserved - most)
	f.mu.Lock()
	feeds, wait := []*feed{f}, f.wait
	f.mu.Unlock()
	err := l.connect(ctx, in.s.kafka)
	if err == nil {
		err = in.fetch(ctx, l, turn{feeds: feeds, reserved: most, wait: wait})
	} else {
		in.budget.free(most)
	}
	switch {
	case err == nil, ctx.Err() != nil:
	case kafkaconn.TooLarge(err):
		err = &unreadableError{offset: f.nextOffset(), why: fmt.Sprintf("it is larger than %d MiB", kafkaconn.MaxResponse>>20)}
		f.fail(err)
		in.s.r.logFetchError(f.key, err)
	default:
		l.disconnect() // the broker may have a new address
		in.requestFailed(l, feeds, err)
	}
	f.endAlone()
	notify(l.wake)
}

// connect gives the link a client of its own, unless it has one.
func (l *link) connect(ctx context.Context, k *kafkaconn.Client) (err error) {
	if l.client != nil {
		return nil
	}
	l.client, err = k.Separate(ctx, l.id)
	return err
}

func (l *link) disconnect() {
	if l.client != nil {
		l.client.Close()
		l.client = nil
	}
}

// setAlone takes the partition out of the shared requests.
func (f *feed) setAlone() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.alone, f.follower.active = true, false
}

// behind reports whether the broker has records that may be read. The record of a comparison may
// be gone, so it counts only if a piece of its batch has come. The caller holds the lock.
func (f *feed) behind(committed bool) bool {
	return f.unfetched(committed) > 0 || (f.comparing() && f.partial)
}

// unfetched counts the offsets that may be read. The caller holds the lock.
func (f *feed) unfetched(committed bool) int64 {
	if committed {
		return min(f.high, f.stable) - f.next
	}
	return f.high - f.next
}

// gotNothing is called after add if a shared response had space, but no whole batch for this
// partition. first means that no earlier partition in the response got any bytes. A broker
// normally sends the first partition one batch of any size. The exception is a batch in tiered
// storage that takes longer to load than the request waits.
func (f *feed) gotNothing(first, committed bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case f.outdated(), !f.behind(committed) && !f.comparing():
	case first && !f.behind(committed):
		f.compare.phase = comparePutOff
	case first && f.follower.active:
		f.follower.leave(time.Now())
	case first:
		f.alone, f.wait = true, max(f.wait, 2*longPoll)
	default:
		f.partial, f.batchBytes = true, max(f.batchBytes, 2*f.askedBytes)
	}
}

// slowRead is the response time from which a partition that is behind stays alone. It would delay
// each shared request by that time.
const slowRead = 100 * time.Millisecond

// answeredAlone is called after add if the request was for this partition alone. got means that a
// whole batch came. It returns the partition's failure, or nil.
func (f *feed) answeredAlone(got, committed bool, took time.Duration) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.outdated() {
		return nil
	}
	f.failure = nil
	switch {
	case !f.behind(committed), got && (f.wait == 0 || took < slowRead):
		f.alone, f.wait = false, 0
	case got:
	case f.partial: // a broker sends the first batch of a response whole
		f.failure = &unreadableError{offset: f.fetchOffset(), why: "it is corrupt: its header declares more bytes than the broker sends"}
	case f.wait < longestPoll:
		f.wait = longerPoll(f.wait)
	default:
		f.failure = errSlowStorage(f.fetchOffset())
	}
	return f.failure
}

// endAlone ends a request for this partition alone, and sets the time for the next one.
func (f *feed) endAlone() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.requested, f.retryAt = false, time.Now()
	if f.failure == nil {
		f.failures = 0
		return
	}
	f.failures++
	f.retryAt = f.retryAt.Add(backoff(f.failures))
}

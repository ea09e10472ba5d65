package receiver

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"forebay/internal/base/retry"
	"forebay/receiver/internal/kafkaconn"
)

// intake fetches a session's partitions. It runs one goroutine per broker, and one that follows
// leader changes. A hanging broker or an unreadable response holds up only the partitions
// concerned.
type intake struct {
	s      *session
	budget *fetchBudget
	feeds  []*feed // fixed, and sorted
	// ration is a busy partition's part of the budget, in bytes. It is 0 without a cap on each.
	ration atomic.Int64

	mu         sync.Mutex
	brokers    map[int32]*fetcher
	leaderLost chan struct{} // a partition needs a new leader; capacity 1
	newBroker  chan struct{} // a partition's broker has no fetcher yet; capacity 1
}

func newIntake(s *session, budget int64) *intake {
	return &intake{
		s: s, budget: newFetchBudget(budget), brokers: make(map[int32]*fetcher),
		leaderLost: make(chan struct{}, 1), newBroker: make(chan struct{}, 1),
	}
}

// notify signals a channel of capacity 1 without blocking.
func notify(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// maxLeaderWait is the longest wait before leaders are queried again.
const maxLeaderWait = time.Second

// run fetches until the session ends.
func (in *intake) run(ctx context.Context) {
	var working sync.WaitGroup
	defer working.Wait()
	if in.s.r.cfg.Rack != "" {
		working.Go(func() { in.watchFollowers(ctx) })
	}
	look := time.NewTicker(in.s.r.cfg.MetadataRefresh)
	defer look.Stop()
	for lost := 0; ; {
		in.wakeAll(func(b *fetcher) { working.Go(func() { in.fetchLoop(ctx, b) }) })
		select {
		case <-ctx.Done():
			return
		case <-in.newBroker:
			continue
		case <-in.leaderLost:
			lost++
			if retry.Sleep(ctx, min(maxLeaderWait, backoff(lost))) != nil {
				return
			}
			_, _ = in.s.r.checkedTopics(ctx, in.s.kafka) // the watcher reports any error
		case <-look.C: // use the leaders that the watcher found
			lost = 0
		}
		in.followLeaders(ctx)
	}
}

// wakeAll wakes the fetcher of every broker that serves a partition. It starts missing fetchers
// with begin, unless begin is nil.
func (in *intake) wakeAll(begin func(*fetcher)) {
	for _, f := range in.feeds {
		f.mu.Lock()
		led, id := f.hasLeader, f.source()
		f.mu.Unlock()
		if !led {
			continue
		}
		in.mu.Lock()
		b := in.brokers[id]
		if b == nil && begin != nil {
			b = in.newFetcher(id)
			in.brokers[id] = b
			begin(b)
		}
		in.mu.Unlock()
		if b != nil {
			notify(b.wake)
		}
	}
}

// wakeFetcher wakes the fetcher of a feed that may be ready for a request.
func (in *intake) wakeFetcher(f *feed) {
	f.mu.Lock()
	id := f.source()
	f.mu.Unlock()
	in.mu.Lock()
	b := in.brokers[id]
	in.mu.Unlock()
	if b == nil {
		notify(in.newBroker)
		return
	}
	notify(b.wake)
}

// followLeaders points the feeds at the last known leaders. If a leader's epoch is new, it first
// checks that the leader's log continues the records that were read.
func (in *intake) followLeaders(ctx context.Context) {
	var moved []kafkaconn.EpochQuery
	for _, f := range in.feeds {
		now, known := in.s.kafka.Leader(f.key)
		f.mu.Lock()
		switch {
		case !known || (f.hasLeader && now == f.leader):
		case f.hasLeader && now.Epoch >= 0 && now.Epoch < f.leader.Epoch:
			// The feed's leader still serves its epoch, so the metadata lags behind.
		case now.Epoch == f.leader.Epoch || now.Epoch < 0 || f.epoch < 0:
			in.move(f, now)
		default:
			moved = append(moved, kafkaconn.EpochQuery{Key: f.key, Epoch: f.epoch, Leader: now})
		}
		f.mu.Unlock()
	}
	if len(moved) == 0 {
		return
	}
	ends, err := in.s.kafka.EpochEnds(ctx, moved)
	if err != nil {
		notify(in.leaderLost)
	}
	for _, asked := range moved {
		f := in.feed(asked.Key)
		end, answered := ends[f.key]
		f.mu.Lock()
		if !answered {
			if err != nil && !f.hasLeader {
				f.failure = fmt.Errorf("comparing Kafka's leader epochs with those of the consumed records: %w", err)
			}
			f.mu.Unlock()
			continue
		}
		diverged := end.Diverged(f.epoch, f.next)
		before := f.leader.Epoch
		if !diverged {
			in.move(f, end.Leader)
		}
		f.mu.Unlock()
		if diverged {
			in.s.cancel(fmt.Errorf("%w: Kafka has lost records at the end of %s that were already consumed", errRejoin, f.key))
			return
		}
		if end.Leader.Epoch < before {
			in.s.r.warnOfDoubt(f.key, fmt.Sprintf("the leader epoch decreased from %d to %d. If Kafka was restored from a backup or the topic was recreated, "+
				"offsets that were already consumed may now contain new records",
				before, end.Leader.Epoch))
		}
	}
}

// move changes a partition's leader. The caller holds the feed's lock. A request under way at the
// old leader is cancelled, because it may hang.
func (in *intake) move(f *feed, to kafkaconn.Leader) {
	from := f.leader.Broker
	if to != f.leader {
		f.distrust()
		f.follower.active = false
	}
	f.leader, f.hasLeader = to, true
	if from == to.Broker || !f.requested || f.follower.asked {
		return
	}
	in.mu.Lock()
	b := in.brokers[from]
	in.mu.Unlock()
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.cancel != nil {
		b.cancel()
	}
}

// feed returns a partition's feed, or nil.
func (in *intake) feed(k key) *feed {
	if i, ok := slices.BinarySearchFunc(in.feeds, k, func(f *feed, k key) int { return kafkaconn.CompareKeys(f.key, k) }); ok {
		return in.feeds[i]
	}
	return nil
}

package receiver

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/base/retry"
	"forebay/receiver/internal/kafkaconn"
)

// A leader may answer a request that names a rack with a follower to read from (KIP-392). A
// follower only supplies records. Whatever else it says sends the partition back to its leader.

const (
	// followerWait is how long a follower may lack an offset that its leader has. It is also the
	// first stay at the leader after a follower has failed.
	followerWait = 3 * time.Second
	// longestStay bounds that stay, which doubles with each failure. A follower that has served
	// for as long starts afresh.
	longestStay = 5 * time.Minute
)

// follower is a feed's use of another replica than the leader. The feed's lock guards it.
type follower struct {
	active bool // the partition is fetched from broker
	broker int32
	since  time.Time
	wait   time.Duration // see followerWait
	asked  bool          // the last request did not go to the leader

	owed   int64     // an end that the leader had at owedAt
	owedAt time.Time // zero once the follower has reached owed

	doubted  bool // the leader must serve the next offset
	failures int
	retryAt  time.Time // the partition stays at its leader until then
}

// source returns the broker that the partition is fetched from. The caller holds the lock.
func (f *feed) source() int32 {
	if f.follower.active {
		return f.follower.broker
	}
	return f.leader.Broker
}

// needsLeader reports whether a request must not name the rack. A leader sends no records when it
// names a follower. The caller holds the lock.
func (f *feed) needsLeader(now time.Time) bool {
	return f.alone || f.comparing() || f.follower.doubted || now.Before(f.follower.retryAt)
}

// follow moves the partition to the follower that its leader has named. It reports whether the
// answer names one.
func (f *feed) follow(part *kmsg.FetchResponseTopicPartition, now time.Time, wait time.Duration) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	to := part.PreferredReadReplica
	if to < 0 || to == f.leader.Broker || f.follower.asked {
		return false
	}
	if !f.outdated() {
		f.failure, f.refusal = nil, refusal{}
		f.follower = follower{active: true, broker: to, since: now, wait: wait, owed: part.HighWatermark, owedAt: now, failures: f.follower.failures}
	}
	return true
}

func (f *feed) askedFollower() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.follower.asked
}

// checkFollower fails if a follower's answer lacks offsets that the leader had long before
// the request.
func (f *feed) checkFollower(high int64, asked time.Time) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch from := &f.follower; {
	case !from.active || from.owedAt.IsZero():
	case high >= from.owed:
		from.owedAt = time.Time{}
	case asked.Sub(from.owedAt) > from.wait:
		return fmt.Errorf("the follower is lagging: its partition ends at offset %d, but the leader's ends at %d or later", high, from.owed)
	}
	return nil
}

// leave sends the partition back to its leader for a while.
func (from *follower) leave(now time.Time) {
	if now.Sub(from.since) > longestStay {
		from.failures = 0
	}
	from.failures++
	from.active, from.doubted = false, true
	from.retryAt = now.Add(retry.Schedule{Initial: from.wait, Max: longestStay}.Delay(from.failures))
}

// followerFailed handles an error if the request went to a follower, and reports whether it did.
func (in *intake) followerFailed(l *link, f *feed, err error) bool {
	f.mu.Lock()
	asked, active := f.follower.asked, f.follower.active
	if asked && active {
		f.follower.leave(time.Now())
	}
	f.mu.Unlock()
	switch {
	case !asked || !active:
	case errors.Is(err, kerr.FencedLeaderEpoch):
		in.dropLeader(f) // there was an election, and the old leader may hang
	case time.Since(l.leftAt) > logAgainAfter:
		l.leftAt = time.Now()
		in.s.r.logger.Warn("failed to fetch a partition from a Kafka follower; temporarily fetching from the leader",
			"broker", l.id, "topic", f.Topic, "partition", f.Partition, "error", err)
	}
	return asked
}

// watchFollowers tells the feeds at followers where their leaders end, until ctx ends. A follower
// that is cut off from its leader answers like a quiet one.
func (in *intake) watchFollowers(ctx context.Context) {
	r := in.s.r
	for retry.Sleep(ctx, r.followerWait) == nil {
		var keys []key
		for _, f := range in.feeds {
			f.mu.Lock()
			if f.follower.active {
				keys = append(keys, f.key)
			}
			f.mu.Unlock()
		}
		ends, rest := r.recentEnds(keys, r.followerWait)
		asked, _ := in.s.kafka.Offsets(ctx, rest, kafkaconn.AtEnd) // the watcher reports any error
		if len(asked) < len(rest) {
			notify(in.leaderLost) // a follower that is cut off hears of no election
		}
		maps.Copy(ends, asked)
		for k, end := range ends {
			f := in.feed(k)
			f.mu.Lock()
			if f.follower.owedAt.IsZero() {
				f.follower.owed, f.follower.owedAt = end, time.Now()
			}
			f.mu.Unlock()
		}
	}
}

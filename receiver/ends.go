package receiver

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"forebay/receiver/internal/kafkaconn"
)

// end is a partition's end offset in Kafka, and when it was received.
type end struct {
	offset int64
	at     time.Time
}

// endGrace is how long a query of the ends may be overdue before they count as unknown.
const endGrace = 5 * time.Second

// setPartitions puts the lane's partitions and the missing topics into the status.
func (r *Receiver) setPartitions(lane []key, topo topology) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range r.lane {
		if _, stays := slices.BinarySearchFunc(lane, p, kafkaconn.CompareKeys); !stays {
			r.forgetEnd(p)
		}
	}
	r.lane, r.missing, r.unanswered = lane, topo.Missing, make(map[key]string)
	r.partitions = countPartitions(lane, topo)
	for _, p := range lane {
		if _, led := topo.Leaders[p]; !led {
			r.unanswered[p] = ""
		}
	}
}

// queryEnds asks the leaders for the ends that the fetches of s do not show. s may be nil. An
// error concerns the partitions that are left out.
func queryEnds(ctx context.Context, k *kafkaconn.Client, s *session, keys []key) (map[key]int64, error) {
	ends := make(map[key]int64, len(keys))
	if s != nil {
		for _, f := range s.intake.feeds {
			leader, led := k.Leader(f.key)
			if end, ok := f.reachedEnd(leader); ok && led {
				ends[f.key] = end
			}
		}
	}
	rest := slices.DeleteFunc(slices.Clone(keys), func(p key) bool {
		_, ok := ends[p]
		return ok
	})
	asked, err := k.Offsets(ctx, rest, kafkaconn.AtEnd)
	maps.Copy(ends, asked)
	return ends, err
}

// reachedEnd returns the partition's end, if that leader has just answered that nothing is left.
func (f *feed) reachedEnd(leader kafkaconn.Leader) (int64, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.high, f.hasLeader && f.leader == leader && f.next == f.high && f.buffered == 0 &&
		f.byLeader && !f.follower.active && !f.outdated() && time.Since(f.answered) < 2*longPoll
}

// recentEnds returns the stored ends that are younger than age, and the keys without one.
func (r *Receiver) recentEnds(keys []key, age time.Duration) (ends map[key]int64, rest []key) {
	r.mu.Lock()
	defer r.mu.Unlock()
	ends = make(map[key]int64, len(keys))
	for _, p := range keys {
		if e := r.ends[p]; time.Since(e.at) < age {
			ends[p] = e.offset
		} else {
			rest = append(rest, p)
		}
	}
	return ends, rest
}

// updateEnds stores the ends that were answered, and forgets those of the other asked partitions.
func (r *Receiver) updateEnds(k *kafkaconn.Client, asked []key, ends map[key]int64, failed error) {
	now := time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unanswered = make(map[key]string)
	for _, p := range asked {
		if offset, ok := ends[p]; ok {
			r.ends[p], r.lastEnds[p] = end{offset, now}, offset
			continue
		}
		r.forgetEnd(p)
		r.unanswered[p] = ""
		if l, led := k.Leader(p); led && !r.leaderless[p] {
			r.unanswered[p] = fmt.Sprintf("the partition leader, broker %d, did not return the partition's end offset", l.Broker)
			if failed != nil {
				r.unanswered[p] += ": " + failed.Error()
			}
		}
	}
}

// forgetEnd is called with the lock held.
func (r *Receiver) forgetEnd(p key) {
	delete(r.ends, p)
	r.metrics.lag.DeleteLabelValues(p.Topic, strconv.Itoa(int(p.Partition)))
}

package receiver

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/record"
	"forebay/internal/retry"
)

// fetcher is the state of the goroutine that fetches from one broker.
type fetcher struct {
	id       int32
	wake     chan struct{} // a partition may be ready for more; capacity 1
	turn     int           // index of the feed that comes first in the next request
	loggedAt time.Time     // when a failure was logged last

	mu     sync.Mutex
	cancel context.CancelFunc // ends the request under way; nil if there is none

	wait     time.Duration // how long the broker may wait for records
	maxBytes int64         // bytes per second of a slow link; 0 if it is not slow
}

const (
	// longPoll is how long a broker waits for records when the request covers all its partitions.
	// Otherwise it waits shortPoll, because a partition that was left out may soon be ready.
	longPoll  = 500 * time.Millisecond
	shortPoll = 10 * time.Millisecond
	// longestPoll is the most time that a broker gets to read from tiered storage. Kafka 3.6 and
	// 3.7 abandon that read when the poll ends.
	longestPoll = 10 * time.Second
	// smallestFetch is the response size for the slowest link.
	smallestFetch = 64 << 10
)

// fetchLoop fetches from one broker until ctx ends.
func (in *intake) fetchLoop(ctx context.Context, b *fetcher) {
	for failed := 0; ctx.Err() == nil; {
		more := in.budget.changed()
		feeds, all := in.chooseFeeds(b)
		most := int64(0)
		if len(feeds) > 0 {
			most = in.budget.reserve()
		}
		if most == 0 {
			in.clearRequested(feeds)
			select {
			case <-b.wake:
			case <-more:
			case <-ctx.Done():
			}
			continue
		}
		err := in.fetch(ctx, b, feeds, most, all)
		if in.clearRequested(feeds); err == nil || ctx.Err() != nil {
			failed = 0
			continue
		}
		in.requestFailed(b, feeds, err)
		failed++
		_ = retry.Sleep(ctx, backoff(failed))
	}
}

// chooseFeeds lists the partitions for a broker's next request, and reports whether those are all
// that it leads. A response can fill up, so partitions take turns in front. Partitions that got
// only part of a batch come before all others.
func (in *intake) chooseFeeds(b *fetcher) (feeds []*feed, all bool) {
	if in.s.heldBy() != "" {
		return nil, false // the data might wait in memory for hours
	}
	most := in.s.r.cfg.fetchSize(len(in.feeds))
	all = true
	var partial []*feed
	for i := range in.feeds {
		f := in.feeds[(i+b.turn)%len(in.feeds)]
		f.mu.Lock()
		mine := f.hasLeader && f.leader.broker == b.id && !f.stopped && !f.requested
		switch {
		case !mine:
		case f.buffered >= int(most):
			all = false
		case f.alone:
			f.requested = true
			f.mu.Unlock()
			in.clearRequested(append(feeds, partial...))
			return []*feed{f}, false
		case f.partial:
			f.requested = true
			partial = append(partial, f)
		default:
			f.requested = true
			feeds = append(feeds, f)
		}
		f.mu.Unlock()
	}
	return append(partial, feeds...), all
}

// clearRequested marks the feeds as having no request under way.
func (in *intake) clearRequested(feeds []*feed) {
	for _, f := range feeds {
		f.mu.Lock()
		f.requested = false
		f.mu.Unlock()
	}
}

// fetch sends one request and dispatches its response.
func (in *intake) fetch(ctx context.Context, b *fetcher, feeds []*feed, reserved int64, all bool) error {
	defer in.budget.free(reserved)
	most := reserved
	if b.maxBytes > 0 {
		most = min(most, b.maxBytes)
	}
	req, byID := in.request(feeds, most)
	req.MaxWaitMillis = int32(shortPoll / time.Millisecond)
	if all {
		req.MaxWaitMillis = int32(max(longPoll, b.wait) / time.Millisecond)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	b.mu.Lock()
	b.cancel = cancel
	b.mu.Unlock()
	began := time.Now()
	var ask kmsg.Request = req
	if !byID {
		ask = fetchByName{req}
	}
	answer, err := in.s.kafka.client.Broker(int(b.id)).Request(ctx, ask)
	b.mu.Lock()
	b.cancel = nil
	b.mu.Unlock()
	if err != nil {
		if ctx.Err() != nil {
			return nil // cancelled, because a partition has a new leader
		}
		return err
	}
	resp, ok := answer.(*kmsg.FetchResponse)
	if !ok {
		return fmt.Errorf("broker %d gave a %T to a fetch", b.id, answer)
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return err
	}
	in.s.r.throttled(time.Duration(resp.ThrottleMillis) * time.Millisecond)
	total := in.dispatch(b, feeds, resp)
	b.adapt(total, time.Since(began), feeds)
	return nil
}

// fetchByName caps a request at the last version that names topics. It is for topics without an
// id.
type fetchByName struct{ *kmsg.FetchRequest }

func (fetchByName) MaxVersion() int16 { return 12 }

func (in *intake) request(feeds []*feed, most int64) (req *kmsg.FetchRequest, byID bool) {
	req = kmsg.NewPtrFetchRequest()
	req.MinBytes, req.MaxBytes = 1, int32(most)
	if in.s.r.cfg.IsolationLevel == ReadCommitted {
		req.IsolationLevel = 1
	}
	each := int32(min(most, in.s.r.cfg.fetchSize(len(in.feeds))))
	byID = true
	for _, f := range feeds {
		part := kmsg.NewFetchRequestTopicPartition()
		f.mu.Lock()
		f.askedLeader = f.leader
		part.Partition, part.FetchOffset, part.CurrentLeaderEpoch, part.PartitionMaxBytes = f.partition, f.next, f.leader.epoch, each
		f.mu.Unlock()
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != f.topic {
			topic := kmsg.NewFetchRequestTopic()
			topic.Topic, topic.TopicID = f.topic, f.id
			req.Topics = append(req.Topics, topic)
			byID = byID && f.id != record.TopicID{}
		}
		last := &req.Topics[len(req.Topics)-1]
		last.Partitions = append(last.Partitions, part)
	}
	return req, byID
}

// dispatch hands each partition's part of a response to its feed. It returns the total size.
func (in *intake) dispatch(b *fetcher, feeds []*feed, resp *kmsg.FetchResponse) (total int) {
	type place struct {
		topic     string
		id        record.TopicID
		partition int32
	}
	asked := make(map[place]*feed, 2*len(feeds))
	for _, f := range feeds {
		asked[place{topic: f.topic, partition: f.partition}] = f
		asked[place{id: f.id, partition: f.partition}] = f
	}
	for i := range resp.Topics {
		for j := range resp.Topics[i].Partitions {
			total += len(resp.Topics[i].Partitions[j].RecordBatches)
		}
	}
	now, served := time.Now(), 0
	shared := in.budget.share(total)
	defer shared.release()
	for i := range resp.Topics {
		t := &resp.Topics[i]
		for j := range t.Partitions {
			part := &t.Partitions[j]
			f := asked[place{topic: t.Topic, id: t.TopicID, partition: part.Partition}]
			if f == nil {
				continue
			}
			if err := kerr.ErrorForCode(part.ErrorCode); err != nil {
				in.partitionFailed(f, err)
				continue
			}
			if small := len(part.RecordBatches); shared == nil && small < total/8 {
				// A small slice would keep the whole response in memory while it waits.
				part.RecordBatches = bytes.Clone(part.RecordBatches)
			}
			if n := f.add(part, shared, now); n > 0 {
				in.budget.free(-int64(n))
				served++
			}
		}
	}
	b.turn = (b.turn + served) % len(in.feeds)
	return total
}

// partitionFailed handles the error code of one partition.
func (in *intake) partitionFailed(f *feed, err error) {
	switch {
	case errors.Is(err, kerr.OffsetOutOfRange):
		in.s.cancel(fmt.Errorf("%w: %s is out of range", errClaimEnded, f.key))
	case errors.Is(err, kerr.UnknownTopicID), errors.Is(err, kerr.UnknownTopicOrPartition),
		errors.Is(err, kerr.InconsistentTopicID), // the watcher reports what happened to the topic
		errors.Is(err, kerr.NotLeaderForPartition), errors.Is(err, kerr.FencedLeaderEpoch),
		errors.Is(err, kerr.UnknownLeaderEpoch), errors.Is(err, kerr.LeaderNotAvailable),
		errors.Is(err, kerr.ReplicaNotAvailable), errors.Is(err, kerr.OffsetNotAvailable):
		if f.refused(err, time.Now()) {
			in.s.r.logFetchError(f.key, err)
		}
		in.dropLeader(f)
	case errors.Is(err, kerr.CorruptMessage), errors.Is(err, kerr.InvalidRecord),
		errors.Is(err, kerr.UnknownServerError):
		f.fail(&unreadableError{offset: f.nextOffset(), why: "the broker cannot read it: " + err.Error()})
		in.s.r.logFetchError(f.key, err)
		in.dropLeader(f)
	default:
		f.fail(err)
		in.s.r.logFetchError(f.key, err)
		in.dropLeader(f)
	}
}

// requestFailed handles a request that failed as a whole.
func (in *intake) requestFailed(b *fetcher, feeds []*feed, err error) {
	if tooLarge(err) && len(feeds) > 1 {
		for _, f := range feeds {
			f.mu.Lock()
			f.alone = true // so the oversized batch holds up only its own partition
			f.mu.Unlock()
		}
		return
	}
	if time.Since(b.loggedAt) > logAgainAfter {
		b.loggedAt = time.Now()
		in.s.r.logger.Warn("a broker does not answer; its partitions are asked for anew",
			"broker", b.id, "partitions", len(feeds), "error", err)
	}
	for _, f := range feeds {
		f.fail(err)
		in.s.r.countFetchError(f.key, err)
		in.dropLeader(f)
	}
}

// tooLarge recognises a response beyond maxResponse. franz-go has no typed error for it.
func tooLarge(err error) bool { return strings.Contains(err.Error(), "invalid large response size") }

// dropLeader forgets a partition's leader and starts the search for the current one.
func (in *intake) dropLeader(f *feed) {
	f.mu.Lock()
	f.hasLeader = false
	f.mu.Unlock()
	notify(in.leaderLost)
}

// adapt tunes the next request. On a slow link it asks for one second's worth of data. It doubles
// the wait when records exist and none came, as with tiered storage.
func (b *fetcher) adapt(total int, took time.Duration, feeds []*feed) {
	if b.maxBytes = 0; took > 2*time.Second && total > smallestFetch {
		b.maxBytes = max(smallestFetch, int64(float64(total)/took.Seconds()))
	}
	behind := func(f *feed) bool {
		f.mu.Lock()
		defer f.mu.Unlock()
		return f.next < min(f.high, f.stable)
	}
	if total > 0 || !slices.ContainsFunc(feeds, behind) {
		b.wait = longPoll
		return
	}
	b.wait = min(longestPoll, 2*max(longPoll, b.wait))
}

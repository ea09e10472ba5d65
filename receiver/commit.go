package receiver

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"forebay/internal/base/retry"
	"forebay/internal/record"
	"forebay/receiver/internal/kafkaconn"
)

// SafeOffsets gives a partition's first offset that some sink still lacks. topic is the log's
// name.
type SafeOffsets func(topic string, partition int32) (offset int64, known bool)

// progress is what one commit says of a partition.
type progress struct {
	next int64
	safe int64 // -1 if it is not known
}

// safeFormat follows the pulse in a commit's metadata. It repeats the committed offset, because a
// tool that mirrors a group translates the offset and may copy the text.
const safeFormat = " safe=%d of=%d"

func (p progress) metadata(pulse string) string {
	if pulse == "" || p.safe < 0 {
		return pulse
	}
	return pulse + fmt.Sprintf(safeFormat, p.safe, p.next)
}

// safeOffset returns the safe offset that a gateway has stored with a commit, or -1.
func safeOffset(c kafkaconn.Commit) int64 {
	var p pulse
	var said progress
	_, err := fmt.Sscanf(c.Metadata, pulseFormat+safeFormat, &p.log, &p.lane, &p.at, &p.stopped, &said.safe, &said.next)
	if err != nil || said.next != c.Offset || said.safe < 0 || said.safe > said.next {
		return -1
	}
	return said.safe
}

// safeWait bounds a commit's wait for the safe offsets, because heartbeats wait for the commit.
const safeWait = 250 * time.Millisecond

// committer sends a session's offsets to Kafka. Only mark and findSafe run beside its commits.
type committer struct {
	s *session
	// pulsePartition is committed with every pulse, even if nothing has moved.
	pulsePartition key
	asked          chan chan error // requests of Receiver.Commit
	slow           chan struct{}   // the safe offsets take longer than safeWait; capacity 1
	safe           SafeOffsets     // the last that were found, or nil
	sent           map[key]progress
	began          time.Time // of the last commit; zero before the first
	failing        bool      // the last commit or heartbeat has failed

	mu    sync.Mutex
	marks map[key]int64
}

func newCommitter(s *session) *committer {
	return &committer{
		s: s, asked: make(chan chan error), slow: make(chan struct{}, 1),
		sent: map[key]progress{}, marks: map[key]int64{},
	}
}

// mark records that the log has all offsets below next.
func (c *committer) mark(k key, next int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.marks[k] = next
}

// findSafe does the slow part of finding the safe offsets, so that a later commit gets them fast.
func (c *committer) findSafe(ctx context.Context) {
	var warned time.Time
	for {
		select {
		case <-c.slow:
			if _, err := c.s.r.cfg.Safe(ctx); err != nil && ctx.Err() == nil && time.Since(warned) > logAgainAfter {
				warned = time.Now()
				c.s.r.logger.Warn("failed to determine the safe offsets; offset commits will carry older safe offsets", "error", err)
			}
		case <-ctx.Done():
			return
		}
	}
}

// refreshSafe keeps the previous safe offsets if it fails.
func (c *committer) refreshSafe(ctx context.Context) error {
	find := c.s.r.cfg.Safe
	if find == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, safeWait)
	defer cancel()
	safe, err := find(ctx)
	if err != nil {
		notify(c.slow)
		return err
	}
	c.safe = safe
	return nil
}

// pulseDue tells whether a heartbeat is the one nearest to the end of CommitInterval. The first
// heartbeat is, because others wait for a pulse.
func (c *committer) pulseDue() bool {
	cfg := &c.s.r.cfg
	return time.Since(c.began) >= cfg.CommitInterval-cfg.Heartbeat/2
}

// commitTimePerOffset bounds what the commits between two pulses write into Kafka.
const commitTimePerOffset = 4 * time.Millisecond

func (c *committer) busyInterval() time.Duration {
	return max(c.s.r.cfg.BusyCommitInterval, time.Duration(c.s.claimCount())*commitTimePerOffset)
}

// worthSending tells whether Kafka lacks an offset. After a failure, a heartbeat comes first.
func (c *committer) worthSending() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	same := func(next int64, sent progress) bool { return next == sent.next }
	return !c.failing && !maps.EqualFunc(c.marks, c.sent, same)
}

// commit sends the offsets, with the newest safe offsets that it can get in time.
func (c *committer) commit(ctx context.Context) error {
	c.began = time.Now()
	if c.refreshSafe(ctx) != nil && c.safe == nil {
		if err := c.keepSafe(ctx); err != nil {
			return err
		}
	}
	return c.send(ctx)
}

// keepSafe takes as safe the offsets at which a new log would begin now. A commit without safe
// offsets would erase them, and without commits the pulse would stop.
func (c *committer) keepSafe(ctx context.Context) error {
	c.mu.Lock()
	keys := slices.SortedFunc(maps.Keys(c.marks), kafkaconn.CompareKeys)
	c.mu.Unlock()
	if len(keys) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, c.s.r.cfg.coordinatorTimeout())
	defer cancel()
	commits, err := c.s.kafka.Commits(ctx, keys)
	if err != nil {
		return err
	}
	kept := make(map[key]int64, len(keys))
	for k, pos := range c.s.start {
		kept[c.s.r.logKey(k)] = pos.Next
	}
	for k, was := range commits {
		safe := safeOffset(was)
		if safe < 0 {
			safe = was.Offset
		}
		kept[c.s.r.logKey(k)] = safe
	}
	c.safe = func(topic string, partition int32) (int64, bool) {
		safe, known := kept[key{Topic: topic, Partition: partition}]
		return safe, known
	}
	return nil
}

// commitFresh fails unless it has sent the safe offsets of this moment.
func (c *committer) commitFresh(ctx context.Context) error {
	if has, wants := len(c.s.start), len(c.s.plan.want); has < wants {
		return fmt.Errorf("only %d of %d partitions are assigned", has, wants)
	}
	if err := c.refreshSafe(ctx); err != nil {
		return err
	}
	return c.send(ctx)
}

// send commits what has moved, and the pulse, if this node still leads the lane.
func (c *committer) send(ctx context.Context) error {
	r, sign := c.s.r, ""
	if r.cfg.LogID != "" {
		sign = pulse{log: r.cfg.LogID, lane: r.cfg.Lane, at: time.Now().UnixMilli(), stopped: c.s.stopping()}.String()
	}
	due := c.due(sign != "")
	if len(due) == 0 {
		return nil
	}
	if err := r.lead.Verify(ctx); err != nil {
		return err
	}
	r.metrics.commits.Inc()
	if err := c.s.group.commit(ctx, due, sign); err != nil {
		r.metrics.commitFailures.Inc()
		clear(c.sent) // Kafka may have taken a part
		return err
	}
	maps.Copy(c.sent, due)
	return nil
}

func (c *committer) due(withPulse bool) map[key]progress {
	c.mu.Lock()
	defer c.mu.Unlock()
	due := map[key]progress{}
	for k, next := range c.marks {
		now := progress{next: next, safe: -1}
		if c.safe != nil {
			if safe, known := c.safe(c.s.r.logTopic(k.Topic), k.Partition); known {
				now.safe = min(safe, next)
			}
		}
		if was, sent := c.sent[k]; !sent || was != now || (withPulse && k == c.pulsePartition) {
			due[k] = now
		}
	}
	return due
}

// Commit returns when Kafka has the offsets and the safe offsets of this moment, for the
// lane's partitions. It tries until ctx ends, and then says why it has failed.
func (r *Receiver) Commit(ctx context.Context) error {
	failed := errors.New("the receiver has not joined the consumer group")
	for attempt := 0; len(r.topicLog.Topics()) > 0; attempt++ {
		p, s := r.current()
		if p != nil && len(p.topics) == 0 {
			break
		}
		if s != nil {
			err := s.commits.request(ctx)
			if err == nil || errors.Is(err, record.ErrLeadLost) {
				return err
			}
			failed = err
		}
		if retry.Sleep(ctx, min(backoff(attempt), r.cfg.Heartbeat)) != nil {
			return fmt.Errorf("committing offsets for consumer group %q: %w", r.cfg.Group, failed)
		}
	}
	return nil
}

// request has the session's own goroutine commit, because that one owns the group.
func (c *committer) request(ctx context.Context) error {
	answer := make(chan error, 1)
	for asked := c.asked; ; asked = nil {
		select {
		case asked <- answer:
		case err := <-answer:
			return err
		case <-c.s.ctx.Done():
			return context.Cause(c.s.ctx)
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// inherited returns the offsets at which a new log takes over from the group. Where a gateway has
// committed records that its sinks still lacked, the new log reads them again.
func (r *Receiver) inherited(ctx context.Context, k *kafkaconn.Client, keys []key) (map[key]int64, error) {
	commits, err := k.Commits(ctx, keys)
	first := make(map[key]int64, len(commits))
	var undelivered int64
	for p, c := range commits {
		first[p] = c.Offset
		if safe := safeOffset(c); safe >= 0 {
			undelivered += c.Offset - safe
			if !r.cfg.InheritCommitted {
				first[p] = safe
			}
		}
	}
	const cause = "the gateway that previously used this consumer group committed %d offsets that some of its sinks may not have received. "
	setting := r.cfg.fullKey("inherit")
	switch {
	case undelivered == 0:
	case r.cfg.InheritCommitted:
		r.logger.Warn("the new log skips records that the previous gateway may not have delivered", "offsets", undelivered, "setting", setting)
		r.note(fmt.Sprintf(cause+`These offsets are skipped because %s is "committed"`, undelivered, setting))
	default:
		r.logger.Warn("the new log starts at the previous gateway's safe offsets; records that only some sinks had received may be delivered twice",
			"may_repeat", undelivered, "setting", setting, "to_repeat_none", "forebay operator adopt")
		r.note(fmt.Sprintf(cause+"These offsets will be consumed again, which may cause duplicates", undelivered))
	}
	return first, err
}

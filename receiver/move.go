package receiver

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
	"strconv"
	"strings"
	"time"

	"forebay/internal/base/setting"
	"forebay/internal/record"
	"forebay/receiver/internal/kafkaconn"
)

// Errors of PlanMove and Move.
var (
	// ErrNotRead means that the receiver does not read the topic or the partition.
	ErrNotRead = errors.New("not consumed by this receiver")
	// ErrBadTarget means that Kafka does not have the offset. It is also returned if an order
	// gives an offset but no partition, and the topic has several.
	ErrBadTarget = errors.New("nothing was changed")
)

// Target is the position to which an operator moves partitions. Use ParseTarget.
type Target struct {
	offset int64 // -1 if query decides
	query  int64 // kafkaconn.AtStart, kafkaconn.AtEnd or Unix milliseconds
}

// ParseTarget reads an offset, a time as in RFC 3339, "earliest" or "latest". It also takes
// "oldest" and "newest".
func ParseTarget(text string) (Target, error) {
	switch setting.Canonical(strings.ToLower(text), Earliest, Latest) {
	case Earliest:
		return Target{-1, kafkaconn.AtStart}, nil
	case Latest:
		return Target{-1, kafkaconn.AtEnd}, nil
	}
	if offset, err := strconv.ParseUint(text, 10, 62); err == nil {
		return Target{offset: int64(offset)}, nil
	}
	if at, err := time.Parse(time.RFC3339, text); err == nil {
		return Target{-1, max(0, at.UnixMilli())}, nil
	}
	return Target{}, fmt.Errorf("invalid target %.64q: expected an offset, a time such as 2026-01-31T12:00:00Z, earliest or latest", text)
}

// MoveOrder asks to set the next offsets of one topic.
type MoveOrder struct {
	Topic string
	// Partitions may include those of other lanes. Empty means all.
	Partitions []int32
	To         Target
}

// Move is the change of one partition's next offset. It skips the offsets from From to To-1, or
// repeats those from To to From-1.
type Move struct {
	Partition int32
	From, To  int64
	id        record.TopicID
}

// PlanMove returns what Move would do now, for the partitions of this lane.
func (r *Receiver) PlanMove(ctx context.Context, o MoveOrder) ([]Move, error) {
	r.mu.Lock()
	k := r.kafka
	r.mu.Unlock()
	if k == nil {
		return nil, errors.New("no broker is reachable")
	}
	return r.planMove(ctx, k, o)
}

func (r *Receiver) planMove(ctx context.Context, k *kafkaconn.Client, o MoveOrder) ([]Move, error) {
	topo, err := r.checkedTopics(ctx, k)
	if err != nil {
		return nil, fmt.Errorf("fetching topic metadata: %w", err)
	}
	keys, err := r.orderedPartitions(topo, o)
	if err != nil || len(keys) == 0 {
		return nil, err
	}
	// Read the log's positions before Kafka's ends. Otherwise a record that arrives in between
	// could put a position beyond its end.
	moves := make([]Move, len(keys))
	recreated := slices.ContainsFunc(r.changedTopics(topo), func(c record.TopicChange) bool { return c.Topic == o.Topic })
	for i, p := range keys {
		pos, ok := r.offsetLog.Position(p.Topic, p.Partition)
		if !ok || recreated {
			return nil, fmt.Errorf("the log has no offset for %s yet; retry when `forebay status` shows one", p)
		}
		moves[i] = Move{Partition: p.Partition, From: pos.Next, id: pos.TopicID}
	}
	ranges, err := r.ranges(ctx, k, keys)
	if err != nil {
		return nil, err
	}
	var timed map[key]int64
	byTime := o.To.offset < 0 && o.To.query >= 0
	if byTime {
		if timed, err = k.Offsets(ctx, keys, o.To.query); err != nil {
			return nil, err
		}
	}
	for i, p := range keys {
		in, answered := ranges[p]
		to, found := timed[p]
		switch {
		case !answered || (byTime && !found):
			return nil, fmt.Errorf("the leader of %s did not respond", p)
		case o.To.offset >= 0 && (o.To.offset < in.Oldest || o.To.offset > in.End):
			return nil, fmt.Errorf("offset %[4]d is out of range for %[1]s, which can be set to an offset from %[2]d to %[3]d: %[5]w", p, in.Oldest, in.End, o.To.offset, ErrBadTarget)
		case o.To.offset >= 0:
			to = o.To.offset
		case o.To.query == kafkaconn.AtStart:
			to = in.Oldest
		case o.To.query == kafkaconn.AtEnd || to < 0: // or no record is that new
			// A position inside an open transaction stays. Going back could repeat records.
			to = max(in.Latest, min(moves[i].From, in.End))
		}
		moves[i].To = to
	}
	return moves, nil
}

// orderedPartitions checks the partitions of an order, and returns those of this lane.
func (r *Receiver) orderedPartitions(topo topology, o MoveOrder) ([]key, error) {
	topic, ok := topo.Topics[o.Topic]
	if !ok {
		return nil, fmt.Errorf("topic %q is %w", o.Topic, ErrNotRead)
	}
	partitions := slices.Compact(slices.Sorted(slices.Values(o.Partitions)))
	if len(partitions) == 0 {
		partitions = topic.Partitions
		if o.To.offset >= 0 && len(partitions) > 1 {
			return nil, fmt.Errorf("an offset requires a partition, because each of the %d partitions of %s has its own offsets: %w", len(partitions), o.Topic, ErrBadTarget)
		}
	}
	var keys []key
	for _, p := range partitions {
		if _, exists := slices.BinarySearch(topic.Partitions, p); !exists {
			return nil, fmt.Errorf("%s is %w: the topic has %d partitions", key{Topic: o.Topic, Partition: p}, ErrNotRead, len(topic.Partitions))
		}
		if Lane(o.Topic, p, r.cfg.Lanes) == r.cfg.Lane {
			keys = append(keys, key{Topic: o.Topic, Partition: p})
		}
	}
	return keys, nil
}

// queuedMove is an order that waits for the pause between two sessions.
type queuedMove struct {
	MoveOrder
	done  chan struct{}
	moves []Move
	err   error
}

// moveNudge is how often a waiting Move ends the session. One may begin just after the last nudge.
const moveNudge = 100 * time.Millisecond

// Move sets the next offsets of the lane's partitions. It stops reading first, so the result is
// exact. Skipped offsets are recorded as a gap. With an error, the result holds the moves that are
// durable. If ctx ends before reading has stopped, nothing changes.
func (r *Receiver) Move(ctx context.Context, o MoveOrder) ([]Move, error) {
	queued := &queuedMove{MoveOrder: o, done: make(chan struct{})}
	r.mu.Lock()
	taken := r.move != nil
	if !taken {
		r.move = queued
	}
	r.mu.Unlock()
	if taken {
		return nil, errors.New("another request to set offsets is in progress; retry in a moment")
	}
	tick := time.NewTicker(moveNudge)
	defer tick.Stop()
	for {
		r.mu.Lock()
		waits, session := r.move == queued, r.session
		if waits && ctx.Err() != nil {
			r.move = nil
			r.mu.Unlock()
			return nil, fmt.Errorf("the receiver did not process the request in time, so nothing was changed in lane %d: %w", r.cfg.Lane, ctx.Err())
		}
		r.mu.Unlock()
		if waits {
			r.rejoin(session, "an operator is setting offsets")
		}
		select {
		case <-queued.done:
			return queued.moves, queued.err
		case <-tick.C:
		}
	}
}

// applyMove carries out a waiting order, and reports whether there was one. No session runs, and
// no block is in flight.
func (r *Receiver) applyMove(ctx context.Context, k *kafkaconn.Client) bool {
	r.mu.Lock()
	queued := r.move
	r.move = nil
	r.mu.Unlock()
	if queued != nil {
		queued.moves, queued.err = r.moveAll(ctx, k, queued.MoveOrder)
		close(queued.done)
	}
	return queued != nil
}

func (r *Receiver) moveAll(ctx context.Context, k *kafkaconn.Client, o MoveOrder) ([]Move, error) {
	moves, err := r.planMove(ctx, k, o)
	if err != nil {
		return nil, err
	}
	targets := make(map[key]int64)
	for _, m := range moves {
		if m.To > m.From {
			targets[key{Topic: o.Topic, Partition: m.Partition}] = m.To
		}
	}
	epochs, err := r.epochsBefore(ctx, k, targets)
	if err != nil {
		return nil, err
	}
	if err := r.markSetBack(ctx, o.Topic, moves); err != nil {
		return nil, err
	}
	if err := r.waive(ctx, o.Topic, moves); err != nil {
		return nil, err
	}
	for i, m := range moves {
		if m.To == m.From {
			continue
		}
		p := key{Topic: o.Topic, Partition: m.Partition}
		if err := r.moveOne(ctx, p, m, epochs[p]); err != nil {
			return moves[:i], fmt.Errorf("setting %s to offset %d: %w", p, m.To, err)
		}
	}
	return moves, nil
}

// moveOne writes one move. epoch is the leader epoch of the last skipped offset.
func (r *Receiver) moveOne(ctx context.Context, p key, m Move, epoch int32) error {
	if m.To > m.From {
		a := record.Advance{
			Topic: p.Topic, TopicID: m.id, Partition: p.Partition, Base: m.From, Next: m.To, Reason: record.AdvanceSkipped,
		}
		if err := r.advance(ctx, a, epoch); err != nil {
			return err
		}
		r.reportGap(p, a)
	} else {
		back := record.Rewind{Topic: p.Topic, TopicID: m.id, Partition: p.Partition, Base: m.From, Next: m.To}
		if err := r.epochLog.Rewind(ctx, back); err != nil {
			return err
		}
	}
	r.mu.Lock()
	delete(r.blocked, p)
	delete(r.diverged, p)
	r.mu.Unlock()
	r.logger.Warn("offset set by an operator", "topic", p.Topic, "partition", p.Partition, "from", m.From, "to", m.To)
	return nil
}

// setBackKey names the list of marks for the rewinds which an operator asked for. It distinguishes
// them from rewinds after a loss in Kafka.
const setBackKey = "receiver.setBack"

const maxMarks = 4096

// markOf returns a space and a hash of its arguments.
func markOf(topic string, partition int32, a, b int64) string {
	h := fnv.New32a()
	_, _ = fmt.Fprintf(h, "%s %d %d %d", topic, partition, a, b)
	return fmt.Sprintf(" %08x", h.Sum32())
}

// markSetBack records an operator's rewinds before they happen. If a rewind then fails, its mark
// matches nothing.
func (r *Receiver) markSetBack(ctx context.Context, topic string, moves []Move) error {
	var marks []string
	for _, m := range moves {
		if m.To < m.From {
			marks = append(marks, markOf(topic, m.Partition, m.To, m.From-1))
		}
	}
	return r.addMarks(ctx, setBackKey, marks)
}

// addMarks adds to a list of marks. That is a value with the version "1", and then the newest
// maxMarks results of markOf.
func (r *Receiver) addMarks(ctx context.Context, key string, marks []string) error {
	if len(marks) == 0 {
		return nil
	}
	before, _ := r.valueLog.Value(key)
	all := strings.TrimPrefix(before, "1") + strings.Join(marks, "")
	return r.valueLog.Set(ctx, key, "1"+all[max(0, len(all)-maxMarks*len(" 01234567")):])
}

// WasSetBack reports whether an operator asked for a rewind. value reads the values of its log.
func WasSetBack(value func(key string) (string, bool), r record.Rewound) bool {
	prefix, topic := record.SplitTopic(r.Topic)
	marks, _ := value(ValueKey(prefix, setBackKey))
	return strings.Contains(marks, markOf(topic, r.Partition, r.First, r.Last))
}

package receiver

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"forebay/internal/record"
	"forebay/receiver/internal/kafkaconn"
)

// plan is the checked input of a session. It is made before the join, because a session starts
// every claim that it is assigned.
type plan struct {
	topo   topology
	topics []string // to subscribe to
	ranges kafkaconn.Ranges
	// want holds the partitions that the lane should be assigned.
	want map[key]bool
	// unchecked holds the partitions whose leader has not confirmed that it still has the records
	// that were read.
	unchecked map[key]bool
}

// prepare reconciles the log with Kafka before a join. It handles recreated topics, first offsets,
// diverged logs and offsets out of range. Each entry that it appends names the state that it
// expects.
func (r *Receiver) prepare(ctx context.Context, k *kafkaconn.Client) (*plan, error) {
	// Position is stale while blocks of an earlier session are in flight.
	if err := r.inFlight.wait(ctx); err != nil {
		return nil, err
	}
	if err := r.checkName(); err != nil {
		return nil, err
	}
	var looking sync.WaitGroup
	var view groupView
	var unseen error
	if r.cfg.LogID != "" {
		looking.Go(func() { view, unseen = describe(ctx, k) })
	}
	topo, err := r.queryTopics(ctx, k)
	looking.Wait()
	if err != nil {
		return nil, fmt.Errorf("fetching topic metadata: %w", err)
	}
	if err := r.checkCluster(ctx, k, &topo); err != nil {
		return nil, err
	}
	if err := r.replaceTopics(ctx, k, &topo); err != nil {
		return nil, err
	}
	r.reportMissing(topo)
	r.reportGone(topo)
	k.ForgetOthers(topo.Metadata)
	lane := topo.lane(r.cfg.Lane, r.cfg.Lanes)
	r.setPartitions(lane, topo)
	// Check the owner before recording first offsets. Another gateway's offsets must not be used.
	if len(topo.Topics) > 0 {
		if err := r.checkOwner(ctx, k, view, unseen, sortedKeys(topo.Topics)); err != nil {
			return nil, err
		}
	}
	ask := r.ranges
	if r.unformed() {
		ask = r.firstRanges
	}
	ranges, err := ask(ctx, k, lane)
	if err != nil {
		return nil, err
	}
	leaderless := make(map[key]bool)
	present := slices.DeleteFunc(slices.Clone(lane), func(p key) bool {
		_, answered := ranges[p]
		_, led := topo.Leaders[p]
		leaderless[p] = !answered || !led
		return leaderless[p]
	})
	if err := r.recordBases(ctx, k, topo, lane, leaderless, ranges); err != nil {
		return nil, err
	}
	if len(lane) > 0 {
		if err := r.markFinished(ctx); err != nil {
			return nil, err
		}
	}
	diverged, unchecked, err := r.compareHistories(ctx, k, topo, present, ranges)
	if err != nil {
		return nil, err
	}
	if err := r.rewind(ctx, present, diverged); err != nil {
		return nil, err
	}
	if r.applyMove(ctx, k) {
		return r.prepare(ctx, k) // a new offset may be beyond the end, and would look out of range
	}
	// An unchecked partition that is out of range may need a rewind instead of a gap. It waits for
	// the next prepare.
	present = slices.DeleteFunc(present, func(p key) bool {
		pos, _ := r.offsetLog.Position(p.Topic, p.Partition)
		leaderless[p] = unchecked[p] && (pos.Next < ranges[p].Oldest || pos.Next > ranges[p].End)
		return leaderless[p]
	})
	excluded, err := r.applyPolicy(ctx, k, present, ranges)
	if err != nil {
		return nil, err
	}
	p := &plan{topo: topo, topics: sortedKeys(topo.Topics), ranges: ranges, want: make(map[key]bool), unchecked: unchecked}
	for _, part := range present {
		if excluded[part] == nil {
			p.want[part] = true
		}
	}
	r.setPlan(p, lane, excluded, leaderless)
	r.updateEnds(k, lane, ranges.Ends(), nil)
	r.countBlocked()
	r.noteSeen(topo)
	return p, nil
}

// setPlan makes a plan the current one.
func (r *Receiver) setPlan(p *plan, lane []key, excluded map[key]*outOfRange, leaderless map[key]bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.plan, r.lane, r.excluded, r.leaderless = p, lane, excluded, leaderless
	maps.DeleteFunc(r.blocked, func(k key, _ *blockage) bool { return !slices.Contains(lane, k) })
	maps.DeleteFunc(r.diverged, func(k key, d *divergence) bool {
		pos, _ := r.offsetLog.Position(k.Topic, k.Partition)
		return pos != d.at
	})
	for k := range r.lastErrors {
		if excluded[k] != nil || !slices.Contains(lane, k) {
			delete(r.lastErrors, k)
		}
	}
}

// prepareWithRetry repeats prepare until it succeeds and at least one topic exists.
func (r *Receiver) prepareWithRetry(ctx context.Context, k *kafkaconn.Client) (*plan, error) {
	for attempt := 0; ; attempt++ {
		p, err := r.prepare(ctx, k)
		var taken *groupTakenError
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case errors.As(err, &taken):
			r.problem(problemKafka, "")
			r.problem(problemPrepare, "")
			wait := ownerPause
			if taken.text != "" {
				wait = min(r.cfg.MetadataRefresh, time.Second)
			}
			err = r.sleepOrWake(ctx, wait)
		case errors.Is(err, record.ErrLeadLost):
			return nil, err
		case err != nil:
			var nobody *kafkaconn.UnreachableError
			var other *clusterError
			switch {
			case errors.As(err, &nobody):
				r.unreachable(nobody)
			case !errors.As(err, &other): // checkCluster has reported that one
				r.problem(problemPrepare, "cannot start consuming, and will keep retrying: "+err.Error())
			}
			err = r.sleepOrWake(ctx, backoff(attempt))
		case len(p.topics) == 0:
			r.problem(problemKafka, "")
			r.problem(problemPrepare, "")
			r.problem(problemGroup, "") // there is nothing to join for
			attempt = 0
			err = r.sleepOrWake(ctx, r.cfg.MetadataRefresh)
		default:
			r.problem(problemKafka, "")
			r.problem(problemPrepare, "")
			return p, nil
		}
		if err != nil {
			return nil, err
		}
	}
}

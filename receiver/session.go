package receiver

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"forebay/internal/record"
	"forebay/receiver/internal/kafkaconn"
	"forebay/receiver/recordset"
)

var (
	// errRejoin ends a session on purpose, as when topics change or an operator skips offsets.
	errRejoin = errors.New("rejoining the consumer group")
	// errClaimEnded ends a session because one of its partitions is out of range.
	errClaimEnded = errors.New("stopped consuming a partition")
	// errUnprepared ends a session that was assigned a partition outside its plan.
	errUnprepared = errors.New("the consumer group assigned an unexpected partition")
)

// session is one membership in the group, from an assignment to the next rebalance.
type session struct {
	r     *Receiver
	group *group
	kafka *kafkaconn.Client
	plan  *plan
	ctx   context.Context //nolint:containedctx // it is the session's lifetime
	// cancel ends the session with a reason. The first reason counts.
	cancel context.CancelCauseFunc

	stopping func() bool // reports whether the receiver was told to stop

	start     map[key]record.Position // where each claim starts; fixed after setup
	committed bool                    // records of aborted transactions are left out
	intake    *intake
	runs      *accumulator
	spares    spareRuns
	commits   *committer
	began     time.Time
	unread    []string // some topics that only other lanes read; fixed after setup

	progressed atomic.Bool               // the log accepted a block of this session
	appending  atomic.Pointer[time.Time] // the start of the running Append, or nil

	mu     sync.Mutex
	held   string
	rejoin *time.Timer // set if the assignment is incomplete
}

func newSession(ctx context.Context, r *Receiver, g *group, k *kafkaconn.Client, p *plan) *session {
	s := &session{
		r: r, group: g, kafka: k, plan: p, runs: newAccumulator(), began: time.Now(),
		start:     make(map[key]record.Position),
		committed: r.cfg.IsolationLevel == ReadCommitted,
	}
	s.spares.limit = spareBlocks * r.cfg.BlockBytes
	s.stopping = func() bool { return ctx.Err() != nil }
	s.ctx, s.cancel = context.WithCancelCause(ctx)
	s.commits = newCommitter(s)
	s.intake = newIntake(s, r.cfg.MemoryBytes/2)
	return s
}

// run reads the assigned partitions until the session ends, and returns the reason. Before it
// returns, it waits up to StopGrace for the blocks in flight and commits the offsets. After that
// the partitions may belong to another member.
func (s *session) run(assigned map[string][]int32) error {
	if err := s.setup(assigned); err != nil {
		return err
	}
	s.r.setShare(s.group.balance.share(len(s.start), s.plan.topo.count()))
	s.unread = s.group.balance.assigned.Unread
	s.rejoinIfIncomplete()
	s.r.joined(s)
	defer s.r.left(s)
	var working sync.WaitGroup
	var claims []*claim
	// Create the sealer first, because it reads the epochs and the claims change them.
	sealer := newSealer(s)
	for _, f := range s.intake.feeds {
		c := newClaim(s, f.key, s.start[f.key], f)
		f.askFor(c.last)
		claims = append(claims, c)
		working.Go(func() {
			if err := c.loop(s.ctx); err != nil {
				s.cancel(fmt.Errorf("%s: %w", c.key, err))
			}
		})
	}
	working.Go(func() { s.intake.run(s.ctx) })
	working.Go(func() { sealer.run(s.ctx) })
	working.Go(func() { s.watchHold(s.ctx) })
	owned := make(chan struct{})
	working.Go(func() {
		s.verifyOwner(s.ctx)
		close(owned)
	})
	working.Go(func() { s.commits.findSafe(s.ctx) })
	s.heartbeatLoop(s.ctx, owned)
	working.Wait()
	s.leave(claims)
	return context.Cause(s.ctx)
}

// setup checks the assignment and sets where each claim starts. That is always the log's offset,
// never the group's.
func (s *session) setup(assigned map[string][]int32) error {
	topo, err := s.r.checkedTopics(s.ctx, s.kafka)
	if err != nil {
		return fmt.Errorf("fetching topic metadata: %w", err)
	}
	if why, _ := difference(s.plan.topo, topo); why != "" {
		return fmt.Errorf("%w: %s while the receiver was joining", errRejoin, why)
	}
	for _, topic := range sortedKeys(assigned) {
		for _, p := range assigned[topic] {
			k := key{Topic: topic, Partition: p}
			pos, ok := s.r.offsetLog.Position(topic, p)
			if !ok || !s.plan.want[k] {
				s.r.rejectAssignment()
				return fmt.Errorf("%w: %s", errUnprepared, k)
			}
			s.start[k] = pos
			s.commits.mark(k, pos.Next)
			s.commits.pulsePartition = k
			epoch, _ := s.r.newestEpoch(k, pos.Next)
			f := newFeed(k, pos, epoch)
			f.oldest = s.plan.ranges[k].Oldest
			if s.plan.unchecked[k] {
				// The intake checks the leader's log for divergence before it fetches.
				f.leader = kafkaconn.Leader{Broker: -1, Epoch: recordset.NoEpoch}
				notify(s.intake.leaderLost)
			} else {
				// prepare has compared this leader's log with the records that were read.
				f.leader, f.hasLeader = s.plan.topo.Leaders[k], true
			}
			s.intake.feeds = append(s.intake.feeds, f)
		}
	}
	if len(s.start) == len(s.plan.want) { // otherwise the group may be another gateway's
		s.markUnread()
	}
	return nil
}

// markUnread has the partitions committed that are out of range or have no leader. Their safe
// offsets still move. A position of 0 may only wait to be placed.
func (s *session) markUnread() {
	for _, k := range s.plan.topo.lane(s.r.cfg.Lane, s.r.cfg.Lanes) {
		if pos, _ := s.r.offsetLog.Position(k.Topic, k.Partition); !s.claims(k) && pos.Next > 0 {
			s.commits.mark(k, pos.Next)
			if len(s.start) == 0 {
				s.commits.pulsePartition = k
			}
		}
	}
}

// epochs returns the newest epoch of the records that were read, by partition. unused holds the
// partitions for which the log also has an epoch without records.
func (s *session) epochs() (newest map[key]int32, unused map[key]bool) {
	newest, unused = make(map[key]int32, len(s.start)), make(map[key]bool)
	for k, pos := range s.start {
		newest[k], unused[k] = s.r.newestEpoch(k, pos.Next)
	}
	return newest, unused
}

// rejoinIfIncomplete schedules a rejoin if the lane got fewer partitions than planned. The
// assigning member may have older metadata, or a takeover may have left the group without a
// leader. The delay grows with each incomplete assignment.
func (s *session) rejoinIfIncomplete() {
	wait, complete := s.r.rejoinDelay(len(s.start) == len(s.plan.want))
	if complete {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rejoin = time.AfterFunc(wait, func() {
		s.cancel(fmt.Errorf("%w: only %d of %d partitions were assigned", errRejoin, len(s.start), len(s.plan.want)))
	})
}

// leave waits for the blocks in flight, passes the holes after them, and commits. Unsealed records
// are dropped, and the next session fetches them again.
func (s *session) leave(claims []*claim) {
	s.mu.Lock()
	if s.rejoin != nil {
		s.rejoin.Stop()
	}
	s.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(s.ctx), s.r.cfg.StopGrace)
	defer cancel()
	_ = s.r.inFlight.wait(ctx) // the next prepare waits for the rest
	var taken *groupTakenError
	if cause := context.Cause(s.ctx); !errors.Is(cause, record.ErrLeadLost) && !errors.As(cause, &taken) {
		passLastHoles(ctx, claims, s.r.cfg.StopGrace/2) // the commit needs time too
		_ = s.commits.commit(ctx)
	}
}

// heartbeatLoop sends heartbeats and commits until the session ends. Reading goes on while the
// coordinator does not answer, because the log decides what is read, not the group.
// owned is closed when verifyOwner has returned.
func (s *session) heartbeatLoop(ctx context.Context, owned <-chan struct{}) {
	beat := time.NewTicker(s.r.cfg.Heartbeat)
	defer beat.Stop()
	var busy <-chan time.Time
	for {
		var err error
		select {
		case <-ctx.Done():
			return
		case answer := <-s.commits.asked:
			answer <- s.commits.commitFresh(ctx)
			continue
		case <-owned:
			owned = nil
			if s.r.cfg.BusyCommitInterval > 0 {
				busy = time.After(0) // the lane's former leader may have logged more than it committed
			}
			continue
		case <-busy:
			busy = time.After(s.commits.busyInterval())
			if !s.commits.worthSending() {
				continue
			}
			err = s.commits.commit(ctx)
		case <-beat.C:
			err = s.group.heartbeat(ctx)
			if err == nil && s.commits.pulseDue() {
				err = s.commits.commit(ctx)
			}
		}
		if ctx.Err() != nil {
			return
		}
		s.commits.failing = err != nil
		s.r.noteGroupResult(err)
		if needsRejoin(err) {
			s.cancel(err)
			return
		}
	}
}

// claims reports whether the session reads a partition.
func (s *session) claims(k key) bool {
	_, ok := s.start[k]
	return ok
}

// claimCount is the number of claims, but at least 1.
func (s *session) claimCount() int { return max(1, len(s.start)) }

// keptUnpacked is the size of the largest unpack buffer that a claim reuses, in bytes.
func (s *session) keptUnpacked() int {
	return max(minShare, int(s.r.cfg.MemoryBytes/4)/s.claimCount())
}

// slowAppend is the duration of an Append from which the intake counts as held by the log.
const slowAppend = time.Second

// watchHold tracks why the intake is held. It need not stop the claims. They stop by themselves,
// because the log takes no block and all buffers are bounded.
func (s *session) watchHold(ctx context.Context) {
	const look = 250 * time.Millisecond
	tick := time.NewTicker(look)
	defer tick.Stop()
	for {
		reason, changed := s.r.blockLog.Held()
		if since := s.appending.Load(); reason == "" && since != nil && time.Since(*since) > slowAppend {
			reason = heldLog
		}
		s.hold(reason)
		select {
		case <-tick.C:
			if reason != "" {
				s.r.metrics.held.Add(look.Seconds())
			}
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

func (s *session) hold(reason string) {
	s.mu.Lock()
	before := s.held
	s.held = reason
	s.mu.Unlock()
	switch reason {
	case before:
	case "":
		s.intake.wakeAll(nil)
		s.r.logger.Info("resumed consuming from Kafka", "held_by", before)
	default:
		s.r.logger.Warn("paused consuming from Kafka", "held_by", reason)
	}
}

func (s *session) heldBy() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.held
}

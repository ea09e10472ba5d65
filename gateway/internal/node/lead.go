package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"forebay/batcher"
	"forebay/gateway/internal/cluster/membership"
	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/node/inforce"
	"forebay/gateway/internal/node/lanes"
	"forebay/internal/api"
	"forebay/internal/base/retry"
	"forebay/internal/record"
	"forebay/replicate"
)

// lead is a lanes.Lead with what only the goroutines of its term need.
type lead struct {
	*lanes.Lead
	changes *leadChanges
	// before lists the sinks that the log knew when the work began.
	before []record.SinkState
}

// leadUntil runs the lane's terms until lifetime ends. When stop ends, it returns after the
// present term has ended gracefully.
func (local *localLane) leadUntil(stop, lifetime context.Context, l *replicate.Lane) error {
	terms, end := context.WithCancel(lifetime)
	defer end()
	// A stop ends a term at once if its work has not begun. runTerm does the same for a later
	// term.
	defer context.AfterFunc(stop, func() {
		if _, lead := local.View(); lead == nil {
			local.node.members.StayForLeader(terms, local.Number, l)
			end()
		}
	})()
	led := make(chan error, 1)
	go func() {
		led <- l.Lead(terms, func(term context.Context, t *replicate.Term) {
			if err := local.runTerm(stop, term, l, t); err != nil && term.Err() == nil {
				local.fail(err)
			}
			if stop.Err() != nil {
				end()
			}
		})
	}()
	select {
	case err := <-led:
		if terms.Err() != nil {
			return nil
		}
		return err
	case err := <-local.damaged:
		end()
		_ = <-led
		return err
	}
}

// waitForStop waits until the node fails or is told to stop. It returns the failure, if any.
func (n *Node) waitForStop(ctx context.Context, ended <-chan struct{}) error {
	select {
	case err := <-n.fatal:
		return err
	case <-ctx.Done():
		return n.stopLeading(ended)
	}
}

// stopLeading waits up to node.stopTimeout for the terms to end. It returns early if the node
// fails.
func (n *Node) stopLeading(ended <-chan struct{}) error {
	limit := time.Duration(n.config.Node.StopTimeout)
	n.logger.Info("stopping", "within", limit)
	n.lanes.SetStopping()
	patience := time.NewTimer(limit)
	defer patience.Stop()
	select {
	case <-ended:
		select { // a failure may have ended them
		case err := <-n.fatal:
			return err
		default:
		}
	case err := <-n.fatal:
		return err
	case <-patience.C:
	}
	return nil
}

// whatHangs names the parts that have not ended.
func (n *Node) whatHangs() string {
	var busy []string
	for _, local := range n.localLanes() {
		if _, lead := local.View(); lead != nil {
			busy = append(busy, lead.Batcher.Busy()...)
		}
	}
	if len(busy) == 0 {
		return "the log or the receiver is not responding"
	}
	slices.Sort(busy)
	return "no response from sink " + strings.Join(slices.Compact(busy), ", ")
}

// runTerm receives, cuts and delivers until the term or stop ends. After a failed hand-over it
// starts the work again. If the work cannot start, a single node returns the reason, and a node of
// a cluster declines the lane.
func (local *localLane) runTerm(stop, term context.Context, l *replicate.Lane, t *replicate.Term) error {
	if local.node.hub() != nil {
		reconciling, endReconciling := context.WithCancel(term)
		var reconciler sync.WaitGroup
		reconciler.Go(func() { local.node.members.Reconcile(reconciling, local.Number, lanePorts{local}, l) })
		defer reconciler.Wait()
		defer endReconciling()
		defer context.AfterFunc(stop, endReconciling)()
	}
	defer local.followSinks(term)()
	lastResort := false
	for stop.Err() == nil && term.Err() == nil {
		current, err := local.newLead(term, l, t, lastResort)
		var asked *membership.HandOver
		switch {
		case err == nil:
			if asked, err = local.work(stop, term, current); err != nil {
				return err
			}
		case local.node.termEnded(term, err):
			return nil
		case local.node.hub() == nil:
			return err
		default:
			asked = local.decline(stop, term, l, err)
			lastResort = true
		}
		if local.node.hub() != nil && asked != nil {
			lastResort = local.node.members.Transfer(term, local.Number, l, asked) != nil
		}
	}
	return nil
}

// handOverDrain bounds a hand-over's wait for deliveries. The next leader finishes the rest.
const handOverDrain = 5 * time.Second

// work runs a term's receiver and batcher, and ends both. By then appended blocks are
// acknowledged, and their offsets are committed. Deliveries are finished or stay in the log. It
// returns the hand-over to make next, or nil.
func (local *localLane) work(stop, term context.Context, current *lead) (*membership.HandOver, error) {
	local.setLead(current.Lead)
	defer local.setLead(nil)
	if local.node.hub() != nil {
		// The node may be stopped before the reconciler's first check.
		_ = local.node.members.MarkIfAlone() // the reconciler tries again, and logs a failure
	}
	receiving, endIntake := context.WithCancel(term)
	defer local.node.posts.Take(receiving, current.Term, local.admitPost)()
	defer endIntake()
	work, endWork := context.WithCancel(term)
	defer endWork()
	received, delivered := make(chan error, 1), make(chan error, 1)
	go func() { received <- local.receive(receiving, current) }()
	go func() {
		budgets := local.node.encoding.Attach(local.node.caches.AttachAsCache(work))
		delivered <- current.Batcher.Run(local.node.reservations.Attach(current.Tables.Attach(budgets)))
	}()
	defer local.followReloads(work, current)()
	defer local.watchHistory(work, current)()

	asked := &membership.HandOver{} // to any node
	var failure error
	select {
	case <-stop.Done():
		if local.node.hub() == nil {
			// Intake and deliveries end together, because neither needs the other.
			endIntake()
		}
		// In a cluster the intake goes on until the lead can be handed over.
		local.drain(term, current.Batcher, time.Duration(local.node.config.Node.StopTimeout)*2/3)
	case asked = <-local.handOvers:
		local.drain(term, current.Batcher, handOverDrain)
	case <-current.changes.leave:
		local.drain(term, current.Batcher, handOverDrain)
		asked = nil // the next attempt to work declines the lane
	case <-term.Done():
	case err := <-received:
		failure = local.node.unexpectedEnd(term, "receiving", err)
		received <- err
	case err := <-delivered:
		failure = local.node.unexpectedEnd(term, "delivering", err)
		delivered <- err
	}
	endIntake()
	endWork()
	_ = <-received
	_ = <-delivered
	return asked, failure
}

// drain waits for the running deliveries. A stop gives it two thirds of its time, and keeps the
// rest for breaking deliveries off.
func (local *localLane) drain(term context.Context, b *batcher.Batcher, most time.Duration) {
	ctx, cancel := context.WithTimeout(term, most)
	defer cancel()
	if err := b.Drain(ctx); errors.Is(err, context.DeadlineExceeded) {
		local.node.logger.Warn("stopped before all in-flight deliveries finished; undelivered records remain in the log", "error", err)
	}
}

// leadLostGrace bounds the wait for a term's end after one of its parts has lost the lead.
const leadLostGrace = 5 * time.Second

// unexpectedEnd returns the failure of a part that ended by itself, or nil if the term is over. A
// term must not go on without the part.
func (n *Node) unexpectedEnd(term context.Context, doing string, err error) error {
	switch {
	case n.termEnded(term, err):
		return nil
	case err == nil:
		return fmt.Errorf("%s stopped unexpectedly; please report this as a bug", doing)
	}
	return fmt.Errorf("%s: %w", doing, err)
}

// termEnded tells whether the term is over. If err says that the lead is lost, it first waits for
// the term, which may hear of that a moment later.
func (n *Node) termEnded(term context.Context, err error) bool {
	if errors.Is(err, record.ErrLeadLost) {
		_ = retry.Sleep(term, leadLostGrace+n.config.ExtraElectionTime())
	}
	return term.Err() != nil
}

// newLead builds a term's receiver and batcher, and gives new sinks their cursors.
func (local *localLane) newLead(ctx context.Context, l *replicate.Lane, t *replicate.Term, lastResort bool) (*lead, error) {
	for {
		if why := local.node.reloads.Declines(); why != "" {
			return nil, errors.New(why)
		}
		s := local.node.currentSetup()
		built, err := local.buildLead(ctx, s, destinations.Lead{Lane: l, Term: t, State: &local.Destinations, LastResort: lastResort})
		// Build again if a reload came meanwhile. Otherwise the receivers could read topics that
		// are not yet routed to any sink.
		if local.node.currentSetup() == s || ctx.Err() != nil {
			return built, err
		}
	}
}

func (local *localLane) buildLead(ctx context.Context, s *inforce.Setup, claim destinations.Lead) (*lead, error) {
	identity, _ := claim.Lane.Identity()
	t, changes := claim.Term, newLeadChanges(claim, s)
	claim.Consuming = func() func(string) bool { return changes.intake.Load().Consuming() }
	claim.IsDeleted = func(topic string) bool { return changes.intake.Load().IsDeleted(topic) }
	changes.claim = claim
	local.setStage(api.ReasonOpeningSinks)
	defer local.setStage("")
	before := claim.Lane.Sinks()
	configured, err := s.Destinations.Claim(ctx, claim)
	if err != nil {
		return nil, err
	}
	c := local.node.current()
	b, err := batcher.New(batcher.Config{
		Lane: identity.Lane, Gateway: identity.Gateway, LogID: identity.LogID.String(), Term: t.Number(),
		Interval: time.Duration(c.Batch.Interval), MaxBytes: int64(c.Batch.MaxBytes), MaxRecords: c.Batch.MaxRecords,
		Share: func(topics []string) float64 { return changes.intake.Load().ShareOf(topics) },
		Sinks: configured, Logger: local.node.partLogger, Registerer: local.node.metrics,
	}, t)
	if err != nil {
		return nil, fmt.Errorf("building the batcher: %w", err)
	}
	r, err := local.newIntake(identity, t)
	if err != nil {
		return nil, err
	}
	changes.intake.Store(r)
	changes.batcher = b
	shared := &lanes.Lead{Term: t, Intake: r, Batcher: b, Claim: claim, Changes: changes}
	return &lead{Lead: shared, changes: changes, before: before}, nil
}

// watchHistory compares the lane's sinks with Kafka in the background, until stop is called. In lane 0,
// it also runs the continuous audit.
func (local *localLane) watchHistory(work context.Context, current *lead) (stop func()) {
	ctx, cancel := context.WithCancel(work)
	lane := current.Claim.Lane
	var watching sync.WaitGroup
	watching.Go(func() { local.warnOfNewSinks(ctx, lane, current.before) })
	if local.Number == 0 {
		watching.Go(func() { local.node.auditor.Run(ctx, current.Term) })
	}
	watching.Go(func() {
		local.BackfillMeter.Run(ctx, backfill.Watched{Log: lane, Activity: current.activityOf, History: ports{local.node}.History})
	})
	return func() {
		cancel()
		watching.Wait()
	}
}

func (l *lead) activityOf(sink string) backfill.Activity {
	stopped := []batcher.State{batcher.StatePaused, batcher.StateBlocked, batcher.StateFailed}
	for _, s := range l.Batcher.Status() {
		if s.Name == sink {
			return backfill.Activity{Stands: slices.Contains(stopped, s.State), Held: s.HeldBy != ""}
		}
	}
	return backfill.Activity{Stands: true}
}

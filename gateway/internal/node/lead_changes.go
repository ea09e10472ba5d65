package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"forebay/batcher"
	"forebay/gateway/internal/cluster/reload"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/node/inforce"
	"forebay/gateway/internal/node/intake"
	"forebay/internal/base/retry"
	"forebay/internal/record"
	"forebay/replicate"
)

// leadChanges applies reloads to the sinks and the receivers of a running term. New limits take
// effect separately: see publish. It implements lanes.Changes, which documents the exported methods.
type leadChanges struct {
	claim destinations.Lead
	// batcher is set before the term begins its work.
	batcher *batcher.Batcher
	// wake says that the setup may have changed. leave says that this node must stop leading.
	wake, leave chan struct{}
	// errands run between two reloads. ended is closed when none will run any more.
	errands chan func(term context.Context)
	ended   chan struct{}
	// swap carries the next intake to receive. intake is the one that runs.
	swap   chan *intake.Intake
	intake atomic.Pointer[intake.Intake]
	// receiving is what the intake was built from. Only the goroutine of followReloads uses it.
	receiving *reload.Snapshot

	mu       sync.Mutex
	running  map[string]*inforce.SinkVersion // nil for a sink that is stopped, or could not be claimed
	followed *inforce.Setup                  // the last one that was worked through
	failures []error                         // of that round
}

func newLeadChanges(claim destinations.Lead, s *inforce.Setup) *leadChanges {
	c := &leadChanges{
		claim: claim, wake: make(chan struct{}, 1), leave: make(chan struct{}, 1), swap: make(chan *intake.Intake),
		receiving: s.Snapshot, running: maps.Clone(s.Versions), followed: s,
		errands: make(chan func(context.Context)), ended: make(chan struct{}),
	}
	if len(s.Destinations.Unclaimed(claim.Lane)) > 0 {
		c.followed = nil // the term may begin without the unclaimed sinks
	}
	return c
}

// forgetUnclaimed drops the sinks that the term has begun without, so that they count as added.
func (c *leadChanges) forgetUnclaimed() {
	begun := c.batcher.Status()
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.running, func(name string, _ *inforce.SinkVersion) bool {
		return !slices.ContainsFunc(begun, func(s batcher.SinkStatus) bool { return s.Name == name })
	})
}

func (c *leadChanges) Wake()  { signal(c.wake) }
func (c *leadChanges) Leave() { signal(c.leave) }

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// receive runs the term's intake, and then each replacement. It returns when ctx ends or an intake
// ends by itself.
func (local *localLane) receive(ctx context.Context, current *lead) error {
	for {
		running, end := context.WithCancel(ctx)
		ended := make(chan error, 1)
		go func() { ended <- current.Intake.Run(running) }()
		select {
		case err := <-ended:
			end()
			return err
		case next := <-current.changes.swap:
			end()
			if err := <-ended; err != nil || ctx.Err() != nil {
				return err
			}
			current = current.with(next)
			local.setLead(current.Lead)
			local.catchUp()
			local.node.logger.Info("reconnecting the receivers with their new settings", "lane", local.Number)
		}
	}
}

// with returns a copy of the lead that has another intake.
func (l *lead) with(in *intake.Intake) *lead {
	l.changes.intake.Store(in)
	return &lead{Lead: l.WithIntake(in), changes: l.changes}
}

// followReloads applies each new setup to the term, until stop is called or ctx ends. What fails
// is tried again, and never ends the term.
func (local *localLane) followReloads(ctx context.Context, current *lead) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	c := current.changes
	c.forgetUnclaimed()
	var following sync.WaitGroup
	following.Go(func() {
		defer close(c.ended)
		var again <-chan time.Time
		for {
			select {
			case <-ctx.Done():
				return
			case errand := <-c.errands:
				errand(ctx)
				continue
			case <-c.wake:
			case <-again:
			}
			s := local.node.currentSetup()
			var errs []error
			if err := local.narrowIntake(ctx, current, s); err != nil {
				errs = append(errs, err)
			}
			c.showWait(s)
			errs = append(errs, local.changeSinks(ctx, current, s)...)
			errs = append(errs, local.changeIntake(ctx, current, s, len(errs) == 0))
			err := errors.Join(errs...)
			if ctx.Err() != nil || errors.Is(err, batcher.ErrStopped) {
				return // the next term begins with the new setup
			}
			if c.noteRound(s, errs) {
				local.node.logger.Error("failed to apply part of the configuration reload; retrying", "lane", local.Number, "error", err)
			}
			c.showWait(s)
			again = nil
			if err != nil {
				again = time.After(local.node.machine.retryLead)
			}
		}
	})
	local.catchUp()
	return func() {
		cancel()
		following.Wait()
	}
}

// changeSinks stops the sinks that are taken out, starts the added ones, and replaces the changed
// ones. An added sink may be a renamed one, so it waits for the first step. A changed sink may
// send dead letters to an added one, so it waits for the second.
func (local *localLane) changeSinks(ctx context.Context, current *lead, s *inforce.Setup) (errs []error) {
	c := current.changes
	gone, added, changed := c.behind(s)
	atOnce := func(names []string, change func(name string) error) {
		var changing sync.WaitGroup
		for _, name := range names {
			changing.Go(func() {
				err := change(name)
				c.mu.Lock()
				defer c.mu.Unlock()
				switch version, configured := s.Versions[name]; {
				case err != nil:
					errs, c.running[name] = append(errs, err), nil
				case configured:
					c.running[name] = version
				default:
					delete(c.running, name)
				}
			})
		}
		changing.Wait()
	}
	replace := func(name string) error {
		return current.Batcher.Replace(ctx, name, func() (batcher.SinkConfig, error) { return s.Destinations.ClaimSink(ctx, c.claim, name) })
	}
	atOnce(gone, func(name string) error { return current.Batcher.Remove(ctx, name) })
	atOnce(added, replace)
	atOnce(changed, replace)
	return errs
}

// behind lists the sinks in which the term differs from a setup.
func (c *leadChanges) behind(s *inforce.Setup) (gone, added, changed []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name := range c.running {
		if s.Versions[name] == nil {
			gone = append(gone, name)
		}
	}
	for name, version := range s.Versions {
		if running, known := c.running[name]; !known {
			added = append(added, name)
		} else if running != version {
			changed = append(changed, name)
		}
	}
	return gone, added, changed
}

// narrowIntake stops reading the topics that a reload drops, before a sink changes. A sink that
// drops them too would pass over what is read meanwhile, and lack it if the topic comes back.
func (local *localLane) narrowIntake(ctx context.Context, current *lead, s *inforce.Setup) error {
	c := current.changes
	if _, added, changed := c.behind(s); len(added)+len(changed) == 0 {
		// Added sinks count too, because an added sink may be a renamed one.
		return nil
	}
	var running []intake.Selection
	for _, source := range c.intake.Load().Sources {
		running = append(running, source.Selection)
	}
	kept, drops := intake.CommonTopics(running, intake.SelectionsOf(s.File), c.claim.Lane)
	if !drops {
		return nil
	}
	identity, _ := c.claim.Lane.Identity()
	next, err := local.newIntakeOf(kept, identity, current.Term)
	if err != nil {
		return err
	}
	next.Narrowed = true
	return c.swapIn(ctx, next)
}

// swapIn replaces the intake, and waits until the old one has ended. It fails only if ctx ends.
func (c *leadChanges) swapIn(ctx context.Context, next *intake.Intake) error {
	select {
	case c.swap <- next:
	case <-ctx.Done():
	}
	for c.intake.Load() != next {
		if err := retry.Sleep(ctx, 5*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// topicsWait tells whether the intake reads other topics than those of a setup.
func (c *leadChanges) topicsWait(s *inforce.Setup) bool {
	return c.intake.Load().Narrowed || reload.Compare(c.receiving, s.Snapshot).Topics
}

// showWait keeps the intake's problem up to date. It names the failures of the last round, or
// else the sinks that have yet to change.
func (c *leadChanges) showWait(s *inforce.Setup) {
	reasons := c.waiting(s)
	c.mu.Lock()
	if c.followed == s && len(c.failures) > 0 {
		reasons = sortedTexts(slices.DeleteFunc(slices.Clone(c.failures), func(err error) bool { return errors.Is(err, errTopicsWait) }))
	}
	c.mu.Unlock()
	in := c.intake.Load()
	if len(reasons) > 0 && c.topicsWait(s) {
		in.ShowWait(reasons)
	} else {
		in.EndWait()
	}
}

var errTopicsWait = errors.New("the receivers will switch to their new topics once all sinks have applied the new configuration")

// changeIntake replaces the receivers if their keys have changed. Other topics wait until all
// sinks have their new routes. Otherwise a sink could pass over a batch with records that it is to
// get.
func (local *localLane) changeIntake(ctx context.Context, current *lead, s *inforce.Setup, sinksFollow bool) error {
	c := current.changes
	plan := reload.Compare(c.receiving, s.Snapshot)
	switch {
	case !plan.Reconnects && !c.topicsWait(s):
		return nil
	case c.topicsWait(s) && !sinksFollow:
		return errTopicsWait
	}
	identity, _ := c.claim.Lane.Identity()
	next, err := local.newIntakeOf(intake.SelectionsOf(local.node.current()), identity, current.Term)
	if err != nil || local.node.currentSetup() != s { // a later reload wakes the loop again
		return err
	}
	c.receiving = s.Snapshot
	return c.swapIn(ctx, next)
}

// noteRound records the outcome of applying a setup. It reports whether there are new failures.
func (c *leadChanges) noteRound(s *inforce.Setup, errs []error) (news bool) {
	failures := slices.DeleteFunc(slices.Clone(errs), func(err error) bool { return err == nil })
	c.mu.Lock()
	defer c.mu.Unlock()
	news = len(failures) > 0 && !slices.Equal(sortedTexts(failures), sortedTexts(c.failures))
	c.followed, c.failures = s, failures
	return news
}

func sortedTexts(errs []error) (texts []string) {
	for _, err := range errs {
		texts = append(texts, err.Error())
	}
	slices.Sort(texts)
	return texts
}

// unfollowed lists the parts of the current setup that the lane has not applied. final is false
// while the term is still applying them.
func (local *localLane) unfollowed() (open []string, final bool) {
	l, lead := local.View()
	if lead == nil {
		return local.awaitsTerm(l)
	}
	return lead.Changes.Unfollowed(local.node.currentSetup())
}

func (c *leadChanges) Unfollowed(s *inforce.Setup) (open []string, final bool) {
	open = c.waiting(s)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.followed == s {
		return sortedTexts(c.failures), true
	}
	return open, false
}

// awaitsTerm gives the result of unfollowed for a lane in which this node runs no term.
func (local *localLane) awaitsTerm(l *replicate.Lane) (open []string, final bool) {
	if l == nil || local.node.lanes.Stopping() {
		return nil, true
	}
	leader := l.Status().Leader
	if leader != "" && leader != local.node.config.Node.ID {
		return nil, true // that node answers for the lane
	}
	if why := local.Declines(); why != "" && leader != "" {
		return []string{"this node cannot lead the lane: " + why}, true
	}
	return []string{"the lane has no active leader; the next leader will start with the new configuration"}, false
}

// waiting has a sentence for each sink in which the term differs from a setup.
func (c *leadChanges) waiting(s *inforce.Setup) (open []string) {
	gone, added, changed := c.behind(s)
	for _, name := range slices.Sorted(slices.Values(slices.Concat(gone, added, changed))) {
		open = append(open, fmt.Sprintf("sink %s will apply the change once its in-flight delivery attempts have finished", name))
	}
	return open
}

// WhileClosed leaves the work to the goroutine of followReloads, because two replacements of one
// sink must not overlap.
func (c *leadChanges) WhileClosed(ctx context.Context, s *inforce.Setup, sink string, do destinations.Step) error {
	result := make(chan error, 1)
	select {
	case c.errands <- func(term context.Context) { result <- c.restartAround(term, s, sink, do) }:
	case <-c.ended:
		return record.ErrLeadLost
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (c *leadChanges) restartAround(term context.Context, s *inforce.Setup, sink string, do destinations.Step) (result error) {
	if _, added, changed := c.behind(s); slices.Contains(added, sink) || slices.Contains(changed, sink) {
		return fmt.Errorf("a configuration reload has not yet taken effect for sink %s; see `forebay status`", sink)
	}
	err := c.batcher.Replace(term, sink, func() (batcher.SinkConfig, error) {
		result = do(term)
		return s.Destinations.ClaimSink(term, c.claim, sink)
	})
	if term.Err() != nil || errors.Is(err, batcher.ErrStopped) {
		return record.ErrLeadLost
	}
	if err != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.running[sink] = nil
		signal(c.wake) // the next round claims it again
	}
	return cmp.Or(result, err)
}

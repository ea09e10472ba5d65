package node

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"forebay/batcher"
	"forebay/gateway/internal/cluster/reload"
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/api"
	"forebay/internal/base/retry"
	"forebay/replicate"
)

// setup is one configuration with what is built from it. A reload replaces it as a whole. It
// implements reload.Staged and destinations.Sinks.
type setup struct {
	*reload.Snapshot
	n            *Node
	destinations *destinations.Registry
	// versions has an entry for each sink. An unchanged sink keeps its pointer through a reload.
	versions map[string]*sinkVersion
	added    []string // the sinks that the setup before did not have
	// addedTo maps each sink that some reload has added to the configuration before that reload.
	addedTo map[string]*reload.Snapshot
}

// sinkVersion is a sink's settings from one reload that changes them to the next.
type sinkVersion struct {
	first *config.Sink
	remap atomic.Pointer[remap]
}

// setups holds the setup in force, and the limits that override it.
type setups struct {
	now atomic.Pointer[setup]
	// mu is held while either changes, and while the running parts are told.
	mu     sync.Mutex
	limits []api.RateLimit
	level  *slog.LevelVar // may be nil
}

func (n *Node) currentSetup() *setup { return n.setups.now.Load() }

// newSetup touches nothing outside the process. before is nil at a start. kept holds the sinks
// that stay as they are.
func (n *Node) newSetup(snapshot *reload.Snapshot, before *setup, kept map[string]*sinkVersion) *setup {
	s := &setup{Snapshot: snapshot, n: n, versions: map[string]*sinkVersion{}, addedTo: map[string]*reload.Snapshot{}}
	for name, c := range snapshot.File.Sinks {
		switch {
		case before == nil:
		case before.versions[name] == nil:
			s.addedTo[name] = before.Snapshot
		case before.addedTo[name] != nil:
			s.addedTo[name] = before.addedTo[name]
		}
		s.versions[name] = kept[name]
		if kept[name] == nil {
			s.versions[name] = &sinkVersion{first: &c}
			s.versions[name].remap.Store(&remap{settings: &c})
		}
	}
	s.destinations = destinations.New(destinations.Config{
		File: &snapshot.File.Config, Node: ports{n}, Sinks: s, Logger: n.logger, QuickOpenTimeout: n.machine.quickOpen,
		Added: slices.Sorted(maps.Keys(s.addedTo)), History: ports{n}.History, FetchBudget: n.fetchBudget,
	})
	return s
}

// Settings implements destinations.Sinks.
func (s *setup) Settings(name string) (*config.Sink, error) {
	r := s.versions[name].remap.Load()
	return r.settings, r.rejected
}

// Build implements destinations.Sinks.
func (s *setup) Build(name string, settings config.Sink) (*sinkbuild.Sink, error) {
	return ports{s.n}.Build(name, settings)
}

// stageSetup builds the setup of a new configuration, and checks its destinations.
func (n *Node) stageSetup(ctx context.Context, next *reload.Snapshot) (*setup, error) {
	n.reports.rememberSecrets(next.File)
	before := n.currentSetup()
	plan := reload.Compare(before.Snapshot, next)
	kept := maps.Clone(before.versions)
	maps.DeleteFunc(kept, func(name string, v *sinkVersion) bool {
		remapped := v.remap.Load().settings != v.first // a reload overrides a resume's mapping
		return slices.Contains(plan.Sinks, name) || remapped
	})
	s := n.newSetup(next, before, kept)
	var changed []string
	for _, name := range slices.Sorted(maps.Keys(s.versions)) {
		if before.versions[name] == nil {
			s.added = append(s.added, name)
		}
		if kept[name] == nil {
			changed = append(changed, name)
		}
	}
	if err := s.destinations.Prepare(); err != nil {
		return nil, err
	}
	s.destinations.Inherit(before.destinations, changed)
	return s, s.destinations.Vet(ctx, changed)
}

// Try implements reload.Staged. A lane between two terms is not tried. If that lane later refuses
// a sink, only that sink fails.
func (s *setup) Try(ctx context.Context) error {
	lanes := s.n.localLanes()
	errs := make([]error, len(lanes))
	var trying sync.WaitGroup
	for k, local := range lanes {
		if l, lead := local.view(); lead != nil {
			trying.Go(func() {
				errs[k] = s.destinations.Try(ctx, destinations.Lead{Lane: l, Term: lead.term, State: &local.sinkState}, s.added)
			})
		}
	}
	trying.Wait()
	if at := slices.IndexFunc(errs, func(err error) bool { return err != nil }); at >= 0 {
		return errs[at] // the other lanes usually say the same
	}
	return nil
}

// Take implements reload.Staged.
func (s *setup) Take() {
	n := s.n
	n.setups.mu.Lock()
	defer n.setups.mu.Unlock()
	n.setups.now.Store(s) // first, so that whoever sees the new current also sees the new setup
	if n.setups.level != nil {
		_ = n.setups.level.UnmarshalText([]byte(s.File.Node.LogLevel)) // the file is validated
	}
	n.publish()
	for _, local := range n.localLanes() {
		local.mu.Lock()
		local.failedUntil = time.Time{} // with the new setup, this node may be able to lead
		local.mu.Unlock()
	}
}

// publish gives the setup and the limits to all that runs. The caller holds setups.mu.
func (n *Node) publish() {
	n.reloaded.Store(reload.File(n.currentSetup().File, n.setups.limits))
	for _, local := range n.localLanes() {
		local.publishLocked()
	}
}

// catchUp gives the configuration in force to parts of the lane that were built a moment ago.
func (local *localLane) catchUp() {
	local.setups.mu.Lock()
	defer local.setups.mu.Unlock()
	if local.reloaded.Load() != nil {
		local.publishLocked()
	}
}

func (local *localLane) publishLocked() {
	c := local.current()
	l, lead := local.view()
	if l != nil {
		l.SetLimits(local.laneLimits())
	}
	if lead == nil {
		return
	}
	lead.receiver.setLimits(c)
	lead.batcher.SetCuts(batcher.Cuts{Interval: time.Duration(c.Batch.Interval), MaxBytes: int64(c.Batch.MaxBytes), MaxRecords: c.Batch.MaxRecords})
	signal(lead.changes.wake)
}

func (n *Node) laneLimits() replicate.Limits {
	c := n.current()
	return replicate.Limits{
		Retention: time.Duration(c.WAL.Retention), MaxBytes: int64(c.WAL.MaxBytes), MinFree: n.disk.MinFree(), HardFree: n.disk.HardFree(),
		ParkedMaxBytes: int64(min(c.Parked.MaxBytes, c.WAL.MaxBytes/4)), SnapshotBytes: int64(c.WAL.SnapshotBytes),
	}
}

// awaitLimit bounds how long the answer to a reload waits for the sinks.
const awaitLimit = 12 * time.Second

// Await implements reload.Staged.
func (s *setup) Await(ctx context.Context) (left []string) {
	ctx, cancel := context.WithTimeout(ctx, awaitLimit)
	defer cancel()
	for _, local := range s.n.localLanes() {
		open, final := local.unfollowed()
		for !final && retry.Sleep(ctx, 5*time.Millisecond) == nil {
			open, final = local.unfollowed()
		}
		for _, text := range open {
			left = append(left, fmt.Sprintf("lane %d: %s", local.number, text))
		}
	}
	return left
}

package node

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"forebay/batcher"
	"forebay/gateway/internal/cluster/reload"
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/gateway/internal/node/inforce"
	"forebay/gateway/internal/node/status"
	"forebay/internal/api"
	"forebay/internal/base/retry"
	"forebay/replicate"
)

// setup is an [inforce.Setup] while it is built and put in force. It implements reload.Staged and
// destinations.Sinks.
type setup struct {
	*inforce.Setup
	n     *Node
	added []string // the sinks that the setup before did not have
}

// setups holds what is applied together with the setup in force.
type setups struct {
	// mu is held while the setup or the limits change, and while the running parts are told.
	mu     sync.Mutex
	limits []api.RateLimit
	level  *slog.LevelVar // may be nil
}

func (n *Node) currentSetup() *inforce.Setup { return n.inForce.Setup() }

// newSetup touches nothing outside the process. before is nil at a start. kept holds the sinks
// that stay as they are.
func (n *Node) newSetup(snapshot *reload.Snapshot, before *inforce.Setup, kept map[string]*inforce.SinkVersion) *setup {
	s := &setup{n: n, Setup: &inforce.Setup{Snapshot: snapshot, Versions: map[string]*inforce.SinkVersion{}, AddedTo: map[string]*reload.Snapshot{}}}
	for name, c := range snapshot.File.Sinks {
		if before != nil && before.Versions[name] == nil {
			s.AddedTo[name] = before.Snapshot
		} else if before != nil && before.AddedTo[name] != nil {
			s.AddedTo[name] = before.AddedTo[name]
		}
		s.Versions[name] = kept[name]
		if kept[name] == nil {
			s.Versions[name] = &inforce.SinkVersion{First: &c}
			s.Versions[name].Remap.Store(&inforce.Remap{Settings: &c})
		}
	}
	s.Destinations = destinations.New(destinations.Config{
		File: &snapshot.File.Config, Node: n.lanes, Sinks: s, Logger: n.logger, QuickOpenTimeout: n.machine.quickOpen,
		Added: slices.Sorted(maps.Keys(s.AddedTo)), History: ports{n}.History, FetchBudget: n.fetchBudget,
		CompareHashKeys: func(ctx context.Context, sink string, settings *config.Sink) error {
			return n.services.api.Mappings.CompareHashKeys(ctx, sink, settings)
		},
	})
	return s
}

// Settings implements destinations.Sinks.
func (s *setup) Settings(name string) (*config.Sink, error) {
	r := s.Versions[name].Remap.Load()
	return r.Settings, r.Rejected
}

// Build implements destinations.Sinks.
func (s *setup) Build(name string, settings config.Sink) (*sinkbuild.Sink, error) {
	return ports{s.n}.Build(name, settings)
}

// stageSetup builds the setup of a new configuration, and checks its destinations.
func (n *Node) stageSetup(ctx context.Context, next *reload.Snapshot) (*setup, error) {
	n.recentLog.RememberSecrets(next.File)
	before := n.currentSetup()
	plan := reload.Compare(before.Snapshot, next)
	kept := maps.Clone(before.Versions)
	maps.DeleteFunc(kept, func(name string, v *inforce.SinkVersion) bool {
		remapped := v.Remap.Load().Settings != v.First // a reload overrides a resume's mapping
		return slices.Contains(plan.Sinks, name) || remapped
	})
	s := n.newSetup(next, before, kept)
	var changed []string
	for _, name := range slices.Sorted(maps.Keys(s.Versions)) {
		if before.Versions[name] == nil {
			s.added = append(s.added, name)
		}
		if kept[name] == nil {
			changed = append(changed, name)
		}
	}
	if err := s.Destinations.Prepare(); err != nil {
		return nil, err
	}
	s.Destinations.Inherit(before.Destinations, changed)
	return s, s.Destinations.Vet(ctx, changed)
}

// Try implements reload.Staged. A lane between two terms is not tried. If that lane later refuses
// a sink, only that sink fails.
func (s *setup) Try(ctx context.Context) error {
	lanes := s.n.localLanes()
	errs := make([]error, len(lanes))
	var trying sync.WaitGroup
	for k, local := range lanes {
		if l, lead := local.View(); lead != nil {
			trying.Go(func() {
				errs[k] = s.Destinations.Try(ctx, destinations.Lead{Lane: l, Term: lead.Term, State: &local.Destinations}, s.added)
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
	n.pools.SetLimits(&s.File.Config)
	n.limitHeap(len(s.File.Sinks))
	n.setups.mu.Lock()
	defer n.setups.mu.Unlock()
	n.inForce.SetSetup(s.Setup)
	if n.setups.level != nil {
		_ = n.setups.level.UnmarshalText([]byte(s.File.Node.LogLevel)) // the file is validated
	}
	n.publish()
	for _, local := range n.localLanes() {
		local.ExpireFailure() // with the new setup, this node may be able to lead
	}
}

// publish gives the setup and the limits to all that runs. The caller holds setups.mu.
func (n *Node) publish() {
	n.inForce.SetFile(reload.File(n.currentSetup().File, n.setups.limits))
	for _, local := range n.localLanes() {
		local.publishLocked()
	}
}

// catchUp gives the configuration in force to parts of the lane that were built a moment ago.
func (local *localLane) catchUp() {
	local.node.setups.mu.Lock()
	defer local.node.setups.mu.Unlock()
	if local.node.inForce.Reloaded() {
		local.publishLocked()
	}
}

func (local *localLane) publishLocked() {
	c := local.node.current()
	l, lead := local.View()
	if l != nil {
		l.SetLimits(local.node.laneLimits())
	}
	if lead == nil {
		return
	}
	lead.Intake.SetLimits(c)
	lead.Batcher.SetCuts(batcher.Cuts{Interval: time.Duration(c.Batch.Interval), MaxBytes: int64(c.Batch.MaxBytes), MaxRecords: c.Batch.MaxRecords})
	lead.Changes.Wake()
}

func (n *Node) laneLimits() replicate.Limits {
	c := n.current()
	return replicate.Limits{
		Retention: time.Duration(c.WAL.Retention), MaxBytes: int64(c.WAL.MaxBytes), MinFree: n.disk.MinFree(), HardFree: n.disk.HardFree(),
		ParkedMaxBytes: status.ParkedLimit(c), SnapshotBytes: int64(c.WAL.SnapshotBytes),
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
			left = append(left, fmt.Sprintf("lane %d: %s", local.Number, text))
		}
	}
	return left
}

// Package continuous runs the audit inside a node. It decides which batches of which sink are
// verified when, and remembers the results. Package audit makes every comparison.
//
// The leader of lane 0 runs the [Auditor] for all lanes, and stores its progress in that lane's log.
// The auditor only reads the lanes and the destinations, so it cannot hold back delivery or
// retention. ../DESIGN.md explains the schedule, the stored format and the crash points.
package continuous

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/gateway/internal/recovery/audit"
	"forebay/internal/api"
	"forebay/replicate"
)

// Config connects an [Auditor] to its node. All fields are required, and no function may block.
type Config struct {
	// Setup returns the configuration in force.
	Setup func() Setup
	// Lanes returns this node's copies of all lanes, or nil while one of them is closed.
	Lanes func() []*replicate.Lane
	// Join lets a sink use the node's connection pools.
	Join   func(*sinkbuild.Sink)
	Logger *slog.Logger
}

// Setup is the configuration at one moment.
type Setup struct {
	File *config.File
	// Settings returns a sink's settings in force. The pointer changes only when they do.
	Settings func(sink string) *config.Sink
	// Fingerprint returns a digest of the settings of a sink's kind, on which all nodes agree.
	Fingerprint func(sink string) string
}

// Auditor verifies deliveries while [Auditor.Run] runs. It is safe for concurrent use.
type Auditor struct {
	config Config

	mu      sync.Mutex
	reports map[string]*api.SinkAudit
}

// New returns an idle auditor.
func New(c Config) *Auditor { return &Auditor{config: c, reports: map[string]*api.SinkAudit{}} }

// Report returns the state of a sink's audit, or nil if this node is not auditing the sink. The
// result must not be changed.
func (a *Auditor) Report(sink string) *api.SinkAudit {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.reports[sink]
}

func (a *Auditor) publish(reports map[string]*api.SinkAudit) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.reports = reports
}

const (
	// tickInterval is how often the schedule is looked at, and the reports are renewed.
	tickInterval = 250 * time.Millisecond
	// saveInterval is how often mere progress is stored. A finding is stored at once.
	saveInterval = 30 * time.Second
	// retrySaveInterval is how soon a finding is stored again after a failure.
	retrySaveInterval = 2 * time.Second
	// lastSaveTimeout bounds the time that the end of a term waits for the last save.
	lastSaveTimeout = time.Second
	// quickSlots is the number of quick checks that run at a time, beside one long one.
	quickSlots = 2
)

// Run audits until ctx ends, and returns when all checks have ended. log is a term of lane 0. Only
// one call may run at a time.
func (a *Auditor) Run(ctx context.Context, log Log) {
	r := &run{
		Config: a.config, store: newStore(log, a.config.Logger), sinks: map[string]*sink{},
		pacer: newPacer(), outcomes: make(chan *check),
	}
	r.stored = r.store.load()
	defer a.publish(nil)
	tick := time.NewTicker(tickInterval)
	defer tick.Stop()
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case c := <-r.outcomes:
			r.finish(ctx, c)
			r.startDueChecks(ctx)
		case <-tick.C:
			r.refresh()
			r.startDueChecks(ctx)
			r.save(ctx, false) // first, so that a finding that was shown survives a crash
			a.publish(r.reports())
		}
	}
	for r.running[quick]+r.running[long] > 0 {
		r.finish(ctx, <-r.outcomes)
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastSaveTimeout)
	defer cancel()
	r.save(last, true)
}

// run is the state of one call of [Auditor.Run]. Only that call's goroutine uses it.
type run struct {
	Config
	world
	store *store
	// stored has the progress from the log, until the first refresh hands it to the sinks.
	stored  map[string]*progress
	sinks   map[string]*sink
	savedAt time.Time

	pacer    *pacer
	scratch  audit.Scratch
	running  [slotKinds]int
	outcomes chan *check
}

// world is what the plans of all sinks depend on.
type world struct {
	setup Setup
	// lanes is nil while one of them is closed.
	lanes []*replicate.Lane
	// share is the number of records that each sink may have verified in one round.
	share int64
	// isCatchingUp is true while some sink is working off a backlog.
	isCatchingUp bool
}

// interval is the least time between two checks of a sink's new deliveries.
func (w *world) interval() time.Duration {
	return min(max(10*time.Duration(w.setup.File.Batch.Interval), time.Second), 10*time.Second)
}

// affordableRecords bounds the records of a long check that cannot be divided into windows.
func (w *world) affordableRecords() int64 {
	settings := w.setup.File.Audit
	return int64(min(float64(settings.MaxRate)*time.Duration(settings.Recheck).Seconds()/4, math.MaxInt32))
}

// refresh follows the configuration and the lanes.
func (r *run) refresh() {
	r.setup, r.lanes = r.Setup(), r.Lanes()
	file := r.setup.File
	for name, p := range r.stored {
		r.sinks[name] = newSink(name, p, r.Logger)
	}
	r.stored = nil
	wasEnabled := len(r.sinks) > 0
	for name, s := range r.sinks {
		if _, isConfigured := file.Sinks[name]; !isConfigured || !file.Audit.Enabled {
			s.warnOfOpenFinding()
			delete(r.sinks, name)
		}
	}
	if !file.Audit.Enabled {
		return
	}
	var demands []int64
	for name := range file.Sinks {
		if r.sinks[name] == nil {
			r.sinks[name] = newSink(name, &progress{Late: !wasEnabled || r.store.unknown[groupOf(name)]}, r.Logger)
		}
		s := r.sinks[name]
		s.follow(&r.world)
		if s.isStale && !s.Exempt && r.lanes != nil { // the report must not wait for a free slot
			s.observe(&r.world)
		}
		demands = append(demands, s.demand)
	}
	r.isCatchingUp = isCatchingUp(r.lanes, file)
	r.pacer.setRate(file.Audit.MaxRate, r.isCatchingUp)
	r.share = fairShare(demands, r.pacer.recordsIn(roundTime))
	if r.scratch.Dir == "" {
		r.scratch = scratchFor(file)
	}
}

// scratchFor gives each sorter about a hundredth of node.memory.
func scratchFor(file *config.File) audit.Scratch {
	const bytesPerItem, fewest, most = 160, 1 << 12, 1 << 18
	return audit.Scratch{Dir: audit.TempDir(file.Node.DataDir), RunItems: int(min(max(file.Node.Memory/100/bytesPerItem, fewest), most))}
}

// startDueChecks fills the free slots, with the sinks first that have waited longest.
func (r *run) startDueChecks(ctx context.Context) {
	if r.lanes == nil || ctx.Err() != nil {
		return
	}
	for kind, slots := range [slotKinds]int{quick: quickSlots, long: 1} {
		now := time.Now()
		due := slices.DeleteFunc(slices.Collect(maps.Values(r.sinks)), func(s *sink) bool { return !s.isDue(slotKind(kind), now) })
		slices.SortFunc(due, func(a, b *sink) int {
			return cmp.Or(a.slots[kind].due.Compare(b.slots[kind].due), cmp.Compare(a.name, b.name))
		})
		for _, s := range due {
			if r.running[kind] == slots {
				break
			}
			if c := s.plan(&r.world, slotKind(kind)); c != nil {
				r.start(ctx, c)
			}
		}
	}
}

func (r *run) start(ctx context.Context, c *check) {
	c.live.Scratch = r.scratch
	c.join, c.pacer = r.Join, r.pacer
	r.running[c.slot]++
	go func() {
		c.run(ctx)
		r.outcomes <- c
	}()
}

func (r *run) finish(ctx context.Context, c *check) {
	r.running[c.slot]--
	if ctx.Err() == nil {
		c.sink.finish(&r.world, c)
	}
}

func (r *run) reports() map[string]*api.SinkAudit {
	reports := make(map[string]*api.SinkAudit, len(r.sinks))
	for name, s := range r.sinks {
		if !s.Exempt {
			reports[name] = s.report(&r.world)
		}
	}
	return reports
}

// save stores the progress if that is due.
func (r *run) save(ctx context.Context, isLast bool) {
	isUrgent := false
	for _, s := range r.sinks {
		isUrgent = isUrgent || s.needsSave
	}
	hasRefreshed := r.setup.File != nil
	interval := saveInterval
	if isUrgent && r.store.isFailing {
		interval = retrySaveInterval
	} else if isUrgent || isLast {
		interval = 0
	}
	if !hasRefreshed || time.Since(r.savedAt) < interval {
		return
	}
	r.savedAt = time.Now()
	all := make(map[string]*progress, len(r.sinks))
	for name, s := range r.sinks {
		all[name] = &s.progress
	}
	r.store.save(ctx, all)
	if r.store.isFailing {
		return
	}
	for _, s := range r.sinks {
		s.needsSave = false
	}
}

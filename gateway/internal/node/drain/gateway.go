package drain

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"forebay/gateway/internal/cluster/forward"
	"forebay/internal/api"
	"forebay/internal/notice"
	"forebay/replicate/state"
)

// since is the first version whose leaders obey the hold.
const since state.Version = 0<<16 | 4

const keysWarning = "idempotency keys are stored in the log, so a new log will store a retried HTTP request a second time. " +
	"Let clients finish their retries before you stop the nodes"

// Gateway is all lanes, as one node reaches them.
type Gateway struct {
	Lanes int
	// OnLeader runs [Lane.Step] on the leader of a lane. It is called concurrently.
	OnLeader func(ctx context.Context, lane uint32, order api.DrainOrder) (Progress, error)
	// Version gives the cluster's version. It is nil without a cluster.
	Version func() state.Version
	// ElectionWait bounds the wait for that version to be recorded.
	ElectionWait time.Duration
	// TakesPosts is true if the gateway has an HTTP receiver.
	TakesPosts bool
}

// Step takes one step in all lanes at once. A lane that fails does not stop the others.
func (g Gateway) Step(ctx context.Context, order api.DrainOrder) (api.Drain, error) {
	if g.Version != nil && !order.Continue {
		if err := forward.AwaitVersion(ctx, g.ElectionWait, g.upgraded); err != nil {
			return api.Drain{}, err
		}
	}
	lanes, errs := make([]Progress, g.Lanes), make([]error, g.Lanes)
	var asking sync.WaitGroup
	for k := range lanes {
		asking.Go(func() { lanes[k], errs[k] = g.OnLeader(ctx, uint32(k), order) })
	}
	asking.Wait()
	if err := cmp.Or(errs...); err != nil {
		if !order.DryRun && !order.Continue {
			err = fmt.Errorf("%w; ingestion may already be paused in some lanes (see `forebay status`). Repeat the command", err)
		}
		return api.Drain{}, err
	}
	d := sum(lanes)
	d.DryRun = order.DryRun
	if !order.Undo {
		explain(&d, lanes)
		if g.TakesPosts {
			d.Warnings = append(d.Warnings, keysWarning)
		}
	}
	return d, nil
}

func (g Gateway) upgraded() error {
	if v := g.Version(); v < since {
		return forward.Refuse(api.ErrNotLeader, "draining requires version %v on every node, but the recorded cluster version is %v; start or upgrade the other nodes first. "+
			"Run `forebay operator peers` to list them", since, v)
	}
	return nil
}

// sum adds up the figures of the lanes.
func sum(lanes []Progress) api.Drain {
	d := api.Drain{
		Drained: true, Lanes: len(lanes),
		Sinks: []api.DrainingSink{}, Delays: []string{}, Obstacles: []string{}, Warnings: []string{},
	}
	behind := map[string]uint64{}
	inKafka := map[string]int64{}
	for _, l := range lanes {
		d.Drained = d.Drained && l.Committed && l.Parked == 0
		d.Uncut += l.Uncut
		if l.Held {
			d.Held++
		}
		for _, s := range l.Sinks {
			if unfinished(s) {
				behind[s.Name] += s.Behind
			}
			if s.Backfill != nil {
				inKafka[s.Name] += s.Backfill.Left
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(behind)) {
		sink := api.DrainingSink{Name: name, Batches: behind[name]}
		if left, detached := inKafka[name]; detached {
			sink.BackfillLeft = &left
		}
		d.Sinks = append(d.Sinks, sink)
	}
	return d
}

// explain adds the delays and the obstacles. It speaks of sinks in the words of the status.
func explain(d *api.Drain, lanes []Progress) {
	var status api.Status
	parked, delivered := 0, true
	for k, l := range lanes {
		status.Lanes = append(status.Lanes, api.Lane{Lane: uint32(k), Sinks: l.Sinks})
		parked, delivered = parked+l.Parked, delivered && l.Delivered
		if l.Delay != "" && !slices.Contains(d.Delays, l.Delay) {
			d.Delays = append(d.Delays, l.Delay)
		}
	}
	for _, f := range api.Diagnose(status, nil) {
		text := strings.TrimSpace(f.Text + " " + f.Help)
		switch f.Code {
		case notice.SinkFailed, notice.SinkBlocked, notice.SinkPaused, notice.SinkDetached, notice.SinkNotConfigured:
			d.Obstacles = append(d.Obstacles, text)
		case notice.SinkFailing:
			d.Delays = append(d.Delays, text)
		}
	}
	// The deliveries end first if they can, because they may park more records.
	if parked > 0 && (delivered || d.DryRun || len(d.Obstacles) > 0) {
		d.Obstacles = append(d.Obstacles, fmt.Sprintf("Parked records (%d) would be lost with the log. List them with `forebay parked list`. "+
			"Then either fix the cause and run `forebay parked redrive --all`, or discard them with `forebay parked discard --all`.", parked))
	}
}

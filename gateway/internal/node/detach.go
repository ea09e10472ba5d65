package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/server/admin"
	"forebay/internal/api"
	"forebay/internal/record"
)

var _ admin.Detacher = API{}

var detachSink = forward.New("detachSink", (*localLane).detachSink)

type sinkDetachment struct {
	Name string `json:"name"`
	api.DetachOrder
}

// DetachSink frees the log from a sink. It changes nothing unless all lanes pass their checks.
func (ops *operations) DetachSink(ctx context.Context, name string, order api.DetachOrder) (none api.SinkDetached, _ error) {
	if err := ops.awaitAble(ctx, (*destinations.Registry).CanBackfill); err != nil {
		return none, err
	}
	report, err := ops.detachInAllLanes(ctx, sinkDetachment{name, api.DetachOrder{DryRun: true}})
	switch {
	case err != nil:
		return none, err
	case len(report.Risks) > 0 && !order.AcceptMissing:
		return none, forward.Refuse(api.ErrConflict, "nothing was changed. %s To detach it all the same: `forebay sinks detach %s --accept-missing`",
			strings.Join(report.Risks, " "), name)
	case order.DryRun:
		return report, nil
	}
	if _, err := ops.detachInAllLanes(ctx, sinkDetachment{name, order}); err != nil {
		return none, fmt.Errorf("%w. Sink %s may be detached in some lanes: repeat the command", err, name)
	}
	report.DryRun = false
	return report, nil
}

// detachInAllLanes asks all at once, because each may wait for a hung attempt or for Kafka.
func (ops *operations) detachInAllLanes(ctx context.Context, d sinkDetachment) (api.SinkDetached, error) {
	lanes := make([]api.SinkDetached, len(ops.n.localLanes()))
	errs := make([]error, len(lanes))
	var asking sync.WaitGroup
	for k := range lanes {
		asking.Go(func() { lanes[k], errs[k] = detachSink.Retry(ctx, ports{ops.n}, uint32(k), d) })
	}
	asking.Wait()
	all := api.SinkDetached{Sink: d.Name, DryRun: d.DryRun, Risks: []string{}, Warnings: []string{}}
	for _, lane := range lanes {
		all.Add(lane)
	}
	return all, cmp.Or(errs...)
}

// detachSink reports only in a dry run.
func (local *localLane) detachSink(ctx context.Context, d sinkDetachment) (none api.SinkDetached, _ error) {
	lane, lead, err := local.leading()
	if err != nil {
		return none, err
	}
	known, there := lane.Sink(d.Name)
	if !there {
		return none, unknownSink(lane, d.Name)
	}
	s := local.currentSetup()
	if s.versions[d.Name] == nil {
		return none, forward.Refuse(api.ErrConflict, "sink %q is not configured: put it into the configuration, and reload that", d.Name)
	}
	if !d.DryRun {
		return none, d.refusal(lead.whileClosed(ctx, s, d.Name, func(ctx context.Context) error {
			return s.destinations.Detach(ctx, lead.changes.claim, d.Name, d.AcceptMissing)
		}))
	}
	o, err := s.destinations.LookAtDetachment(ctx, lead.changes.claim, d.Name)
	for errors.Is(err, record.ErrReleased) && ctx.Err() == nil { // the sink has delivered meanwhile
		o, err = s.destinations.LookAtDetachment(ctx, lead.changes.claim, d.Name)
	}
	report := api.SinkDetached{Batches: known.Behind, Offsets: o.Offsets, ExpiresAt: instant(o.Expires), Risks: o.Risks, Warnings: o.Warnings}
	return report, d.refusal(err)
}

// refusal keeps the errors after which another leader is asked.
func (d sinkDetachment) refusal(err error) error {
	if err == nil || errors.Is(err, record.ErrLeadLost) {
		return err
	}
	return forward.Refuse(api.ErrConflict, "sink %s cannot be detached: %s", d.Name, err.Error())
}

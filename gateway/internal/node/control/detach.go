package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/node/status"
	"forebay/internal/api"
	"forebay/internal/record"
)

var detachSink = forward.New("detachSink", sinkLane.detachSink)

type sinkDetachment struct {
	Name string `json:"name"`
	api.DetachOrder
	// Tombstones is what the dry run has found.
	Tombstones *api.TombstoneDeadline `json:"tombstones,omitempty"`
}

// DetachSink frees the log from a sink. It changes nothing unless all lanes pass their checks.
func (ops *Sinks) DetachSink(ctx context.Context, name string, order api.DetachOrder) (none api.SinkDetached, _ error) {
	if err := ops.awaitAble(ctx, (*destinations.Registry).CanBackfill); err != nil {
		return none, err
	}
	report, err := ops.detachInAllLanes(ctx, sinkDetachment{Name: name, DetachOrder: api.DetachOrder{DryRun: true}})
	switch {
	case err != nil:
		return none, err
	case len(report.Risks) > 0 && !order.AcceptMissing:
		if d := report.Tombstones; d != nil {
			report.Risks = append(report.Risks, "The tombstones of topic "+d.Topic+" may expire from "+d.At.Format(time.RFC3339)+" onward.")
		}
		return none, forward.Refuse(api.ErrConflict, "nothing was changed, because the sink could miss records. %s To detach it anyway, run `forebay sinks detach %s --accept-missing`",
			strings.Join(report.Risks, " "), name)
	case order.DryRun:
		return report, nil
	}
	if _, err := ops.detachInAllLanes(ctx, sinkDetachment{name, order, report.Tombstones}); err != nil {
		return none, fmt.Errorf("%w. Sink %s may already be detached in some lanes; repeat the command to finish", err, name)
	}
	report.DryRun = false
	return report, nil
}

// detachInAllLanes asks all at once, because each may wait for a hung attempt or for Kafka.
func (ops *Sinks) detachInAllLanes(ctx context.Context, d sinkDetachment) (api.SinkDetached, error) {
	lanes := make([]api.SinkDetached, len(ops.Lanes.All()))
	errs := make([]error, len(lanes))
	var asking sync.WaitGroup
	for k := range lanes {
		asking.Go(func() { lanes[k], errs[k] = detachSink.Retry(ctx, ops.router(), uint32(k), d) })
	}
	asking.Wait()
	all := api.SinkDetached{Sink: d.Name, DryRun: d.DryRun, Risks: []string{}, Warnings: []string{}}
	for _, lane := range lanes {
		all.Add(lane)
	}
	return all, cmp.Or(errs...)
}

// detachSink reports only in a dry run.
func (local sinkLane) detachSink(ctx context.Context, d sinkDetachment) (none api.SinkDetached, _ error) {
	lane, lead, err := local.Leading()
	if err != nil {
		return none, err
	}
	known, there := lane.Sink(d.Name)
	if !there {
		return none, unknownSink(lane, d.Name)
	}
	s := local.ops.InForce.Setup()
	if s.Versions[d.Name] == nil {
		return none, forward.Refuse(api.ErrConflict, "sink %q is not configured; add it to the configuration file and reload the configuration", d.Name)
	}
	if !d.DryRun {
		return none, d.refusal(lead.Changes.WhileClosed(ctx, s, d.Name, func(ctx context.Context) error {
			return s.Destinations.Detach(ctx, lead.Claim, d.Name, d.AcceptMissing, d.Tombstones)
		}))
	}
	o, err := s.Destinations.LookAtDetachment(ctx, lead.Claim, d.Name)
	for errors.Is(err, record.ErrReleased) && ctx.Err() == nil { // the sink has delivered meanwhile
		o, err = s.Destinations.LookAtDetachment(ctx, lead.Claim, d.Name)
	}
	report := api.SinkDetached{Batches: known.Behind, Offsets: o.Offsets, ExpiresAt: status.Instant(o.Expires), Tombstones: o.Tombstones, Risks: o.Risks, Warnings: o.Warnings}
	return report, d.refusal(err)
}

// refusal keeps the errors after which another leader is asked.
func (d sinkDetachment) refusal(err error) error {
	if err == nil || errors.Is(err, record.ErrLeadLost) {
		return err
	}
	return forward.Refuse(api.ErrConflict, "cannot detach sink %s: %s", d.Name, err.Error())
}

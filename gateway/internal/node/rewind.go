package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"forebay/batcher"
	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/recovery/rewind"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/replicate"
)

var rewindSink = forward.New("rewindSink", (*localLane).serveRewind)

// RewindSink pauses a sink and sets it back, in all lanes.
func (ops *operations) RewindSink(ctx context.Context, name string, order api.RewindOrder) (api.SinkRewound, error) {
	check := (*destinations.Registry).CanRewind
	if order.WithRefused {
		check = (*destinations.Registry).CanRepair
	}
	if order.From != "" {
		check = (*destinations.Registry).CanBackfill
	}
	if err := ops.awaitAble(ctx, check); err != nil {
		return api.SinkRewound{}, err
	}
	return ops.inAllLanes(name).Rewind(ctx, order)
}

// awaitAble fails unless the cluster's version passes a check.
func (ops *operations) awaitAble(ctx context.Context, check func(*destinations.Registry) error) error {
	local, err := ops.n.laneAt(0)
	if err == nil {
		_, _, err = local.opened()
	}
	if err != nil {
		return err
	}
	able := func() error { return check(ops.n.currentSetup().destinations) }
	if err := forward.AwaitVersion(ctx, ports{ops.n}.ElectionWait(), able); err != nil {
		return forward.Refuse(api.ErrConflict, "%w", err)
	}
	return nil
}

func (ops *operations) inAllLanes(sink string) rewind.Sink {
	return rewind.Sink{
		Name: sink, Lanes: len(ops.n.localLanes()), Local: repairedSink{ops, sink}.local,
		Ask: func(ctx context.Context, lane uint32, q rewind.Request) (rewind.Answer, error) {
			return rewindSink.Retry(ctx, ports{ops.n}, lane, q)
		},
	}
}

func (local *localLane) serveRewind(ctx context.Context, q rewind.Request) (none rewind.Answer, err error) {
	lane, lead, err := local.leading()
	if err != nil {
		return none, err
	}
	if _, known := lane.Sink(q.Sink); !known {
		return none, unknownSink(lane, q.Sink)
	}
	s := local.currentSetup()
	if s.versions[q.Sink] == nil {
		return none, forward.Refuse(api.ErrConflict, "sink %q is not configured: put it into the configuration, and reload that", q.Sink)
	}
	disk := ports{local.Node}.Disk()
	room := disk.Free - disk.MinFree
	if disk.MaxLog > 0 {
		room = min(room, disk.MaxLog-disk.Log)
	}
	status, _ := lead.sinkStatus(q.Sink)
	return rewind.Leader{
		Health: rewind.Health{Stopped: status.State == batcher.StateBlocked || status.State == batcher.StateFailed, Problem: status.LastError},
		Lead:   lead.changes.claim, Registry: s.destinations, Logger: local.logger, RoomBytes: max(room, 0), Commit: lead.receiver.Commit,
		Config: &s.File.Config, Kafka: ports{local.Node}.History,
		WhileClosed: func(ctx context.Context, sink string, do destinations.Step) error {
			return lead.whileClosed(ctx, s, sink, do)
		},
	}.Serve(ctx, q)
}

// whileClosed is rewind.Leader.WhileClosed. The goroutine of followReloads does the work, because
// two replacements of one sink must not overlap.
func (l *lead) whileClosed(ctx context.Context, s *setup, sink string, do destinations.Step) error {
	result := make(chan error, 1)
	select {
	case l.changes.errands <- func(term context.Context) { result <- l.restartAround(term, s, sink, do) }:
	case <-l.changes.ended:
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

func (l *lead) restartAround(term context.Context, s *setup, sink string, do destinations.Step) (result error) {
	c := l.changes
	if _, added, changed := c.behind(s); slices.Contains(added, sink) || slices.Contains(changed, sink) {
		return fmt.Errorf("a reload of sink %s is not in force yet: see `forebay status`", sink)
	}
	err := l.batcher.Replace(term, sink, func() (batcher.SinkConfig, error) {
		result = do(term)
		return s.destinations.ClaimSink(term, c.claim, sink)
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

// ConfigHistory lists the changes of the configuration, newest first. It names their batches
// unless one of this node's lanes is closed.
func (v *views) ConfigHistory(ctx context.Context) ([]api.ConfigEvent, error) {
	events, err := v.storedHistory(ctx)
	var lanes []*replicate.Lane
	for l := range (ports{v.n}).OpenLanes() {
		lanes = append(lanes, l)
	}
	if err != nil || len(lanes) < len(v.n.localLanes()) {
		return events, err
	}
	return rewind.WithBatches(events, lanes), nil
}

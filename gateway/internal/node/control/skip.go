package control

import (
	"context"
	"errors"
	"time"

	"forebay/batcher"
	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/node/status"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/replicate/peer"
)

var skipRecord = forward.New("skipRecord", sinkLane.skipRecord)

// skipWait bounds the wait for the end of a sink's attempt.
const skipWait = 20 * time.Second

var errStillTrying = errors.New("the sink's current delivery attempt has not finished")

// SkipRecord parks the record at which a sink stands in one lane.
func (ops *Sinks) SkipRecord(ctx context.Context, name string, order api.SinkSkip) (api.SinkSkipped, error) {
	if _, err := ops.Lanes.At(order.Lane); err != nil {
		return api.SinkSkipped{}, err
	}
	done, err := skipRecord.Call(ctx, ops.router(), order.Lane, sinkSkip{name, order})
	if errors.Is(err, peer.ErrUnknownKind) {
		return done, forward.Refuse(api.ErrConflict, "the leader of lane %d does not support skipping records; upgrade it to version 0.5 or later", order.Lane)
	}
	return done, err
}

type sinkSkip struct {
	Name string `json:"name"`
	api.SinkSkip
}

func (local sinkLane) skipRecord(ctx context.Context, order sinkSkip) (none api.SinkSkipped, _ error) {
	lane, lead, err := local.Leading()
	if err != nil {
		return none, err
	}
	state, known := lane.Sink(order.Name)
	if !known {
		return none, unknownSink(lane, order.Name)
	}
	if state.Paused {
		return none, forward.Refuse(api.ErrConflict, "sink %q is paused; run `forebay sinks resume %[1]s` to find out whether a record still fails", order.Name)
	}
	worker, _ := lead.SinkStatus(order.Name)
	if err := order.check(&worker); err != nil {
		return none, err
	}
	done, err := order.carryOut(ctx, lead.Batcher, *worker.Obstacle)
	if state.Detached {
		done.Listed, done.Parked = done.Parked, 0
	}
	switch {
	case errors.Is(err, batcher.ErrMovedOn), errors.Is(err, errStillTrying):
		return none, forward.Refuse(api.ErrConflict, "nothing was skipped: %w; try again", err)
	case err != nil && !order.DryRun && !errors.Is(err, record.ErrLeadLost):
		return none, forward.Refuse(api.ErrConflict, "%w", err)
	}
	return done, err
}

// check refuses unless the sink stands at a record that the order covers.
func (order *sinkSkip) check(worker *batcher.SinkStatus) error {
	switch o := worker.Obstacle; {
	case o == nil && worker.LastError == "":
		return forward.Refuse(api.ErrConflict, "sink %q is not blocked by a record, so there is nothing to skip", order.Name)
	case o == nil:
		return forward.Refuse(api.ErrConflict, "the failure of sink %q has not been traced to a specific record; run `forebay status` to see the error", order.Name)
	case o.Evidence == batcher.EvidenceOthersFail && !order.Force:
		return forward.Refuse(api.ErrConflict, "every record that sink %q has attempted to deliver has failed, which suggests an outage; fix the destination, or add --force to skip the record anyway", order.Name)
	case order.Expect != nil && !order.expects(status.ShowObstacle(o)):
		return forward.Refuse(api.ErrConflict, "sink %q is now blocked by different records, so nothing was skipped; try again", order.Name)
	}
	return nil
}

func (order *sinkSkip) expects(o api.Obstacle) bool {
	isSame := o.Cursor == order.Expect.Cursor && o.Name() == order.Expect.Name()
	return isSame && (!order.All || o.Count == order.Expect.Count)
}

func (order *sinkSkip) carryOut(ctx context.Context, b *batcher.Batcher, o batcher.Obstacle) (api.SinkSkipped, error) {
	done := api.SinkSkipped{Obstacle: status.ShowObstacle(&o), Reason: o.Records[0].Reason}
	if order.DryRun {
		err := b.ReadObstacle(ctx, order.Name, o, func(rec *record.Record) {
			done.Record = new(api.ShowRecord(*record.Clone(rec)))
		})
		return done, err
	}
	if !order.All {
		o.Records = o.Records[:1]
	}
	if order.Force {
		o.Evidence = batcher.EvidenceOthersFail
	}
	ctx, cancel := context.WithTimeoutCause(ctx, skipWait, errStillTrying)
	defer cancel()
	done.Parked = len(o.Records)
	return done, b.Skip(ctx, order.Name, o)
}

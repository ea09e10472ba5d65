package control

import (
	"context"
	"fmt"
	"log/slog"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/node/inforce"
	"forebay/gateway/internal/node/lanes"
	"forebay/internal/api"
	"forebay/replicate/state"
)

// ParkedRecords discards and redrives parked records. All fields are required.
type ParkedRecords struct {
	Lanes   *lanes.Set
	InForce *inforce.Config
	// History is as in [Sinks].
	History func(sink string) *backfill.Kafka
	Logger  *slog.Logger
}

// parkedLane runs the operations of [ParkedRecords] on the leader of one lane.
type parkedLane struct {
	*lanes.Lane
	ops *ParkedRecords
}

func (ops *ParkedRecords) router() lanes.Router[parkedLane] {
	return lanes.NewRouter(ops.Lanes, func(l *lanes.Lane) parkedLane { return parkedLane{l, ops} })
}

// Serve offers the operations to the other nodes.
func (ops *ParkedRecords) Serve() { ops.router().Serve(discardParked, discardAllParked, redriveParked) }

var discardParked = forward.New("discard", parkedLane.discard)

// DiscardParked forgets parked records.
func (ops *ParkedRecords) DiscardParked(ctx context.Context, lane uint32, ids []uint64) error {
	_, err := discardParked.Call(ctx, ops.router(), lane, ids)
	return err
}

func (local parkedLane) discard(ctx context.Context, ids []uint64) (none struct{}, err error) {
	l, lead, err := local.Leading()
	if err != nil {
		return none, err
	}
	if len(ids) == 0 {
		return none, forward.Refuse(api.ErrInvalid, "specify the IDs of the parked records to discard")
	}
	for _, id := range ids {
		if _, ok := l.ParkedRecord(id); !ok {
			return none, forward.Refuse(api.ErrNotFound, "parked record %s does not exist; nothing was discarded", local.ParkedID(id))
		}
	}
	if err := local.noteDiscards(ctx, l, lead.Term, ids); err != nil {
		return none, err
	}
	if err := lead.Term.Discard(ctx, ids); err != nil {
		return none, err
	}
	local.ops.Logger.Warn("parked records discarded by an operator", "records", len(ids))
	return none, nil
}

var discardAllParked = forward.New("discardAll", parkedLane.discardAll)

// discardAllSince is the first version whose leaders know that operation.
const discardAllSince state.Version = 0<<16 | 5

// DiscardAllParked forgets a sink's parked records in one lane, or for "" those of all sinks.
func (ops *ParkedRecords) DiscardAllParked(ctx context.Context, lane uint32, sink string) (api.Discarded, error) {
	if _, err := ops.Lanes.At(lane); err != nil {
		return api.Discarded{}, err
	}
	if err := forward.AwaitVersion(ctx, ops.Lanes.ElectionWait(), ops.allCanDiscardAll); err != nil {
		return api.Discarded{}, forward.Refuse(api.ErrConflict, "%w", err)
	}
	return discardAllParked.Call(ctx, ops.router(), lane, sink)
}

func (ops *ParkedRecords) allCanDiscardAll() error {
	if v := ops.Lanes.ClusterVersion(); ops.Lanes.Clustered() && v != 0 && v < discardAllSince {
		return fmt.Errorf("--all requires version %v on every node; upgrade the other nodes, or specify the record IDs", discardAllSince)
	}
	return nil
}

func (local parkedLane) discardAll(ctx context.Context, sink string) (done api.Discarded, err error) {
	l, lead, err := local.Leading()
	if err != nil {
		return done, err
	}
	ids, err := allParked(l, sink)
	if err != nil {
		return done, err
	}
	if err := local.noteDiscards(ctx, l, lead.Term, ids); err != nil {
		return done, err
	}
	done.Count, err = lead.Term.DiscardRemaining(ctx, ids)
	if done.Count > 0 {
		local.ops.Logger.Warn("parked records discarded by an operator", "records", done.Count, "lane", local.Number)
	}
	if err != nil {
		return done, fmt.Errorf("at least %d records were discarded before an error occurred (run `forebay parked list` to see the remaining records): %w", done.Count, err)
	}
	return done, nil
}

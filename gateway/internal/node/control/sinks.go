// Package control executes the operator commands that change a running gateway.
//
// Any node accepts a command and forwards it to the leader of each affected lane. Each exported
// type covers one group of commands, and its methods are safe for concurrent use. The package
// stores nothing itself: a change becomes durable when it is in a lane's log. The names of the
// operations are sent between nodes, so they must never change.
package control

import (
	"context"
	"log/slog"
	"strings"
	"sync"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/sinkstate"
	"forebay/gateway/internal/node/inforce"
	"forebay/gateway/internal/node/lanes"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/replicate"
)

// Sinks pauses, resumes, rewinds, detaches and removes sinks, and skips the records that block them.
// All exported fields are required.
type Sinks struct {
	Lanes    *lanes.Set
	InForce  *inforce.Config
	Mappings *Mappings
	// History returns a reader of the Kafka clusters that feed a sink. The caller closes it.
	History func(sink string) *backfill.Kafka
	// Disk returns the free space and the size of all logs, with their limits.
	Disk   func() replicate.Disk
	Logger *slog.Logger

	// deletionsMu keeps two changes of a sink's deletions from overwriting each other.
	deletionsMu sync.Mutex
}

// sinkLane runs the operations of [Sinks] on the leader of one lane.
type sinkLane struct {
	*lanes.Lane
	ops *Sinks
}

var (
	pauseSink  = forward.New("pauseSink", sinkLane.pauseSink)
	removeSink = forward.New("removeSink", sinkLane.removeSink)
)

func (ops *Sinks) router() lanes.Router[sinkLane] {
	return lanes.NewRouter(ops.Lanes, func(l *lanes.Lane) sinkLane { return sinkLane{l, ops} })
}

// Serve offers the operations to the other nodes.
func (ops *Sinks) Serve() {
	ops.router().Serve(pauseSink, previewResume, rewindSink, removeSink, skipRecord, detachSink, dismissWarnings, listDeletions, acceptDeletion, revokeDeletion)
}

func unknownSink(lane *replicate.Lane, name string) error {
	var known []string
	for _, s := range lane.Sinks() {
		known = append(known, s.Name)
	}
	if len(known) == 0 {
		known = []string{"none yet"}
	}
	return forward.Refuse(api.ErrNotFound, "unknown sink %q (sinks recorded in the log: %s)", name, strings.Join(known, ", "))
}

type sinkRemoval struct {
	Name          string `json:"name"`
	From          uint64 `json:"from"`
	AcceptRepeats bool   `json:"acceptRepeats,omitempty"`
}

// RemoveSink forgets a sink in one lane.
func (ops *Sinks) RemoveSink(ctx context.Context, name string, from record.BatchID, acceptRepeats bool) error {
	_, err := removeSink.Call(ctx, ops.router(), from.Lane, sinkRemoval{name, from.Seq, acceptRepeats})
	return err
}

func (local sinkLane) removeSink(ctx context.Context, r sinkRemoval) (none struct{}, err error) {
	lane, lead, err := local.Leading()
	if err != nil {
		return none, err
	}
	state, ok := lane.Sink(r.Name)
	if !ok {
		return none, unknownSink(lane, r.Name)
	}
	if _, configured := local.ops.InForce.File().Sinks[r.Name]; configured {
		return none, forward.Refuse(api.ErrConflict, "cannot remove sink %q because it is still configured; delete it from the configuration file, reload the configuration, and then repeat the command", r.Name)
	}
	from := record.BatchID{Lane: local.Number, Seq: r.From}
	if state.Cursor != from.Seq {
		return none, forward.Refuse(api.ErrConflict, "sink %q is at batch %s, not %s, so removing it would abandon different batches from the ones that you specified",
			r.Name, record.ShortBatch(record.BatchID{Lane: local.Number, Seq: state.Cursor}), record.ShortBatch(from))
	}
	if destinations.ModeOf(lane, state) == destinations.Rewound && !r.AcceptRepeats {
		return none, forward.Refuse(api.ErrConflict, "sink %q has been rewound, so a later sink with the same destination would duplicate the rows that remain there. "+
			"Add the sink back to the configuration and run `forebay sinks rewind %[1]s --undo`, or add --accept-repeats to remove it anyway", r.Name)
	}
	if err := lead.Term.RemoveSink(ctx, r.Name, from.Seq); err != nil {
		return none, err
	}
	local.ops.Logger.Warn("sink removed by an operator", "sink", r.Name, "gives_up_from", from.String())
	return none, sinkstate.Forget(ctx, lead.Term, r.Name)
}

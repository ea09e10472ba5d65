package control

import (
	"context"
	"time"

	"forebay/batcher"
	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/node/lanes"
	"forebay/internal/api"
)

// SinkReaction bounds the wait for a sink to act on a pause or a resume, since its attempt may
// hang. The waits of 64 lanes fit into the client's timeout.
const SinkReaction = time.Second

type sinkPause struct {
	Name   string `json:"name"`
	Paused bool   `json:"paused"`
	// AcceptMissing gives up the delivered batches that the destination lacks.
	AcceptMissing bool `json:"acceptMissing,omitempty"`
	// AcceptRefusals lets a rewound sink drop records that it had taken before.
	AcceptRefusals bool `json:"acceptRefusals,omitempty"`
}

type sinkPaused struct {
	// Lacked is true if the destination lacked something in this lane.
	Lacked bool `json:"lacked,omitempty"`
	// Rewound is true if the sink stays paused, because a rewind holds it.
	Rewound bool `json:"rewound,omitempty"`
	// MissedDeletes is as in api.Sink.
	MissedDeletes *api.TombstoneDeadline `json:"missedDeletes,omitempty"`
}

// PauseSink pauses or resumes a sink, in all lanes.
func (ops *Sinks) PauseSink(ctx context.Context, name string, paused bool) error {
	if !paused {
		_, err := ops.ResumeSink(ctx, name, api.SinkResumption{})
		return err
	}
	_, err := lanes.OnAll(ctx, ops.router(), pauseSink, sinkPause{Name: name, Paused: paused})
	return err
}

// AcceptMissing resumes a sink, in all lanes, and gives up what its destination lacks.
func (ops *Sinks) AcceptMissing(ctx context.Context, name string) error {
	_, err := ops.ResumeSink(ctx, name, api.SinkResumption{AcceptMissing: true})
	return err
}

// ResumeSink resumes a sink, in all lanes. A rewound sink must first pass its checks. Missed deletes
// count as accepted only if the command has accepted nothing else, because the advice for any other loss
// names the same flag.
func (ops *Sinks) ResumeSink(ctx context.Context, name string, accepts api.SinkResumption) (api.SinkResumed, error) {
	report, all, err := ops.resume(ctx, name, accepts)
	acceptsNothingElse := accepts.AcceptMissing && !all.Lacked && !all.Rewound
	switch {
	case err != nil:
	case all.MissedDeletes != nil && acceptsNothingElse:
		err = ops.InAllLanes(name).ForgetMissedDeletes(ctx)
	case all.MissedDeletes != nil:
		err = errMissedDeletes("sink "+name+" was resumed", name, all.MissedDeletes)
	case acceptsNothingElse:
		err = errNothingMissing(name)
	}
	return report, err
}

// resume also returns what it has found in any lane.
func (ops *Sinks) resume(ctx context.Context, name string, accepts api.SinkResumption) (report api.SinkResumed, all sinkPaused, _ error) {
	if _, err := ops.Lanes.At(0); err != nil {
		return report, all, err
	}
	ops.Mappings.rereadEverywhere(ctx, name)
	for k := 0; k < len(ops.Lanes.All()); {
		done, err := pauseSink.Retry(ctx, ops.router(), uint32(k), sinkPause{Name: name, AcceptMissing: accepts.AcceptMissing, AcceptRefusals: accepts.AcceptRefusals})
		if done.Rewound {
			report, err = ops.InAllLanes(name).Release(ctx, accepts) // then this lane is asked again
		} else {
			k++
		}
		if err != nil {
			return report, all, err
		}
		all = sinkPaused{all.Lacked || done.Lacked, all.Rewound || done.Rewound, all.MissedDeletes.Earlier(done.MissedDeletes)}
	}
	return report, all, nil
}

func errMissedDeletes(outcome, sink string, deadline *api.TombstoneDeadline) error {
	return forward.Refuse(api.ErrConflict, "%s, but it may have missed deletes. %s %s", outcome, deadline.Missed(sink), api.AdviceOnMissedDeletes(sink))
}

func errNothingMissing(sink string) error {
	return forward.Refuse(api.ErrConflict, "the destination of sink %q is not known to be missing any delivered batches, so no loss was accepted", sink)
}

func (local sinkLane) pauseSink(ctx context.Context, p sinkPause) (done sinkPaused, err error) {
	lane, lead, err := local.Leading()
	if err != nil {
		return done, err
	}
	sink, known := lane.Sink(p.Name)
	if !known {
		return done, unknownSink(lane, p.Name)
	}
	if !p.Paused && destinations.ModeOf(lane, sink) == destinations.Rewound {
		return sinkPaused{Rewound: true}, nil
	}
	if p.AcceptRefusals {
		if err := destinations.AcceptRefusals(ctx, lead.Claim, p.Name); err != nil {
			return done, err
		}
	}
	if err := lead.Term.PauseSink(ctx, p.Name, p.Paused); err != nil {
		return done, err
	}
	if p.Paused {
		local.ops.Logger.Info("sink paused by an operator", "sink", p.Name, "lane", local.Number)
	} else {
		local.ops.Logger.Info("sink resumed by an operator", "sink", p.Name, "lane", local.Number)
	}
	done.MissedDeletes = backfill.MissedDeletes(lane, p.Name)
	done.Lacked = p.AcceptMissing && local.Destinations.AcceptMissing(p.Name)
	if p.Paused {
		awaitSink(ctx, lead, p.Name, func(s batcher.SinkStatus) bool { return s.State == batcher.StatePaused })
	} else if _, configured := local.ops.InForce.File().Sinks[p.Name]; configured {
		err = resumeSink(ctx, lead, p.Name)
	}
	return done, err
}

// resumeSink makes a sink try again, and waits until it shows neither its pause nor the failure
// that stopped it.
func resumeSink(ctx context.Context, l *lanes.Lead, name string) error {
	before, _ := l.SinkStatus(name)
	if err := l.Batcher.Resume(name); err != nil {
		return err
	}
	awaitSink(ctx, l, name, func(s batcher.SinkStatus) bool {
		if s.State == batcher.StateFailed || s.State == batcher.StateBlocked {
			return s.Retries != before.Retries || s.Cursor != before.Cursor
		}
		return s.State != batcher.StatePaused
	})
	return nil
}

// awaitSink waits until a sink has acted on an order, so that the operator's next command sees
// that. The order holds even if the wait ends first.
func awaitSink(ctx context.Context, l *lanes.Lead, name string, acted func(batcher.SinkStatus) bool) {
	ctx, cancel := context.WithTimeout(ctx, SinkReaction)
	defer cancel()
	for {
		if s, running := l.SinkStatus(name); !running || acted(s) {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Millisecond):
		}
	}
}

package node

import (
	"context"
	"time"

	"forebay/batcher"
	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/internal/api"
)

// sinkReaction bounds the wait for a sink to act on a pause or a resume, since its attempt may
// hang. The waits of 64 lanes fit into the client's timeout.
const sinkReaction = time.Second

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
}

// PauseSink pauses or resumes a sink, in all lanes.
func (ops *operations) PauseSink(ctx context.Context, name string, paused bool) error {
	if !paused {
		_, err := ops.ResumeSink(ctx, name, api.SinkResumption{})
		return err
	}
	_, err := onAllLanes(ctx, ops.n, pauseSink, sinkPause{Name: name, Paused: paused})
	return err
}

// AcceptMissing resumes a sink, in all lanes, and gives up what its destination lacks.
func (ops *operations) AcceptMissing(ctx context.Context, name string) error {
	_, err := ops.ResumeSink(ctx, name, api.SinkResumption{AcceptMissing: true})
	return err
}

// ResumeSink resumes a sink, in all lanes. A rewound sink must first pass its checks.
func (ops *operations) ResumeSink(ctx context.Context, name string, accepts api.SinkResumption) (report api.SinkResumed, _ error) {
	if _, err := ops.n.laneAt(0); err != nil {
		return report, err
	}
	ops.rereadEverywhere(ctx, name)
	needless := accepts.AcceptMissing
	for k := 0; k < len(ops.n.localLanes()); {
		done, err := pauseSink.Retry(ctx, ports{ops.n}, uint32(k), sinkPause{Name: name, AcceptMissing: accepts.AcceptMissing, AcceptRefusals: accepts.AcceptRefusals})
		if done.Rewound {
			report, err = ops.inAllLanes(name).Release(ctx, accepts) // then this lane is asked again
		} else {
			k++
		}
		if err != nil {
			return report, err
		}
		needless = needless && !done.Lacked && !done.Rewound
	}
	if needless {
		return report, forward.Refuse(api.ErrConflict, "the destination of sink %q lacks nothing that was delivered, as far as is known: nothing was given up", name)
	}
	return report, nil
}

func (local *localLane) pauseSink(ctx context.Context, p sinkPause) (done sinkPaused, err error) {
	lane, lead, err := local.leading()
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
		if err := destinations.AcceptRefusals(ctx, lead.changes.claim, p.Name); err != nil {
			return done, err
		}
	}
	if err := lead.term.PauseSink(ctx, p.Name, p.Paused); err != nil {
		return done, err
	}
	if p.Paused {
		local.logger.Info("sink paused by an operator", "sink", p.Name, "lane", local.number)
	} else {
		local.logger.Info("sink resumed by an operator", "sink", p.Name, "lane", local.number)
	}
	done.Lacked = p.AcceptMissing && local.sinkState.AcceptMissing(p.Name)
	if p.Paused {
		lead.awaitSink(ctx, p.Name, func(s batcher.SinkStatus) bool { return s.State == batcher.StatePaused })
	} else if _, configured := local.current().Sinks[p.Name]; configured {
		err = lead.resumeSink(ctx, p.Name)
	}
	return done, err
}

// resumeSink makes a sink try again, and waits until it shows neither its pause nor the failure
// that stopped it.
func (l *lead) resumeSink(ctx context.Context, name string) error {
	before, _ := l.sinkStatus(name)
	if err := l.batcher.Resume(name); err != nil {
		return err
	}
	l.awaitSink(ctx, name, func(s batcher.SinkStatus) bool {
		if s.State == batcher.StateFailed || s.State == batcher.StateBlocked {
			return s.Retries != before.Retries || s.Cursor != before.Cursor
		}
		return s.State != batcher.StatePaused
	})
	return nil
}

// awaitSink waits until a sink has acted on an order, so that the operator's next command sees
// that. The order holds even if the wait ends first.
func (l *lead) awaitSink(ctx context.Context, name string, acted func(batcher.SinkStatus) bool) {
	ctx, cancel := context.WithTimeout(ctx, sinkReaction)
	defer cancel()
	for {
		if s, running := l.sinkStatus(name); !running || acted(s) {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Millisecond):
		}
	}
}

func (l *lead) sinkStatus(name string) (_ batcher.SinkStatus, running bool) {
	for _, s := range l.batcher.Status() {
		if s.Name == name {
			return s, true
		}
	}
	return batcher.SinkStatus{}, false
}

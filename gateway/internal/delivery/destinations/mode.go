package destinations

import (
	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/record"
)

// Mode says where a sink gets its records from in one lane, and what it waits for. It is derived
// from the sink's durable state, and is never stored. DESIGN.md shows the transitions.
type Mode string

// The modes.
const (
	// Live means that the sink gets new batches from the log.
	Live Mode = "live"
	// Paused means that an operator has stopped a live sink.
	Paused Mode = "paused"
	// Rewound means that a rewind or an ordered backfill holds the sink. Destination rows may be
	// waiting for their deletion, so only a checked resume or an undo may open the sink.
	Rewound Mode = "rewound"
	// Replaying means that the sink has yet to reach the cursor that it had before its rewind. A
	// pause does not end this mode, because the rules of the rewind still apply afterwards.
	Replaying Mode = "replaying"
	// Detached means that the sink has left the log, and waits for its resume.
	Detached Mode = "detached"
	// Backfilling means that the sink has left the log, and gets its records from Kafka.
	Backfilling Mode = "backfilling"
)

// ModeOf derives the mode of a sink from the log of its lane.
func ModeOf(l positions.Values, sink record.SinkState) Mode {
	return RewindOf(l, sink.Name).ModeOf(sink)
}

// ModeOf is the function [ModeOf] for a caller that has already read the sink's last rewind.
func (r Rewind) ModeOf(sink record.SinkState) Mode {
	switch {
	case r.Holds():
		return Rewound
	case sink.Detached && sink.Paused:
		return Detached
	case sink.Detached:
		return Backfilling
	case r.Repeats(sink.Cursor):
		return Replaying
	case sink.Paused:
		return Paused
	}
	return Live
}

// InRewind tells whether a rewind holds the sink, or has yet to deliver some batches again.
func (m Mode) InRewind() bool { return m == Rewound || m == Replaying }

// CatchesUp tells whether the sink's next records are older ones, from a rewind or from Kafka.
func (m Mode) CatchesUp() bool { return m != Live && m != Paused }

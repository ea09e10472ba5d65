package statusview

import (
	"fmt"
	"strings"

	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

// terminalStates rewords some STATE cells for a terminal. Piped tables keep the released wording,
// because scripts may match it.
var terminalStates = strings.NewReplacer(
	"waits for resume", "waiting to be resumed",
	"waits for the log", "waiting for the log",
	"holds the log", "batches retained",
	", held", ", limited",
	"in trouble", "has a problem",
)

// stateCell returns a STATE cell in the wording for the screen.
func stateCell(screen terminal.Screen, state terminal.Brief) terminal.Brief {
	if !screen.Terminal {
		return state
	}
	return terminal.Brief{Full: terminalStates.Replace(state.Full), Short: terminalStates.Replace(state.Short)}
}

// sinkState describes the state of a sink, together with the backfill, rewind or limit that
// affects it.
func sinkState(s api.Sink) terminal.Brief {
	rewound := s.Rewind != nil && s.Configured
	rewindPending := rewound && s.Rewind.State != api.RewindResumed
	switch {
	case s.Backfill != nil && !rewindPending:
		return detachedState(s)
	case rewound:
		return rewoundState(s)
	case s.AheadOfLog > 0 && s.Works():
		return terminal.Brief{Full: "waits for the log", Short: "waits for the log"}
	case s.GathersUntil != nil:
		text := s.State + " until " + s.GathersUntil.UTC().Format("15:04:05Z")
		return terminal.Brief{Full: text, Short: text}
	case s.HeldBy != "":
		return terminal.Brief{Full: s.State + ", held by " + s.HeldBy, Short: s.State + ", held"}
	case s.Configured:
		return terminal.Brief{Full: s.State, Short: s.State}
	case s.State == "paused":
		return terminal.Brief{Full: "paused, not configured, holds the log", Short: "not configured"}
	}
	return terminal.Brief{Full: "not configured, holds the log", Short: "not configured"}
}

// detachedState describes a sink that receives its records from Kafka instead of the log.
func detachedState(s api.Sink) terminal.Brief {
	switch {
	case !s.Configured:
		return terminal.Brief{Full: "not configured, detached", Short: "not configured"}
	case s.State == "paused":
		return terminal.Brief{Full: "paused, detached", Short: "detached"}
	case !s.Works():
		return terminal.Brief{Full: s.State + ", in a backfill", Short: s.State}
	case s.HeldBy != "":
		return terminal.Brief{Full: "backfilling, held by " + s.HeldBy, Short: "backfilling, held"}
	}
	return terminal.Brief{Full: "backfilling", Short: "backfilling"}
}

// rewoundState describes a sink that has not yet returned to the cursor that it had before a
// rewind.
func rewoundState(s api.Sink) terminal.Brief {
	switch s.Rewind.State {
	case api.RewindWaiting:
		return terminal.Brief{Full: "rewound, waits for resume", Short: "rewound"}
	case api.RewindIncomplete:
		return terminal.Brief{Full: "partly rewound", Short: "partly rewound"}
	}
	progress := fmt.Sprintf("%d/%d", s.Rewind.Done, s.Rewind.Batches)
	return terminal.Brief{Full: s.State + ", rewind " + progress, Short: s.State + " " + progress}
}

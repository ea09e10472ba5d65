package destinations

import (
	"testing"

	"forebay/internal/record"
)

func TestModes(t *testing.T) {
	rewind := func(phase Phase) Rewind { return Rewind{Phase: phase, To: 21, Until: 50} }
	for name, c := range map[string]struct {
		rewind Rewind
		sink   record.SinkState
		want   Mode
	}{
		"never rewound":             {Rewind{}, record.SinkState{Cursor: 30}, Live},
		"paused":                    {Rewind{}, record.SinkState{Cursor: 30, Paused: true}, Paused},
		"an incomplete rewind":      {rewind(Lowering), record.SinkState{Cursor: 50, Paused: true}, Rewound},
		"waiting for its resume":    {rewind(Waiting), record.SinkState{Cursor: 21, Paused: true}, Rewound},
		"an incomplete undo":        {rewind(Undoing), record.SinkState{Cursor: 30, Paused: true}, Rewound},
		"undone":                    {rewind(Undone), record.SinkState{Cursor: 50, Paused: true}, Paused},
		"resumed":                   {rewind(Released), record.SinkState{Cursor: 21}, Replaying},
		"paused before the old end": {rewind(Running), record.SinkState{Cursor: 49, Paused: true}, Replaying},
		"back at its old cursor":    {rewind(Running), record.SinkState{Cursor: 50}, Live},
		"an ordered backfill":       {rewind(Waiting), record.SinkState{Cursor: 50, Paused: true, Detached: true}, Rewound},
		"detached":                  {Rewind{}, record.SinkState{Cursor: 30, Paused: true, Detached: true}, Detached},
		"resumed after that":        {Rewind{}, record.SinkState{Cursor: 30, Detached: true}, Backfilling},
	} {
		if got := c.rewind.ModeOf(c.sink); got != c.want {
			t.Errorf("%s: the mode is %s, want %s", name, got, c.want)
		}
	}
}

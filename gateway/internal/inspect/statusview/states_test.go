package statusview

import (
	"strings"
	"testing"

	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

func TestTheTableSaysWhenTheRateHoldsASink(t *testing.T) {
	got := sinkState(api.Sink{Configured: true, State: "delivering", HeldBy: "maxRate"})
	if got.Full != "delivering, held by maxRate" {
		t.Errorf("the state reads %q", got.Full)
	}
}

func TestOnlyATerminalShowsRewordedStates(t *testing.T) {
	lanes := []api.Lane{{Sinks: []api.Sink{{Name: "a", Configured: true, State: "paused", Rewind: &api.SinkRewind{State: api.RewindWaiting}}}}}
	for want, on := range map[string]terminal.Screen{
		"rewound, waits for resume":      {},
		"rewound, waiting to be resumed": {Terminal: true, Width: 200},
	} {
		if got := terminal.Render(on, func(t *terminal.Table) { SinksTable(t, lanes, true) }); !strings.Contains(got, want) {
			t.Errorf("no %q in:\n%s", want, got)
		}
	}
}

package drain

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"forebay/internal/api"
	"forebay/replicate/state"
)

// TestNoLaneIsHeldWhileANodeRunsAnOlderVersion: HARD-CASES 134.
func TestNoLaneIsHeldWhileANodeRunsAnOlderVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := Gateway{Lanes: 3, Version: func() state.Version { return since - 1 }}
		g.OnLeader = func(context.Context, uint32, api.DrainOrder) (Progress, error) {
			t.Error("a lane was asked")
			return Progress{}, nil
		}
		if _, err := g.Step(t.Context(), api.DrainOrder{}); !strings.Contains(fmt.Sprint(err), "recorded cluster version is 0.3") {
			t.Errorf("the error is %v", err)
		}
	})
}

func TestOneLaneKeepsTheGatewayFromBeingDrained(t *testing.T) {
	sink := func(state string) []api.Sink {
		return []api.Sink{{Name: "db", State: state, Configured: true, LastError: "no table"}}
	}
	for name, c := range map[string]struct {
		lane            Progress
		delay, obstacle string
	}{
		"failed":            {lane: Progress{Sinks: sink("failed")}, obstacle: "Sink db has failed in lane 1: no table."},
		"blocked":           {lane: Progress{Sinks: sink("blocked")}, obstacle: "`forebay sinks resume db`"},
		"retrying":          {lane: Progress{Sinks: sink("retrying")}, delay: "no table"},
		"without Kafka":     {lane: Progress{Delivered: true, Delay: "no broker"}, delay: "no broker"},
		"parked":            {lane: Progress{Delivered: true, Committed: true, Parked: 2}, obstacle: "Parked records (2) would be lost with the log"},
		"parked, under way": {lane: Progress{Parked: 2, Uncut: 1}},
	} {
		g := Gateway{Lanes: 2, OnLeader: func(_ context.Context, lane uint32, _ api.DrainOrder) (Progress, error) {
			return []Progress{{Held: true, Delivered: true, Committed: true}, c.lane}[lane], nil
		}}
		says := func(texts []string, want string) bool {
			return (len(texts) == 0) == (want == "") && strings.Contains(strings.Join(texts, " "), want)
		}
		if d, err := g.Step(t.Context(), api.DrainOrder{}); err != nil || d.Drained || !says(d.Delays, c.delay) || !says(d.Obstacles, c.obstacle) {
			t.Errorf("%s: %+v, %v", name, d, err)
		}
	}
}

package cli

import (
	"strings"
	"testing"

	"forebay/gateway/internal/inspect/statusview"
	"forebay/gateway/internal/inspect/statusview/statustest"
	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

func TestATerminalExplainsWhatAPipeKeepsAsReleased(t *testing.T) {
	status := statustest.ManyLanes()
	status.Lanes[0].Leader, status.Lanes[0].Preferred = "n2", "n3"
	status.Lanes[0].Sinks[1].HeldBy = "maxRate"
	statusOf := func(lanes []api.Lane) func(*terminal.Table) {
		narrowed := status
		narrowed.Lanes = lanes
		view, err := statusview.Scope{All: true}.Narrow(narrowed)
		if err != nil {
			t.Fatal(err)
		}
		return func(t *terminal.Table) { view.Report(t.Screen)(t) }
	}
	const padded = "0-00000000000000000042"
	cluster := api.Cluster{Members: []api.Member{{Wanted: true, Reachable: true, Lanes: []api.MemberLane{{Voter: true}}}}}
	listing := &waltool.Listing{Batches: []waltool.BatchLine{{ID: padded}}}
	for _, c := range []struct {
		fill     func(*terminal.Table)
		piped    []string
		terminal []string
	}{
		{statusOf(status.Lanes), []string{"HELD BY", "n2 for n3", "held by maxRate"}, []string{"LIMITED BY", "n2 (n3 preferred)", "limited by maxRate"}},
		{statusOf(status.Lanes[:1]), []string{"floor", "cut " + padded, "0-00000000000000000043"}, []string{"still needed from entry", "cut 0-42", "0-43"}},
		{func(t *terminal.Table) { batchTable(t, []api.Batch{{ID: padded}}) }, []string{padded}, []string{"0-42"}},
		{func(t *terminal.Table) { listingTable(t, listing) }, []string{padded}, []string{"0-42"}},
		{func(t *terminal.Table) { peersTable(t, cluster) }, []string{"well"}, []string{"healthy"}},
	} {
		if text := terminal.Render(terminal.Screen{}, c.fill); !containsAll(text, c.piped) {
			t.Errorf("a pipe lacks one of %q:\n%s", c.piped, text)
		}
		text := terminal.Render(terminal.Screen{Terminal: true, Width: 200, Height: 100}, c.fill)
		if !containsAll(text, c.terminal) || strings.Contains(text, "-0000") {
			t.Errorf("a terminal lacks one of %q, or shows a padded batch ID:\n%s", c.terminal, text)
		}
	}
}

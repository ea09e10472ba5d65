package statusview

import (
	"fmt"

	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

// fullTables shows every lane, and every sink and partition within the scope.
func fullTables(t *terminal.Table, v View) {
	t.Wrapped("", fmt.Sprintf("gateway %s, node %s, version %s", v.Gateway, v.Node, v.Version))
	// The list of problems already contains the reasons and errors. Piped output repeats them in
	// the tables, because scripts look for them there.
	repeatProblems := t.Screen.Width == 0
	switch {
	case v.Ready:
		t.Line("ready")
	case repeatProblems:
		for _, reason := range v.Reasons {
			t.Wrapped("not ready: ", reason)
		}
	default:
		t.Line("not ready")
	}
	OverrideLines(t, v.Config)
	scopeLines(t, v)
	switch len(v.Lanes) {
	case 0:
		return
	case 1:
		laneLines(t, v.Node, v.Lanes[0], repeatProblems)
	default:
		lanesTable(t, v.Node, v.allLanes, repeatProblems)
	}
	if reach := api.ReachOf(v.Lanes); reach != nil {
		t.Wrapped("reach    ", "the log "+reachText(reach))
	}
	adoptionLossLine(t, v.Status)
	receiversTable(t, v.Lanes)
	if v.showsSinks() {
		t.Line("")
		SinksTable(t, v.Lanes, repeatProblems)
		noteLines(t, historyNotes(sumSinks(v.Status)))
		noteLines(t, auditLines(v.Lanes))
		noteLines(t, api.ParkedNotes(v.Lanes))
		noteLines(t, leftOutNotes(v.Lanes))
		noteLines(t, columnNotes(v.Lanes))
		noteLines(t, acknowledgedNotes(v.Acknowledged))
	} else {
		acknowledgedLine(t, v.Acknowledged)
	}
	if v.showsTopics() {
		t.Line("")
		partitionsTable(t, v.Lanes, repeatProblems)
	}
}

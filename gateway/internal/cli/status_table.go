package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"forebay/internal/api"
	"forebay/internal/base/hold"
	"forebay/internal/base/terminal"
)

// statusTables shows every lane, and every sink and partition of the scope.
func statusTables(t *terminal.Table, s scopedStatus) {
	t.Wrapped("", fmt.Sprintf("gateway %s, node %s, version %s", s.Gateway, s.Node, s.Version))
	// The list of problems already holds the reasons. A pipe gets them again, because scripts look
	// for these lines.
	repeatProblems := t.Screen.Width == 0
	switch {
	case s.Ready:
		t.Line("ready")
	case repeatProblems:
		for _, reason := range s.Reasons {
			t.Wrapped("not ready: ", reason)
		}
	default:
		t.Line("not ready")
	}
	overrideLines(t, s.Config)
	scopeLines(t, s)
	switch len(s.Lanes) {
	case 0:
		return
	case 1:
		laneLines(t, s.Node, s.Lanes[0], repeatProblems)
	default:
		lanesTable(t, s.Node, s.whole, repeatProblems)
	}
	if reach := api.ReachOf(s.Lanes); reach != nil {
		t.Wrapped("reach    ", "the log "+reachText(reach))
	}
	givenUpLine(t, s.Status)
	receiversTable(t, s.Lanes)
	if s.showsSinks() {
		t.Line("")
		sinksTable(t, s.Lanes, repeatProblems)
		noteLines(t, historyNotes(sumSinks(s.Status)))
		noteLines(t, auditLines(s.Lanes))
		noteLines(t, api.ParkedNotes(s.Lanes))
		noteLines(t, leftOutNotes(s.Lanes))
		noteLines(t, columnNotes(s.Lanes))
		noteLines(t, acknowledgedNotes(s.Acknowledged))
	} else {
		acknowledgedLine(t, s.Acknowledged)
	}
	if s.showsTopics() {
		t.Line("")
		partitionsTable(t, s.Lanes, repeatProblems)
	}
}

func givenUpLine(t *terminal.Table, s api.Status) {
	if len(s.GivenUp) > 0 {
		t.Wrapped("", "an adoption skipped or repeated records: run `forebay gaps list` for details")
	}
}

func noteLines(t *terminal.Table, notes []string) {
	if len(notes) > 0 {
		t.Line("")
	}
	for _, note := range notes {
		t.Wrapped("", note)
	}
}

func intakeText(in api.Intake) string {
	limit := "no limit"
	if in.Limit > 0 {
		limit = fmt.Sprintf("limit %d/s", in.Limit)
	}
	if in.HeldBy != "" {
		limit += ", limited by " + in.HeldBy
	}
	return fmt.Sprintf("%.0f records/s, %s/s, %s", in.RecordsPerSecond, bytesText(int64(in.BytesPerSecond)), limit)
}

func laneLines(t *terminal.Table, node string, lane api.Lane, repeatProblems bool) {
	t.Line("")
	t.Wrapped("", fmt.Sprintf("lane %d: %s, leader %s, term %d", lane.Lane, lane.Role, cmp.Or(lane.Leader, "unknown"), lane.Term))
	if lane.Problem != "" && repeatProblems {
		t.Wrapped("problem: ", lane.Problem)
	}
	if lane.Closed != "" && repeatProblems {
		t.Wrapped("closed on "+node+": ", lane.Closed)
	}
	t.Wrapped("intake   ", intakeText(lane.Intake))
	t.Wrapped("log      ", fmt.Sprintf("%s, entries %d to %d, floor %d", bytesText(lane.Log.Bytes), lane.Log.First, lane.Log.Last, lane.Log.Floor))
	t.Wrapped("batches  ", fmt.Sprintf("last cut %s, %d active", cmp.Or(lane.Batches.LastCut, "none yet"), lane.Batches.Active))
}

// lanesTable shows several lanes side by side: who leads, what comes in, what waits.
func lanesTable(t *terminal.Table, node string, lanes []api.Lane, repeatProblems bool) {
	g := &terminal.Grid{Columns: []terminal.Column{
		{Title: "LANE"},
		{Title: "LEADER"},
		{Title: "RECORDS/S"},
		{Title: "BYTES/S", Drop: 2},
		{Title: "HELD BY", Drop: 5},
		{Title: "LAG"},
		{Title: "LOG", Drop: 4},
		{Title: "LAST CUT", Drop: 3},
		{Title: "ACTIVE", Drop: 1},
	}}
	var total api.Lane
	for _, l := range lanes {
		leader := cmp.Or(l.Leader, "none")
		if l.Preferred != "" && l.Preferred != l.Leader {
			leader += " for " + l.Preferred
		}
		held := hold.Short(l.Intake.HeldBy)
		g.Row(l.Lane, leader, fmt.Sprintf("%.0f", l.Intake.RecordsPerSecond), bytesText(int64(l.Intake.BytesPerSecond)), terminal.Brief{Full: l.Intake.HeldBy, Short: held},
			lagText(l), bytesText(l.Log.Bytes), api.ShortBatch(l.Batches.LastCut), l.Batches.Active)
		total.Intake.RecordsPerSecond += l.Intake.RecordsPerSecond
		total.Intake.BytesPerSecond += l.Intake.BytesPerSecond
		total.Log.Bytes += l.Log.Bytes
		total.Batches.Active += l.Batches.Active
	}
	var limit terminal.Brief
	if most := lanes[0].Intake.Limit; most > 0 {
		limit = terminal.Brief{Full: fmt.Sprintf("at most %d/s", most), Short: fmt.Sprintf("<=%d/s", most)}
	}
	g.Row("all", "", fmt.Sprintf("%.0f", total.Intake.RecordsPerSecond), bytesText(int64(total.Intake.BytesPerSecond)), limit,
		lagText(lanes...), bytesText(total.Log.Bytes), "", total.Batches.Active)
	t.Line("")
	t.Grid(g)
	for _, l := range lanes {
		if l.Problem != "" && repeatProblems {
			t.Wrapped(fmt.Sprintf("lane %d: ", l.Lane), l.Problem)
		}
		if l.Closed != "" && repeatProblems {
			t.Wrapped(fmt.Sprintf("lane %d: closed on %s: ", l.Lane, node), l.Closed)
		}
	}
}

// lagText counts the records that wait in Kafka for these lanes. It is "" if any lag is unknown.
func lagText(lanes ...api.Lane) string {
	var lag int64
	for _, l := range lanes {
		// Only a working leader knows the lane's partitions. A healthy lane may have none.
		if l.Leader == "" || (l.From != "" && l.From != l.Leader) || (len(l.Partitions) == 0 && (l.Problem != "" || l.Intake.Problem != "")) {
			return ""
		}
		for _, q := range l.Partitions {
			if partitionLag(q) < 0 {
				return ""
			}
			lag += partitionLag(q)
		}
	}
	return fmt.Sprint(lag)
}

// partitionLag is -1 if the lag is unknown.
func partitionLag(q api.Partition) int64 {
	if q.End < 0 || q.Next < 0 {
		return -1
	}
	return max(q.End-q.Next, 0)
}

// sinksTable shows each sink with its cursor in every lane. Without allErrors it leaves out the
// errors that the list of problems already shows.
func sinksTable(t *terminal.Table, lanes []api.Lane, allErrors bool) {
	type entry struct {
		api.Sink
		behind string
	}
	var entries []entry
	for _, l := range lanes {
		for _, s := range l.Sinks {
			entries = append(entries, entry{s, behindText(s, l.Batches.IntervalSeconds > 0)})
		}
	}
	if len(lanes) > 1 {
		slices.SortStableFunc(entries, func(a, b entry) int { return cmp.Compare(a.Name, b.Name) })
	}
	g := &terminal.Grid{Columns: []terminal.Column{
		{Title: "SINK", Name: true},
		{Title: "NEXT BATCH"},
		{Title: "STATE"},
		{Title: "BEHIND", ScreenOnly: true, Drop: 5},
		{Title: "RETRIES", Drop: 1},
		{Title: "LAST SUCCESS", Drop: 2},
		{Title: "PARKED", Drop: 4},
		{Title: "DROPPED", Drop: 3},
		{Title: "LAST ERROR", Note: true},
	}}
	const letterColumns = 8 // the first one's index; hidden if there are no dead letters
	letters := slices.ContainsFunc(entries, func(s entry) bool { return s.Sent+s.Redriven > 0 })
	if letters {
		g.Columns = slices.Insert(g.Columns, letterColumns, terminal.Column{Title: "SENT", Drop: 3}, terminal.Column{Title: "REDRIVEN", Drop: 1})
	}
	counted := slices.ContainsFunc(entries, func(s entry) bool { return s.Counts != nil })
	if counted {
		g.Columns = slices.Insert(g.Columns, len(g.Columns)-1,
			terminal.Column{Title: "WRITTEN", ScreenOnly: true, Drop: 3}, terminal.Column{Title: "LEFT OUT", ScreenOnly: true, Drop: 3})
	}
	last := ""
	for _, s := range entries {
		name, cursor := s.Name, batchCell(s.Cursor)
		if len(lanes) > 1 {
			cursor.Full = cursor.Short
		}
		if name == last {
			name = " "
		}
		last = s.Name
		if !allErrors && s.State != "idle" && s.State != "paused" {
			s.LastError = ""
		}
		cells := []any{name, cursor, stateOn(t.Screen, sinkState(s.Sink)), s.behind, s.Retries, timeCell(t.Screen, s.LastSuccess), s.Parked, s.Dropped}
		if letters {
			cells = append(cells, s.Sent, s.Redriven)
		}
		if s.Counts != nil && s.LastSuccess != nil { // a new leader's 0 would read as "never"
			cells = append(cells, s.Counts.Written, s.Counts.LeftOut)
		} else if counted {
			cells = append(cells, "", "")
		}
		g.Row(append(cells, s.LastError)...)
	}
	g.NotesBelow = !allErrors
	t.Grid(g)
}

// behindText is how many batches wait for a sink, and the age of the oldest. A node of 0.2 does
// not tell.
func behindText(s api.Sink, told bool) string {
	switch {
	case !told, s.Backfill != nil && s.Backfill.Starting:
		return ""
	case s.Backfill != nil:
		return count(int(s.Backfill.Left), "offset")
	case s.Behind == 0:
		return "0"
	case s.GathersUntil != nil:
		return fmt.Sprint(s.Behind)
	}
	return fmt.Sprintf("%d, %s", s.Behind, api.Age(s.BehindSeconds))
}

// rewordedCell is a table cell whose released text is kept for pipes, because scripts may match it.
type rewordedCell struct{ piped, terminal string }

var (
	detachedFrom = rewordedCell{"none: it goes on from Kafka, and needs no --sink-has", "none: it resumes from Kafka, and does not need --sink-has"}
	moreInBatch  = rewordedCell{"in this batch, which --all parks too", "in this batch; use --all to park them too"}
)

func (c rewordedCell) on(screen terminal.Screen) string {
	if screen.Terminal {
		return c.terminal
	}
	return c.piped
}

// terminalStates rewords some STATE cells for people. Piped tables keep the original values, because
// scripts may match them.
var terminalStates = strings.NewReplacer(
	"waits for resume", "waiting to be resumed",
	"waits for the log", "waiting for the log",
	"holds the log", "batches retained",
	"in trouble", "has a problem",
)

// stateOn returns a STATE cell as the screen shows it.
func stateOn(on terminal.Screen, state terminal.Brief) terminal.Brief {
	if !on.Terminal {
		return state
	}
	return terminal.Brief{Full: terminalStates.Replace(state.Full), Short: terminalStates.Replace(state.Short)}
}

func sinkState(s api.Sink) terminal.Brief {
	switch {
	case s.Backfill != nil && (s.Rewind == nil || s.Rewind.State == api.RewindResumed || !s.Configured):
		return detachedState(s)
	case s.Rewind != nil && s.Configured:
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

// partitionsTable shows all partitions. Without allDetails it leaves out the details that the list
// of problems already shows.
func partitionsTable(t *terminal.Table, lanes []api.Lane, allDetails bool) {
	type entry struct {
		api.Partition
		lane uint32
	}
	var entries []entry
	for _, l := range lanes {
		for _, q := range l.Partitions {
			entries = append(entries, entry{q, l.Lane})
		}
	}
	slices.SortFunc(entries, func(a, b entry) int {
		return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition.Partition, b.Partition.Partition))
	})
	const laneColumn = 2
	g := &terminal.Grid{Columns: []terminal.Column{
		{Title: "TOPIC", Name: true},
		{Title: "PARTITION"},
		{Title: "LANE", Drop: 2},
		{Title: "NEXT", Drop: 3},
		{Title: "END", Drop: 1},
		{Title: "LAG"},
		{Title: "STATE"},
		{Title: "DETAIL", Note: true},
	}}
	if len(lanes) == 1 {
		g.Columns = slices.Delete(g.Columns, laneColumn, laneColumn+1)
	}
	for _, q := range entries {
		lag := partitionLag(q.Partition)
		if !allDetails && q.State != "consuming" {
			q.Detail = ""
		}
		cells := []any{q.Topic, offsetText(int64(q.Partition.Partition)), q.lane, offsetText(q.Next), offsetText(q.End), offsetText(lag), q.State, q.Detail}
		if len(lanes) == 1 {
			cells = slices.Delete(cells, laneColumn, laneColumn+1)
		}
		g.Row(cells...)
	}
	g.NotesBelow = !allDetails
	t.Grid(g)
}

// offsetText writes an offset or a partition number. It is "" for one that is unknown.
func offsetText(offset int64) string {
	if offset < 0 {
		return ""
	}
	return fmt.Sprint(offset)
}

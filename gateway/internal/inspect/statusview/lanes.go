package statusview

import (
	"cmp"
	"fmt"

	"forebay/gateway/internal/inspect/display"
	"forebay/internal/api"
	"forebay/internal/base/hold"
	"forebay/internal/base/terminal"
)

// laneLines describes a single lane, for which a table would be harder to read.
func laneLines(t *terminal.Table, node string, lane api.Lane, repeatProblems bool) {
	t.Line("")
	t.Wrapped("", fmt.Sprintf("lane %d: %s, leader %s, term %d",
		lane.Lane, lane.Role, cmp.Or(lane.Leader, "unknown"), lane.Term))
	if lane.Problem != "" && repeatProblems {
		t.Wrapped("problem: ", lane.Problem)
	}
	if lane.Closed != "" && repeatProblems {
		t.Wrapped("closed on "+node+": ", lane.Closed)
	}
	t.Wrapped("intake   ", intakeText(lane.Intake))
	t.Wrapped("log      ", fmt.Sprintf("%s, entries %d to %d, %s %d", display.Bytes(lane.Log.Bytes),
		lane.Log.First, lane.Log.Last, display.Wording(t.Screen, "floor", "still needed from entry"), lane.Log.Floor))
	t.Wrapped("batches  ", fmt.Sprintf("last cut %s, %d active",
		cmp.Or(display.Batch(t.Screen, lane.Batches.LastCut), "none yet"), lane.Batches.Active))
}

// lanesTable shows the leader, the ingestion rate and the backlog of each lane, and their totals.
func lanesTable(t *terminal.Table, node string, lanes []api.Lane, repeatProblems bool) {
	g := &terminal.Grid{Columns: []terminal.Column{
		{Title: "LANE"},
		{Title: "LEADER"},
		{Title: "RECORDS/S"},
		{Title: "BYTES/S", Drop: 2},
		{Title: heldByTitle(t.Screen), Drop: 5},
		{Title: "LAG"},
		{Title: "LOG", Drop: 4},
		{Title: "LAST CUT", Drop: 3},
		{Title: "ACTIVE", Drop: 1},
	}}
	var total api.Lane
	for _, l := range lanes {
		leader := cmp.Or(l.Leader, "none")
		if l.Preferred != "" && l.Preferred != l.Leader {
			leader += display.Wording(t.Screen, " for "+l.Preferred, " ("+l.Preferred+" preferred)")
		}
		g.Row(l.Lane, leader, fmt.Sprintf("%.0f", l.Intake.RecordsPerSecond),
			display.Bytes(int64(l.Intake.BytesPerSecond)), heldByCell(l.Intake.HeldBy), lagText(l),
			display.Bytes(l.Log.Bytes), api.ShortBatch(l.Batches.LastCut), l.Batches.Active)
		total.Intake.RecordsPerSecond += l.Intake.RecordsPerSecond
		total.Intake.BytesPerSecond += l.Intake.BytesPerSecond
		total.Log.Bytes += l.Log.Bytes
		total.Batches.Active += l.Batches.Active
	}
	var limit terminal.Brief
	if rate := lanes[0].Intake.Limit; rate > 0 {
		limit = terminal.Brief{Full: fmt.Sprintf("at most %d/s", rate), Short: fmt.Sprintf("<=%d/s", rate)}
	}
	g.Row("all", "", fmt.Sprintf("%.0f", total.Intake.RecordsPerSecond),
		display.Bytes(int64(total.Intake.BytesPerSecond)), limit, lagText(lanes...),
		display.Bytes(total.Log.Bytes), "", total.Batches.Active)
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

func intakeText(in api.Intake) string {
	limit := "no limit"
	if in.Limit > 0 {
		limit = fmt.Sprintf("limit %d/s", in.Limit)
	}
	if in.HeldBy != "" {
		limit += ", limited by " + in.HeldBy
	}
	return fmt.Sprintf("%.0f records/s, %s/s, %s", in.RecordsPerSecond, display.Bytes(int64(in.BytesPerSecond)), limit)
}

func heldByTitle(screen terminal.Screen) string {
	return display.Wording(screen, "HELD BY", "LIMITED BY")
}

// heldByCell returns the cell that says what is limiting ingestion.
func heldByCell(heldBy string) terminal.Brief {
	return terminal.Brief{Full: heldBy, Short: hold.Short(heldBy)}
}

// lagText counts the records that these lanes have yet to consume from Kafka. It returns "" if the
// lag of any partition is unknown.
func lagText(lanes ...api.Lane) string {
	var lag int64
	for _, l := range lanes {
		if !listsAllPartitions(l) {
			return ""
		}
		for _, p := range l.Partitions {
			if partitionLag(p) < 0 {
				return ""
			}
			lag += partitionLag(p)
		}
	}
	return fmt.Sprint(lag)
}

// listsAllPartitions reports whether a lane's list of partitions is complete. Only a working leader
// knows the partitions. An empty list is not suspicious by itself, because a healthy lane may have
// no partitions.
func listsAllPartitions(l api.Lane) bool {
	reportedByLeader := l.Leader != "" && (l.From == "" || l.From == l.Leader)
	hasProblem := l.Problem != "" || l.Intake.Problem != ""
	return reportedByLeader && (len(l.Partitions) > 0 || !hasProblem)
}

// reachText says since when the log contains every batch.
func reachText(reach *api.Reach) string {
	text := fmt.Sprintf("goes back %s, to %s", api.Age(reach.Seconds), display.Time(&reach.Since))
	if reach.Whole {
		text += " (its start)"
	}
	return text
}

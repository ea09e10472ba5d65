package statusview

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"forebay/gateway/internal/inspect/display"
	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

// sinkStates lists the states of a sink, worst first. A state that only a later release knows is
// not in the list, and therefore counts as the worst.
var sinkStates = []string{
	"failed", "blocked", "retrying", "notConfigured", "removed", "paused", "delivering", "gathering", "idle",
}

func isWorse(state, than string) bool {
	return slices.Index(sinkStates, state) < slices.Index(sinkStates, than)
}

// sinkSum combines all lanes of one sink. It has the state of the worst lane, and the sums of the
// counters.
type sinkSum struct {
	api.Sink
	// lanes counts all lanes of the sink, and inState counts those that are in the worst state.
	lanes, inState int
	cursors        []string
	// reportsBehind is false if the node runs 0.2, which does not report how far a sink is behind.
	reportsBehind bool
	// hasEarlierRecords is true if the counts of some lane have restarted, or are unknown.
	hasEarlierRecords bool
	// rank is the position, among the problems of the status, of the code of the sink's worst
	// problem. A sink without a problem ranks last.
	rank int
}

// sumSinks lists the sinks with problems first, then those in a backfill, and then those that have
// refused records. The order depends on nothing that changes with each batch, so that the rows do
// not move under --watch.
func sumSinks(s api.Status) []sinkSum {
	var sums []sinkSum
	for _, l := range s.Lanes {
		for _, sink := range l.Sinks {
			i := slices.IndexFunc(sums, func(sum sinkSum) bool { return sum.Name == sink.Name })
			if i < 0 {
				i = len(sums)
				sums = append(sums, sinkSum{Sink: api.Sink{Name: sink.Name}, rank: sinkRank(s.Problems, sink.Name)})
			}
			sums[i].add(sink, l)
		}
	}
	priority := func(s sinkSum) int64 {
		if s.Backfill != nil {
			return 2
		}
		return min(s.Parked+s.Dropped+s.Sent, 1)
	}
	slices.SortFunc(sums, func(a, b sinkSum) int {
		return cmp.Or(
			cmp.Compare(a.rank, b.rank),
			cmp.Compare(priority(b), priority(a)),
			cmp.Compare(a.Name, b.Name),
		)
	})
	return sums
}

func sinkRank(problems []api.Finding, name string) int {
	own := slices.IndexFunc(problems, func(f api.Finding) bool { return f.OfSink() && f.Subject == name })
	if own < 0 {
		return len(problems)
	}
	return slices.IndexFunc(problems, func(f api.Finding) bool { return f.Code == problems[own].Code })
}

func (sum *sinkSum) add(s api.Sink, l api.Lane) {
	if sum.lanes == 0 || isWorse(s.State, sum.State) {
		sum.State = s.State
		sum.Configured = s.Configured
		sum.GathersUntil = s.GathersUntil
		sum.inState = 0
	}
	sum.lanes++
	if s.State == sum.State {
		sum.inState++
	}
	if s.Cursor != "" {
		sum.cursors = append(sum.cursors, api.ShortBatch(s.Cursor))
	}
	sum.reportsBehind = sum.reportsBehind || reportsBehind(l)
	sum.Behind += s.Behind
	sum.BehindSeconds = max(sum.BehindSeconds, s.BehindSeconds)
	sum.Retries = max(sum.Retries, s.Retries)
	sum.Parked += s.Parked
	sum.Dropped += s.Dropped
	sum.Sent += s.Sent
	sum.AheadOfLog += s.AheadOfLog
	sum.Backfill = sum.Backfill.Plus(s.Backfill)
	sum.HeldBy = cmp.Or(sum.HeldBy, s.HeldBy)
	if !errorIsAProblem(s) {
		sum.LastError = cmp.Or(sum.LastError, s.LastError)
	}
	if s.LastSuccess != nil && (sum.LastSuccess == nil || s.LastSuccess.After(*sum.LastSuccess)) {
		sum.LastSuccess = s.LastSuccess
	}
	sum.hasEarlierRecords = sum.hasEarlierRecords || s.Counts == nil || s.Counts.Partial
	if hasMeaningfulCounts(s) {
		sum.Counts = cmp.Or(sum.Counts, &api.SinkCounts{})
		sum.Counts.Written += s.Counts.Written
	}
	if s.Rewind != nil {
		sum.Rewind = cmp.Or(sum.Rewind, &api.SinkRewind{})
		sum.Rewind.Add(s.Rewind)
	}
}

// outsideLog reports whether the sink's position is before or after the batches in the log.
func (sum *sinkSum) outsideLog() bool { return sum.Backfill != nil || sum.AheadOfLog > 0 }

// state returns the worst state. If that state is unhealthy and affects only some of the lanes,
// the text includes their number.
func (sum *sinkSum) state() terminal.Brief {
	state := sinkState(sum.Sink)
	if sum.inState < sum.lanes && isWorse(sum.State, "delivering") {
		where := " in " + display.Count(sum.inState, "lane")
		state.Full += where
		state.Short += where
	}
	return state
}

// sinkSumsTable shows a row for each of the first sinks, and counts the others by state.
func sinkSumsTable(t *terminal.Table, sums []sinkSum, shown int) {
	g := &terminal.Grid{NotesBelow: true, Columns: []terminal.Column{
		{Title: "SINK", Name: true},
		{Title: "STATE"},
		{Title: "BEHIND"},
		{Title: "NEXT BATCH", Drop: 1},
		{Title: "RETRIES", Drop: 2},
		{Title: "LAST SUCCESS", Drop: 3},
		{Title: "WRITTEN", Drop: 4},
		{Title: "PARKED", Drop: 6},
		{Title: "DROPPED", Drop: 5},
		{Title: "LAST ERROR", Note: true},
	}}
	hasLetters := slices.ContainsFunc(sums, func(s sinkSum) bool { return s.Sent > 0 })
	if hasLetters {
		g.Columns = slices.Insert(g.Columns, len(g.Columns)-1, terminal.Column{Title: "SENT", Drop: 5})
	}
	for _, s := range sums[:shown] {
		written := ""
		if s.Counts != nil {
			written = countText(s.Counts.Written, s.hasEarlierRecords)
		}
		cells := []any{
			s.Name, stateCell(t.Screen, s.state()), behindText(s.Sink, s.reportsBehind),
			strings.Join(s.cursors, ","), s.Retries, display.TimeCell(t.Screen, s.LastSuccess),
			written, s.Parked, s.Dropped,
		}
		if hasLetters {
			cells = append(cells, s.Sent)
		}
		g.Row(append(cells, s.LastError)...)
	}
	t.Grid(g)
	for _, note := range historyNotes(sums[:shown]) {
		t.Wrapped("", note)
	}
	var states []string
	for _, s := range sums[shown:] {
		state := s.State
		if s.outsideLog() {
			state = stateCell(t.Screen, sinkState(s.Sink)).Short
		}
		states = append(states, state)
	}
	if len(states) > 0 {
		more := display.Count(len(states), "more sink")
		t.Wrapped("", fmt.Sprintf("... %s: %s (--sink NAME, --all)", more, tally(states)))
	}
}

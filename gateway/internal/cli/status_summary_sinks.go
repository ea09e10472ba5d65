package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

// sinkStates lists the states of a sink, worst first. One of a newer version counts as the worst.
var sinkStates = []string{"failed", "blocked", "retrying", "notConfigured", "removed", "paused", "delivering", "gathering", "idle"}

// sinkSum is one sink in all lanes. It has the state of its worst lane, and the sums of the counts.
type sinkSum struct {
	api.Sink
	// lanes counts all its lanes, and inState those that have the state.
	lanes, inState int
	cursors        []string
	// tellsBehind is false for a node of 0.2.
	tellsBehind bool
	// rank is the place of its worst problem's code in the status. It is higher without a problem.
	rank int
}

// sumSinks lists the sinks with problems first, then backfills, then those with refusals. It goes by
// nothing that changes with each batch, so that rows keep their places under --watch.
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
	interest := func(s sinkSum) int64 {
		if s.Backfill != nil {
			return 2
		}
		return min(s.Parked+s.Dropped+s.Sent, 1)
	}
	slices.SortFunc(sums, func(a, b sinkSum) int {
		return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(interest(b), interest(a)), cmp.Compare(a.Name, b.Name))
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
	if sum.lanes == 0 || slices.Index(sinkStates, s.State) < slices.Index(sinkStates, sum.State) {
		sum.State, sum.Configured, sum.GathersUntil, sum.inState = s.State, s.Configured, s.GathersUntil, 0
	}
	sum.lanes++
	if s.State == sum.State {
		sum.inState++
	}
	if s.Cursor != "" {
		sum.cursors = append(sum.cursors, api.ShortBatch(s.Cursor))
	}
	sum.tellsBehind = sum.tellsBehind || l.Batches.IntervalSeconds > 0
	sum.Behind += s.Behind
	sum.BehindSeconds = max(sum.BehindSeconds, s.BehindSeconds)
	sum.Retries = max(sum.Retries, s.Retries)
	sum.Parked += s.Parked
	sum.Dropped += s.Dropped
	sum.Sent += s.Sent
	sum.AheadOfLog += s.AheadOfLog
	sum.Backfill = sum.Backfill.Plus(s.Backfill)
	sum.HeldBy = cmp.Or(sum.HeldBy, s.HeldBy)
	if s.State == "idle" || s.State == "paused" { // the problems have all other errors
		sum.LastError = cmp.Or(sum.LastError, s.LastError)
	}
	if s.LastSuccess != nil && (sum.LastSuccess == nil || s.LastSuccess.After(*sum.LastSuccess)) {
		sum.LastSuccess = s.LastSuccess
	}
	if s.Counts != nil && s.LastSuccess != nil { // a new leader's 0 would read as "never"
		sum.Counts = cmp.Or(sum.Counts, &api.SinkCounts{})
		sum.Counts.Written += s.Counts.Written
	}
	if s.Rewind != nil {
		sum.Rewind = cmp.Or(sum.Rewind, &api.SinkRewind{})
		sum.Rewind.Add(s.Rewind)
	}
}

// outsideLog tells whether the sink stands before the log's batches, or beyond them.
func (sum *sinkSum) outsideLog() bool { return sum.Backfill != nil || sum.AheadOfLog > 0 }

// state says so if a sink is in trouble in only some of its lanes.
func (sum *sinkSum) state() terminal.Brief {
	state := sinkState(sum.Sink)
	if sum.inState < sum.lanes && slices.Index(sinkStates, sum.State) < slices.Index(sinkStates, "delivering") {
		where := " in " + count(sum.inState, "lane")
		state.Full += where
		state.Short += where
	}
	return state
}

// sinkSumsTable has a row for each of the first sinks, and counts the others.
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
	letters := slices.ContainsFunc(sums, func(s sinkSum) bool { return s.Sent > 0 })
	if letters {
		g.Columns = slices.Insert(g.Columns, len(g.Columns)-1, terminal.Column{Title: "SENT", Drop: 5})
	}
	for _, s := range sums[:shown] {
		written := ""
		if s.Counts != nil {
			written = fmt.Sprint(s.Counts.Written)
		}
		cells := []any{
			s.Name, stateOn(t.Screen, s.state()), behindText(s.Sink, s.tellsBehind), strings.Join(s.cursors, ","), s.Retries,
			timeCell(t.Screen, s.LastSuccess), written, s.Parked, s.Dropped,
		}
		if letters {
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
			state = stateOn(t.Screen, sinkState(s.Sink)).Short
		}
		states = append(states, state)
	}
	if len(states) > 0 {
		t.Wrapped("", fmt.Sprintf("... %s: %s (--sink NAME, --all)", count(len(states), "more sink"), tally(states)))
	}
}

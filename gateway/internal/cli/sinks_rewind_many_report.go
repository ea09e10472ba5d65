package cli

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/gateway/internal/inspect/display"
	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

// rewindsReport prints the results of a rewind, backfill, repair or undo of several sinks.
type rewindsReport struct {
	manyRewinds
	results []api.SinkRepaired
	view    sinkView
}

func (r rewindsReport) lines(t *terminal.Table) {
	total := r.total()
	t.Wrapped("", r.headline(total))
	if !r.order.Undo {
		total.refusedLines(t)
	}
	if r.order.DryRun || !r.apply {
		total.expiryLine(t)
	}
	t.Line("")
	r.sinksTable(t)
	r.view.moreLine(t)
	t.Line("")
	if !r.apply && !r.order.Undo {
		r.manualSteps(t)
	}
	r.nextLines(t)
}

// total adds up the results, and has the earliest of their deadlines.
func (r rewindsReport) total() (sum rewindReport) {
	sum.From = r.order.From
	for _, one := range r.results {
		sum.Records += one.Records
		sum.Refused += one.Refused
		sum.Retried += one.Retried
		sum.Retriable += one.Retriable
		if one.Expires != nil && (sum.Expires == nil || one.Expires.Before(*sum.Expires)) {
			sum.Expires = one.Expires
		}
	}
	return sum
}

func (r rewindsReport) headline(total rewindReport) string {
	var deleted int64
	for _, one := range r.results {
		deleted += one.Deleted
	}
	sinks, from := display.Count(len(r.results), "sink"), cmp.Or(r.order.From, r.order.To)
	rows, records := display.Count(int(deleted), "row"), display.Count(int(total.Records), "record")
	if r.order.DryRun {
		sinks += " would be"
	}
	switch {
	case r.order.Undo:
		return sinks + " moved back to the position before the rewind, and left paused"
	case r.apply:
		return fmt.Sprintf("%s repaired from %s onward: %s deleted, %s redelivered", sinks, from, rows, records)
	case r.order.From != "":
		return fmt.Sprintf("%s paused and set to backfill from %s in Kafka, to redeliver up to %s", sinks, from, records)
	}
	return fmt.Sprintf("%s paused and rewound to %s, to redeliver %s", sinks, from, records)
}

func (r rewindsReport) sinksTable(t *terminal.Table) {
	g := &terminal.Grid{Columns: []terminal.Column{{Title: "SINK", Name: true}, {Title: "FROM"}}}
	rowsTitle := "ROWS TO DELETE"
	if r.apply && !r.order.DryRun {
		rowsTitle = "ROWS DELETED"
	}
	if r.order.Undo {
		g.Columns[1].Title = "NEXT BATCH"
	} else {
		g.Columns[1].Drop = 1
		g.Columns = append(g.Columns, terminal.Column{Title: "RECORDS"}, terminal.Column{Title: rowsTitle})
	}
	for _, one := range r.results[:r.view.rows] {
		switch from := cmp.Or(one.From, one.To); {
		case r.order.Undo && one.From != "": // the sink is detached, so its cursor names no batch
			g.Row(one.Sink, "")
		case r.order.Undo:
			g.Row(one.Sink, from)
		case r.apply:
			g.Row(one.Sink, from, one.Records, one.Deleted)
		case one.Matches != nil:
			g.Row(one.Sink, from, one.Records, *one.Matches)
		default:
			g.Row(one.Sink, from, one.Records, "")
		}
	}
	t.Grid(g)
}

// manualSteps prints the offsets and the SQL with which the operator deletes the rows. A brief report has
// none of them, because it may also leave out a warning about a statement.
func (r rewindsReport) manualSteps(t *terminal.Table) {
	if r.view.isBrief {
		flags := " --all"
		if r.order.DryRun {
			flags += " --dry-run"
		}
		text := "To print the offsets that will be redelivered, run "
		if slices.ContainsFunc(r.results, func(one api.SinkRepaired) bool { return len(one.Statements) > 0 }) {
			text = "You must delete the rows before you resume a sink. To print the SQL, run "
		}
		t.Wrapped("", text+"`"+r.commandForPassed()+flags+"`")
		return
	}
	t.Row("SINK", "TOPIC", "PARTITION", "FIRST OFFSET", "LAST OFFSET")
	var sql []string
	for _, one := range r.results {
		for _, p := range one.Partitions {
			t.Row(one.Sink, p.Topic, p.Partition, p.First, p.Last)
		}
		if len(one.Statements) > 0 {
			sql = append(append(sql, "-- sink "+one.Sink), one.Statements...)
		}
	}
	t.Line("")
	if len(sql) == 0 {
		return
	}
	t.Wrapped("", "Before you resume a sink, run its SQL in its own database:")
	t.Line("  %s\n", strings.ReplaceAll(strings.Join(sql, "\n"), "\n", "\n  "))
}

func (r rewindsReport) nextLines(t *terminal.Table) {
	switch {
	case r.order.DryRun && r.apply:
		t.Wrapped("", "Nothing was changed. To repair these sinks, run `"+r.commandForPassed()+"`")
	case r.order.DryRun:
		t.Wrapped("", "Nothing was changed. To make this change, run `"+r.commandForPassed()+"`")
	case r.apply && r.order.From != "":
		t.Wrapped("", "To verify the result, run `forebay audit --from-kafka --strict`")
	case r.apply:
		t.Wrapped("", "To verify the result, run `forebay audit --strict`")
	case r.order.Undo:
		t.Wrapped("", "To resume delivery, run "+r.resumeCommands())
	default:
		t.Wrapped("", "Correct the mappings if necessary, and then run "+r.resumeCommands())
	}
}

// commandForPassed returns the command that changes the sinks of this report.
func (r rewindsReport) commandForPassed() string {
	if r.view.hasFailures {
		return r.commandFor(r.sinks.words) + " --partial"
	}
	return r.commandFor(r.sinks.words)
}

// resumeCommands merges the commands that the node has suggested for each sink, if they have the same flags.
func (r rewindsReport) resumeCommands() string {
	const resume = "forebay sinks resume "
	byFlags := map[string][]string{}
	for _, one := range r.results {
		flags := strings.TrimPrefix(one.Next, resume+one.Sink)
		byFlags[flags] = append(byFlags[flags], one.Sink)
	}
	coversSelection := len(byFlags) == 1 && !r.view.hasFailures && !r.view.hasSkipped
	var commands []string
	for _, flags := range slices.Sorted(maps.Keys(byFlags)) {
		words := byFlags[flags]
		if coversSelection {
			words = r.sinks.words
		}
		commands = append(commands, "`"+resume+shellWords(words)+flags+"`")
	}
	return strings.Join(commands, " and ")
}

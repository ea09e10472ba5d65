package cli

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"forebay/gateway/internal/inspect/display"
	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

// rewindReport prints the answer to a rewind. By default it prints all of it.
type rewindReport struct {
	api.SinkRewound
	order api.RewindOrder
	// brief sums the partitions up by topic, and counts warnings that repeat.
	brief bool
	// topics is the number of rows in a brief table.
	topics int
	// withoutSQL leaves all statements out. A part of one could be run, and delete other rows.
	withoutSQL bool
}

// fit leaves out what the screen has no room for. The statements go last.
func (r *rewindReport) fit(on terminal.Screen, fill func(*terminal.Table)) {
	if on.Fits(fill) {
		return
	}
	r.brief = true
	// A statement that is shorter than its replacement stays.
	const shortSQL = 4
	r.withoutSQL = !on.Fits(fill) && len(r.sqlLines()) > shortSQL
	const maxTopics = 10
	on.Grow(&r.topics, min(len(sumRewound(r.Partitions)), maxTopics), fill)
}

func (r *rewindReport) repairedLines(t *terminal.Table, deleted int64) {
	rows, records := display.Count(int(deleted), "row"), display.Count(int(r.Records), "record")
	if r.DryRun {
		t.Wrapped("", fmt.Sprintf("sink %s passed the checks: %s would be deleted, and %s would be redelivered", r.Sink, rows, records))
	} else {
		t.Wrapped("", fmt.Sprintf("sink %s was repaired from %s onward: %s deleted, %s redelivered", r.Sink, cmp.Or(r.From, r.To), rows, records))
	}
	r.topicsLine(t)
	r.refusedLines(t)
	if r.DryRun {
		r.expiryLine(t)
		r.warningLines(t, "--all")
		t.Wrapped("", fmt.Sprintf("Nothing was changed. To perform the repair, run `%s`", r.Next))
	} else {
		r.warningLines(t, "--dry-run --all")
		t.Wrapped("", fmt.Sprintf("To verify the result, run `%s`", r.Next))
	}
}

func (r *rewindReport) rewoundLines(t *terminal.Table) {
	is := "is"
	if r.DryRun {
		is = "would be"
	}
	switch {
	case r.Undo && r.From != "":
		t.Wrapped("", fmt.Sprintf("sink %s %s back at its previous position, and remains paused", r.Sink, is))
	case r.Undo:
		t.Wrapped("", fmt.Sprintf("sink %s %s back at %s, and remains paused", r.Sink, is, r.To))
	case r.From != "":
		t.Wrapped("", fmt.Sprintf("sink %s %s paused and set to backfill from %s in Kafka", r.Sink, is, r.From))
		r.topicsLine(t)
		t.Line("to be redelivered: up to %s", display.Count(int(r.Records), "record"))
		r.expiryLine(t)
		r.partitionLines(t)
	default:
		t.Wrapped("", fmt.Sprintf("sink %s %s paused and rewound to %s", r.Sink, is, r.To))
		r.topicsLine(t)
		r.comesAgainLines(t)
		r.partitionLines(t)
	}
	r.warningLines(t, "--all")
	t.Line("")
	if len(r.Statements) > 0 {
		r.deletionLines(t)
		t.Line("")
	}
	switch {
	case r.DryRun:
		t.Line("Nothing was changed. Run this without --dry-run before you delete any rows.")
	case r.Undo:
		t.Wrapped("", fmt.Sprintf("To resume delivery, run `%s`", r.Next))
	default:
		t.Wrapped("", fmt.Sprintf("Correct the mapping if necessary, and then run `%s`", r.Next))
	}
}

func (r *rewindReport) topicsLine(t *terminal.Table) {
	if len(r.Topics) > 0 {
		t.Wrapped("only these topics: ", strings.Join(r.Topics, ", "))
	}
}

func (r *rewindReport) refusedLines(t *terminal.Table) {
	if r.From != "" && r.Refused > 0 {
		t.Line("excluded: %s that the sink dropped or skipped", display.Count(int(r.Refused), "record"))
		return
	}
	if r.Retried > 0 {
		t.Line("retried: %s that the sink previously refused", display.Count(int(r.Retried), "record"))
	}
	if r.Retriable > 0 {
		t.Wrapped("excluded: ", display.Count(int(r.Retriable), "record")+" that the sink refused. Use --with-refused to include refused records")
	} else if r.Refused > 0 {
		t.Wrapped("excluded: ", display.Count(int(r.Refused), "record")+" that the sink refused, unless redriven")
	}
}

func (r *rewindReport) comesAgainLines(t *terminal.Table) {
	if r.Batches > 0 {
		t.Wrapped("", fmt.Sprintf("to be redelivered: %s in batches cut since %s", display.Count(int(r.Records), "record"), display.Time(r.Since)))
	}
	r.refusedLines(t)
	t.Line("the log retains these batches, and has space for another %s", display.Bytes(r.RoomBytes))
}

func (r *rewindReport) expiryLine(t *terminal.Table) {
	if text := r.Expiry(time.Now()); text != "" {
		t.Wrapped("", text)
	}
}

func (r *rewindReport) partitionLines(t *terminal.Table) {
	if len(r.Partitions) == 0 {
		return
	}
	t.Line("")
	if r.brief {
		r.topicsTable(t)
		return
	}
	t.Row("TOPIC", "PARTITION", "FIRST OFFSET", "LAST OFFSET")
	for _, p := range r.Partitions {
		t.Row(p.Topic, p.Partition, p.First, p.Last)
	}
}

// rewoundTopic holds what comes again of one topic.
type rewoundTopic struct {
	name       string
	partitions map[int32]bool
	offsets    int64
}

// sumRewound lists the largest topics first. A partition may have several ranges of offsets.
func sumRewound(ranges []api.RewoundPartition) []rewoundTopic {
	byName := map[string]rewoundTopic{}
	for _, p := range ranges {
		sum, seen := byName[p.Topic]
		if !seen {
			sum = rewoundTopic{name: p.Topic, partitions: map[int32]bool{}}
		}
		sum.partitions[p.Partition] = true
		sum.offsets += p.Last - p.First + 1
		byName[p.Topic] = sum
	}
	return slices.SortedFunc(maps.Values(byName), func(a, b rewoundTopic) int {
		return cmp.Or(cmp.Compare(b.offsets, a.offsets), cmp.Compare(a.name, b.name))
	})
}

func (r *rewindReport) topicsTable(t *terminal.Table) {
	topics, partitions := sumRewound(r.Partitions), 0
	g := &terminal.Grid{Columns: []terminal.Column{{Title: "TOPIC", Name: true}, {Title: "PARTITIONS"}, {Title: "OFFSETS"}}}
	for i, topic := range topics {
		partitions += len(topic.partitions)
		if i < r.topics {
			g.Row(topic.name, len(topic.partitions), topic.offsets)
		}
	}
	if r.topics > 0 {
		t.Grid(g)
	}
	t.Wrapped("", fmt.Sprintf("... %s of %s in total (--all)", display.Count(partitions, "partition"), display.Count(len(topics), "topic")))
}

// numbered matches a word that names a partition, an offset, a lane or a time.
var numbered = regexp.MustCompile(`\S*\d\S*`)

// warningLines prints the warnings. Of those that differ only in their numbers, a brief report has
// the first. flags says what shows the others.
func (r *rewindReport) warningLines(t *terminal.Table, flags string) {
	shapeOf := func(text string) string { return numbered.ReplaceAllString(text, "") }
	const label = "warning: "
	alike := map[string]int{}
	for _, text := range r.Warnings {
		alike[shapeOf(text)]++
	}
	for _, text := range r.Warnings {
		n := alike[shapeOf(text)]
		switch {
		case !r.brief || n == 1:
			t.Wrapped(label, text)
		case n > 1:
			t.Wrapped(label, text)
			t.Wrapped(strings.Repeat(" ", len(label)), fmt.Sprintf("... %d more like it (%s)", n-1, flags))
			delete(alike, shapeOf(text))
		}
	}
}

func (r *rewindReport) sqlLines() []string {
	return strings.Split(strings.Join(r.Statements, "\n"), "\n")
}

func (r *rewindReport) deletionLines(t *terminal.Table) {
	rows := "rows"
	if r.Matches != nil {
		rows = display.Count(int(*r.Matches), "row")
	}
	when := "After the rewind"
	if r.From != "" {
		when = "Before you resume the sink"
	}
	if r.withoutSQL {
		t.Wrapped("", fmt.Sprintf("%s, delete the %s to be redelivered. The SQL has %s in %s. To print it, run:",
			when, rows, display.Count(len(r.Statements), "statement"), display.Count(len(r.sqlLines()), "line")))
		t.Line("  `%s`", r.commandForAll())
		return
	}
	t.Line("%s, delete the %s matched by this SQL:", when, rows)
	for _, line := range r.sqlLines() {
		t.Line("  %s", line)
	}
}

// commandForAll repeats the rewind, which changes nothing more. It names the batches, because a
// duration would mean a later point by then.
func (r *rewindReport) commandForAll() string {
	order := r.order
	order.To = r.To
	order.From = r.From
	if r.DryRun {
		return order.Command(r.Sink) + " --dry-run --all"
	}
	return order.Command(r.Sink) + " --all"
}

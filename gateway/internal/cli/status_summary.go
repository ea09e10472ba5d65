package cli

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

const (
	// fewRows is how many sinks, topics, problems and examples get room before any of them gets more.
	fewRows = 3
	// mostTopics bounds the healthy topics on a tall screen.
	mostTopics = 10
)

// summary is the status for a terminal: sums over the lanes, the worst first, the problems last.
type summary struct {
	status   api.Status
	sinks    []sinkSum
	topics   []topicSum
	problems []api.ProblemGroup
	// shown says how much of each part has room.
	shown struct {
		sinks, topics, problems int
		// examples applies to each group of problems.
		examples                int
		notes, receivers, lanes bool
	}
}

// summarize gives the room of the screen to the parts, in the order of their use to an operator.
func summarize(s api.Status, on terminal.Screen) *summary {
	m := &summary{status: s, sinks: sumSinks(s), topics: sumTopics(s.Lanes), problems: s.ProblemGroups()}
	sinks, topics, problems, shown := len(m.sinks), len(m.topics), len(m.problems), &m.shown
	shown.sinks, shown.problems = min(sinks, 1), min(problems, 1)
	on.Grow(&shown.examples, 1, m.fill)
	on.Grow(&shown.topics, min(topics, 1), m.fill)
	on.Grow(&shown.problems, min(problems, fewRows), m.fill)
	on.Grow(&shown.examples, fewRows, m.fill)
	on.Grow(&shown.sinks, min(sinks, fewRows), m.fill)
	on.Grow(&shown.topics, min(topics, fewRows), m.fill)
	on.Grow(&shown.problems, problems, m.fill)
	on.Grow(&shown.sinks, sinks, m.fill)
	on.Try(&shown.notes, m.fill)
	on.Try(&shown.receivers, m.fill)
	on.Try(&shown.lanes, m.fill)
	troubled := len(slices.DeleteFunc(slices.Clone(m.topics), topicSum.healthy))
	on.Grow(&shown.topics, min(topics, max(troubled, mostTopics)), m.fill)
	return m
}

func (m *summary) fill(t *terminal.Table) {
	m.tables(t)
	if len(m.problems) > 0 {
		t.Line("")
		m.problemLines(t)
	}
}

func (m *summary) problemLines(t *terminal.Table) {
	for _, g := range m.problems[:m.shown.problems] {
		groupLines(t, g, m.shown.examples, briefly)
	}
	otherGroupsLine(t, m.problems[m.shown.problems:])
}

func (m *summary) tables(t *terminal.Table) {
	s := m.status
	ready := "ready"
	if !s.Ready {
		ready = "not ready"
	}
	t.Wrapped("", fmt.Sprintf("gateway %s, node %s, version %s, %s", s.Gateway, s.Node, s.Version, ready))
	overrideLines(t, s.Config)
	if len(s.Lanes) == 0 {
		return
	}
	m.flowLines(t)
	givenUpLine(t, s)
	if m.shown.lanes && len(s.Lanes) > 1 {
		lanesTable(t, s.Node, s.Lanes, false)
	}
	if m.shown.receivers {
		receiversTable(t, s.Lanes)
	}
	if len(m.sinks) > 0 {
		t.Line("")
		sinkSumsTable(t, m.sinks, m.shown.sinks)
		m.noteLines(t)
		acknowledgedLine(t, s.Acknowledged)
	}
	if m.shown.topics > 0 {
		t.Line("")
		topicSumsTable(t, m.topics, m.shown.topics)
	} else if len(m.topics) > 0 {
		t.Wrapped("", "... "+count(len(m.topics), "topic")+" (--topic NAME, --all)")
	}
}

// flowLines sums up the intake and the log, and stands in for the tables that have no room.
func (m *summary) flowLines(t *terminal.Table) {
	lanes := m.status.Lanes
	var total api.Lane
	for _, l := range lanes {
		total.Intake.RecordsPerSecond += l.Intake.RecordsPerSecond
		total.Intake.BytesPerSecond += l.Intake.BytesPerSecond
		total.Intake.Limit = max(total.Intake.Limit, l.Intake.Limit)
		total.Intake.HeldBy = cmp.Or(total.Intake.HeldBy, l.Intake.HeldBy)
		total.Log.Bytes += l.Log.Bytes
	}
	intake := intakeText(total.Intake) + ", lag " + cmp.Or(lagText(lanes...), "unknown")
	if n := len(sumReceivers(lanes)); n > 0 && !m.shown.receivers {
		intake += ", " + count(n, "receiver") + " (--all)"
	}
	t.Wrapped("intake   ", intake)
	log := bytesText(total.Log.Bytes)
	if reach := api.ReachOf(lanes); reach != nil {
		log += ", " + reachText(reach)
	}
	t.Wrapped("log      ", log)
	switch {
	case len(lanes) == 1:
		l := lanes[0]
		t.Wrapped(fmt.Sprintf("lane %-3d ", l.Lane), fmt.Sprintf("%s, leader %s, last cut %s, %d active",
			l.Role, cmp.Or(l.Leader, "unknown"), cmp.Or(api.ShortBatch(l.Batches.LastCut), "none yet"), l.Batches.Active))
	case !m.shown.lanes:
		t.Wrapped("lanes    ", leadersText(lanes)+" (--all)")
	}
}

// leadersText counts the lanes of each leader.
func leadersText(lanes []api.Lane) string {
	led := map[string]int{}
	for _, l := range lanes {
		led[cmp.Or(l.Leader, "nobody")]++
	}
	var parts []string
	for _, leader := range slices.Sorted(maps.Keys(led)) {
		parts = append(parts, fmt.Sprintf("%d led by %s", led[leader], leader))
	}
	return strings.Join(parts, ", ")
}

func (m *summary) noteLines(t *terminal.Table) {
	const maxAuditLines = 3
	if lines := auditLines(m.status.Lanes); len(lines) > maxAuditLines || (len(lines) > 1 && !m.shown.notes) {
		t.Wrapped("", "audit: "+auditSummary(m.status.Lanes)+" (--sink NAME, --all)")
	} else {
		for _, line := range lines {
			t.Wrapped("", line)
		}
	}
	notes := slices.Concat(api.ParkedNotes(m.status.Lanes), leftOutNotes(m.status.Lanes), columnNotes(m.status.Lanes))
	if len(notes) > 0 && !m.shown.notes {
		t.Wrapped("", fmt.Sprintf("... %s on parked or omitted data (--sink NAME, --all)", count(len(notes), "note")))
		return
	}
	for _, note := range notes {
		t.Wrapped("", note)
	}
}

// tally counts equal words, as in "2 failed, 25 idle". It keeps the order of their first mention.
func tally(words []string) string {
	var order, parts []string
	counts := map[string]int{}
	for _, word := range words {
		if counts[word] == 0 {
			order = append(order, word)
		}
		counts[word]++
	}
	for _, word := range order {
		parts = append(parts, fmt.Sprintf("%d %s", counts[word], word))
	}
	return strings.Join(parts, ", ")
}

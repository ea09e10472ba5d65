package statusview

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

const (
	// fewRows is how many sinks, topics, problems and examples are shown before any of these parts
	// may grow further.
	fewRows = 3
	// maxHealthyTopics is the number of rows up to which a tall screen adds healthy topics.
	maxHealthyTopics = 10
)

// summary is the status for a terminal. It sums each sink and topic over all lanes, lists the
// worst ones first, and ends with the problems.
type summary struct {
	status   api.Status
	sinks    []sinkSum
	topics   []topicSum
	problems []api.ProblemGroup
	// shown records how much of each part fits on the screen.
	shown struct {
		sinks, topics, problems int
		// examples applies to each group of problems.
		examples                int
		notes, receivers, lanes bool
	}
}

// summarize divides the lines of the screen among the parts of the status, starting with those
// that are most useful to an operator.
func summarize(s api.Status, screen terminal.Screen) *summary {
	m := &summary{status: s, sinks: sumSinks(s), topics: sumTopics(s.Lanes), problems: s.ProblemGroups()}
	sinks, topics, problems := len(m.sinks), len(m.topics), len(m.problems)
	shown := &m.shown
	shown.sinks = min(sinks, 1)
	shown.problems = min(problems, 1)
	screen.Grow(&shown.examples, 1, m.fill)
	screen.Grow(&shown.topics, min(topics, 1), m.fill)
	screen.Grow(&shown.problems, min(problems, fewRows), m.fill)
	screen.Grow(&shown.examples, fewRows, m.fill)
	screen.Grow(&shown.sinks, min(sinks, fewRows), m.fill)
	screen.Grow(&shown.topics, min(topics, fewRows), m.fill)
	screen.Grow(&shown.problems, problems, m.fill)
	screen.Grow(&shown.sinks, sinks, m.fill)
	screen.Try(&shown.notes, m.fill)
	screen.Try(&shown.receivers, m.fill)
	screen.Try(&shown.lanes, m.fill)
	unhealthy := len(slices.DeleteFunc(slices.Clone(m.topics), topicSum.healthy))
	screen.Grow(&shown.topics, min(topics, max(unhealthy, maxHealthyTopics)), m.fill)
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
	OverrideLines(t, s.Config)
	if len(s.Lanes) == 0 {
		return
	}
	m.flowLines(t)
	adoptionLossLine(t, s)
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
		t.Wrapped("", "... "+display.Count(len(m.topics), "topic")+" (--topic NAME, --all)")
	}
}

// flowLines sums up ingestion and the log. It also mentions the receivers and lanes if their
// tables do not fit on the screen.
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
		intake += ", " + display.Count(n, "receiver") + " (--all)"
	}
	t.Wrapped("intake   ", intake)
	log := display.Bytes(total.Log.Bytes)
	if reach := api.ReachOf(lanes); reach != nil {
		log += ", " + reachText(reach)
	}
	t.Wrapped("log      ", log)
	switch {
	case len(lanes) == 1:
		l := lanes[0]
		lastCut := cmp.Or(api.ShortBatch(l.Batches.LastCut), "none yet")
		t.Wrapped(fmt.Sprintf("lane %-3d ", l.Lane), fmt.Sprintf("%s, leader %s, last cut %s, %d active",
			l.Role, cmp.Or(l.Leader, "unknown"), lastCut, l.Batches.Active))
	case !m.shown.lanes:
		t.Wrapped("lanes    ", leadersText(lanes)+" (--all)")
	}
}

// leadersText counts the lanes that each node leads.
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
	lanes := m.status.Lanes
	lines := auditLines(lanes)
	if len(lines) > maxAuditLines || (len(lines) > 1 && !m.shown.notes) {
		t.Wrapped("", "audit: "+auditSummary(lanes)+" (--sink NAME, --all)")
	} else {
		for _, line := range lines {
			t.Wrapped("", line)
		}
	}
	notes := slices.Concat(api.ParkedNotes(lanes), leftOutNotes(lanes), columnNotes(lanes))
	if len(notes) > 0 && !m.shown.notes {
		t.Wrapped("", "... "+display.Count(len(notes), "note")+" on parked or omitted data (--sink NAME, --all)")
		return
	}
	for _, note := range notes {
		t.Wrapped("", note)
	}
}

// tally counts equal words, as in "2 failed, 25 idle", in the order of their first occurrence.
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

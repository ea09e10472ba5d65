package statusview

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"forebay/gateway/internal/inspect/display"
	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

// topicSum combines the partitions of one topic from all lanes.
type topicSum struct {
	name       string
	partitions int
	// lag is the sum over the partitions whose lag is known. lagKnown is true if that includes
	// every partition.
	lag      int64
	lagKnown bool
	// unhealthyStates has the state of each partition that is not consuming.
	unhealthyStates []string
}

func (s topicSum) healthy() bool { return len(s.unhealthyStates) == 0 }

// urgency is highest for a topic that has a problem of its own. A paused topic ranks lower,
// because all topics are paused together when ingestion is held.
func (s topicSum) urgency() int {
	if slices.ContainsFunc(s.unhealthyStates, func(state string) bool { return state != "paused" }) {
		return 2
	}
	return min(len(s.unhealthyStates), 1)
}

// sumTopics lists the unhealthy topics first, and otherwise orders the topics by descending lag.
func sumTopics(lanes []api.Lane) []topicSum {
	byName := map[string]topicSum{}
	for _, l := range lanes {
		for _, p := range l.Partitions {
			sum, seen := byName[p.Topic]
			if !seen {
				sum = topicSum{name: p.Topic, lagKnown: true}
			}
			if p.Partition >= 0 { // a missing topic is reported as partition -1
				sum.partitions++
			}
			lag := partitionLag(p)
			sum.lag += max(lag, 0)
			sum.lagKnown = sum.lagKnown && lag >= 0
			if p.State != "consuming" {
				sum.unhealthyStates = append(sum.unhealthyStates, p.State)
			}
			byName[p.Topic] = sum
		}
	}
	return slices.SortedFunc(maps.Values(byName), func(a, b topicSum) int {
		return cmp.Or(
			cmp.Compare(b.urgency(), a.urgency()),
			cmp.Compare(b.lag, a.lag),
			cmp.Compare(a.name, b.name),
		)
	})
}

func (s topicSum) state() string {
	if s.healthy() {
		return "consuming"
	}
	allUnhealthy := len(s.unhealthyStates) >= s.partitions
	oneState := len(slices.Compact(slices.Clone(s.unhealthyStates))) == 1
	if allUnhealthy && oneState {
		return s.unhealthyStates[0]
	}
	return tally(s.unhealthyStates)
}

// topicSumsTable shows a row for each of the first topics, and counts the others.
func topicSumsTable(t *terminal.Table, sums []topicSum, shown int) {
	g := &terminal.Grid{Columns: []terminal.Column{
		{Title: "TOPIC", Name: true},
		{Title: "PARTITIONS", Drop: 1},
		{Title: "LAG"},
		{Title: "STATE"},
	}}
	for _, s := range sums[:shown] {
		lag := ""
		if s.lagKnown {
			lag = fmt.Sprint(s.lag)
		}
		g.Row(s.name, s.partitions, lag, s.state())
	}
	t.Grid(g)
	t.Wrapped("", "... "+otherTopicsText(sums, shown)+" (--topic NAME, --all)")
}

func otherTopicsText(sums []topicSum, shown int) string {
	partitions := 0
	for _, s := range sums {
		partitions += s.partitions
	}
	if shown == len(sums) {
		return "offsets not shown for " + display.Count(partitions, "partition")
	}
	var lag int64
	lagKnown := true
	unhealthy := 0
	for _, s := range sums[shown:] {
		lag += s.lag
		lagKnown = lagKnown && s.lagKnown
		if !s.healthy() {
			unhealthy++
		}
	}
	text := display.Count(len(sums)-shown, "more topic")
	if unhealthy > 0 {
		text += fmt.Sprintf(", %d not consuming", unhealthy)
	}
	if lagKnown {
		text += fmt.Sprintf(", lag %d", lag)
	}
	return text
}

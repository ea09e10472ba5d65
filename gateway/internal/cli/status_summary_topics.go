package cli

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

// topicSum is one topic in all lanes.
type topicSum struct {
	name       string
	partitions int
	// lag is the sum of the partitions whose lag is known. It is all of them if lagKnown is true.
	lag      int64
	lagKnown bool
	// troubles has the state of each partition that is not consuming.
	troubles []string
}

func (s topicSum) healthy() bool { return len(s.troubles) == 0 }

// urgency is highest for a topic with a trouble of its own. A held intake pauses all topics alike.
func (s topicSum) urgency() int {
	if slices.ContainsFunc(s.troubles, func(state string) bool { return state != "paused" }) {
		return 2
	}
	return min(len(s.troubles), 1)
}

// sumTopics lists the topics in trouble first, and then goes by lag.
func sumTopics(lanes []api.Lane) []topicSum {
	byName := map[string]topicSum{}
	for _, l := range lanes {
		for _, q := range l.Partitions {
			sum, seen := byName[q.Topic]
			if !seen {
				sum = topicSum{name: q.Topic, lagKnown: true}
			}
			if q.Partition >= 0 { // -1 stands for a missing topic
				sum.partitions++
			}
			lag := partitionLag(q)
			sum.lag += max(lag, 0)
			sum.lagKnown = sum.lagKnown && lag >= 0
			if q.State != "consuming" {
				sum.troubles = append(sum.troubles, q.State)
			}
			byName[q.Topic] = sum
		}
	}
	return slices.SortedFunc(maps.Values(byName), func(a, b topicSum) int {
		return cmp.Or(cmp.Compare(b.urgency(), a.urgency()), cmp.Compare(b.lag, a.lag), cmp.Compare(a.name, b.name))
	})
}

func (s topicSum) state() string {
	switch {
	case s.healthy():
		return "consuming"
	case len(s.troubles) >= s.partitions && len(slices.Compact(slices.Clone(s.troubles))) == 1:
		return s.troubles[0]
	}
	return tally(s.troubles)
}

// topicSumsTable has a row for each of the first topics, and counts the others.
func topicSumsTable(t *terminal.Table, sums []topicSum, shown int) {
	g := &terminal.Grid{Columns: []terminal.Column{{Title: "TOPIC", Name: true}, {Title: "PARTITIONS", Drop: 1}, {Title: "LAG"}, {Title: "STATE"}}}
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
	partitions, troubled := 0, 0
	for _, s := range sums {
		partitions += s.partitions
	}
	if shown == len(sums) {
		return "offsets not shown for " + count(partitions, "partition")
	}
	lag, lagKnown := int64(0), true
	for _, s := range sums[shown:] {
		lag += s.lag
		lagKnown = lagKnown && s.lagKnown
		if !s.healthy() {
			troubled++
		}
	}
	text := count(len(sums)-shown, "more topic")
	if troubled > 0 {
		text += fmt.Sprintf(", %d not consuming", troubled)
	}
	if lagKnown {
		text += fmt.Sprintf(", lag %d", lag)
	}
	return text
}

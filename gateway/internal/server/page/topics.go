package page

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"forebay/internal/api"
)

const (
	// topicRows bounds the rows of an answer.
	topicRows = 50
	// silentAfter is the age of a last record from which its topic counts as silent. traffic.js has
	// the same.
	silentAfter = time.Minute
)

// listTopics joins the partitions with the traffic, worst first. A topic of posted records has no
// partitions, and neither has one that is no longer read.
func listTopics(now time.Time, sums []api.TopicSum, traffic map[string]api.Traffic, sinks map[string]Sink) []api.TopicRow {
	byName := make(map[string]api.TopicSum, len(traffic))
	for name := range traffic {
		byName[name] = api.TopicSum{Topic: name}
	}
	for _, sum := range sums {
		byName[sum.Topic] = sum
	}
	names := slices.Sorted(maps.Keys(sinks))
	rows := make([]api.TopicRow, 0, len(byName))
	for _, sum := range byName {
		row := api.TopicRow{TopicSum: sum, Traffic: traffic[sum.Topic], Sinks: []string{}}
		for _, name := range names {
			if sinks[name].Gets(sum.Topic) {
				row.Sinks = append(row.Sinks, name)
			}
		}
		rows = append(rows, row)
	}
	slices.SortFunc(rows, func(a, b api.TopicRow) int {
		return cmp.Or(worseTopic(a.TopicSum, b.TopicSum), silence(now, b.Traffic)-silence(now, a.Traffic), cmp.Compare(a.Topic, b.Topic))
	})
	return rows
}

func worseTopic(a, b api.TopicSum) int {
	return cmp.Or(b.Troubled-a.Troubled, lagRank(b.Lag)-lagRank(a.Lag))
}

// silence is 1 if records came once and have stopped, and else 0.
func silence(now time.Time, t api.Traffic) int {
	if rateOf(t) == 0 && t.LastRecord != nil && now.Sub(*t.LastRecord) >= silentAfter {
		return 1
	}
	return 0
}

var topicOrders = orders[api.TopicRow]{
	"topic":      func(a, b api.TopicRow) int { return cmp.Compare(a.Topic, b.Topic) },
	"partitions": func(a, b api.TopicRow) int { return a.Partitions - b.Partitions },
	"troubled":   func(a, b api.TopicRow) int { return a.Troubled - b.Troubled },
	"lag":        func(a, b api.TopicRow) int { return cmp.Compare(a.Lag, b.Lag) },
	"rate":       func(a, b api.TopicRow) int { return cmp.Compare(rateOf(a.Traffic), rateOf(b.Traffic)) },
	"lastRecord": func(a, b api.TopicRow) int { return lastOf(a.Traffic).Compare(lastOf(b.Traffic)) },
	"sinks":      func(a, b api.TopicRow) int { return slices.Compare(a.Sinks, b.Sinks) },
}

// rateOf is -1 if the rate is not known.
func rateOf(t api.Traffic) float64 {
	if t.RecordsPerSecond == nil {
		return -1
	}
	return *t.RecordsPerSecond
}

// lastOf is zero if the time is not known.
func lastOf(t api.Traffic) time.Time {
	if t.LastRecord == nil {
		return time.Time{}
	}
	return *t.LastRecord
}

// Topics implements [admin.WebPage].
func (p *Page) Topics(ctx context.Context, q api.RowQuery) (api.TopicRows, error) {
	s, err := p.await(ctx, 0)
	if err != nil {
		return api.TopicRows{}, err
	}
	found := matching(s.topics(), func(row *api.TopicRow) bool {
		if (q.Topic != "" && q.Topic != row.Topic) || (q.Sink != "" && !slices.Contains(row.Sinks, q.Sink)) {
			return false
		}
		return hasWords(row.Topic+" "+strings.Join(row.Sinks, " "), q.Match)
	})
	rows, err := topicOrders.page(found, q, topicRows)
	return api.TopicRows{Rows: rows, Matching: len(found)}, err
}

package page

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"forebay/internal/api"
	"forebay/internal/record"
)

// These bound the rows of an answer.
const (
	maxTopics     = 20
	partitionRows = 100
	batchRows     = 25
)

// lagOf is -1 if the lag is not known.
func lagOf(p api.Partition) int64 {
	if p.End < 0 || p.Next < 0 {
		return -1
	}
	return max(p.End-p.Next, 0)
}

// trouble is 2 for a partition that needs an operator, 1 for another that is not read, and else 0.
func trouble(p api.Partition) int {
	switch p.State {
	case "outOfRange", "blocked", "diverged":
		return 2
	case "consuming", "paused":
		return 0
	}
	return 1
}

// takePartitions moves the partitions out of a status.
func takePartitions(status *api.Status) (rows []api.PartitionRow) {
	all := 0
	for _, l := range status.Lanes {
		all += len(l.Partitions)
	}
	rows = make([]api.PartitionRow, 0, all)
	for i := range status.Lanes {
		l := &status.Lanes[i]
		for _, p := range l.Partitions {
			rows = append(rows, api.PartitionRow{Partition: p, Lane: l.Lane, Lag: lagOf(p)})
		}
		l.Partitions = []api.Partition{}
	}
	return rows
}

// lagRank is 0 for a lag below 1,000, and rises by one for each further digit. Rows that are
// sorted by this rank do not change places every second.
func lagRank(lag int64) (rank int) {
	for ; lag >= 1000; lag /= 10 {
		rank++
	}
	return rank
}

func worstFirst(rows []api.PartitionRow) []api.PartitionRow {
	slices.SortFunc(rows, func(a, b api.PartitionRow) int {
		p, q := &a.Partition, &b.Partition
		return cmp.Or(trouble(*q)-trouble(*p), lagRank(b.Lag)-lagRank(a.Lag),
			cmp.Compare(p.Topic, q.Topic), cmp.Compare(p.Partition, q.Partition))
	})
	return rows
}

func sumTopics(rows []api.PartitionRow) (topics []api.TopicSum, total api.TopicSum) {
	topics = []api.TopicSum{}
	places := map[string]int{}
	for _, row := range rows {
		name := row.Partition.Topic
		at, seen := places[name]
		if !seen {
			at, places[name], topics = len(topics), len(topics), append(topics, api.TopicSum{Topic: name})
		}
		for _, sum := range []*api.TopicSum{&topics[at], &total} {
			sum.Partitions++
			sum.Troubled += min(trouble(row.Partition), 1)
			sum.Waiting += trouble(row.Partition) / 2
			sum.Lag += max(row.Lag, 0)
		}
	}
	slices.SortFunc(topics, func(a, b api.TopicSum) int { return cmp.Or(worseTopic(a, b), cmp.Compare(a.Topic, b.Topic)) })
	return topics, total
}

var partitionOrders = orders[api.PartitionRow]{
	"topic": func(a, b api.PartitionRow) int {
		return cmp.Or(cmp.Compare(a.Partition.Topic, b.Partition.Topic), cmp.Compare(a.Partition.Partition, b.Partition.Partition))
	},
	"partition": func(a, b api.PartitionRow) int { return cmp.Compare(a.Partition.Partition, b.Partition.Partition) },
	"lane":      func(a, b api.PartitionRow) int { return cmp.Compare(a.Lane, b.Lane) },
	"state":     func(a, b api.PartitionRow) int { return cmp.Compare(a.Partition.State, b.Partition.State) },
	"next":      func(a, b api.PartitionRow) int { return cmp.Compare(a.Partition.Next, b.Partition.Next) },
	"end":       func(a, b api.PartitionRow) int { return cmp.Compare(a.Partition.End, b.Partition.End) },
	"lag":       func(a, b api.PartitionRow) int { return cmp.Compare(a.Lag, b.Lag) },
}

// Partitions implements [admin.WebPage].
func (p *Page) Partitions(ctx context.Context, q api.RowQuery) (api.PartitionRows, error) {
	s, err := p.await(ctx, 0)
	if err != nil {
		return api.PartitionRows{}, err
	}
	words := strings.Fields(strings.ToLower(q.Match))
	found := matching(s.partitions(), func(row *api.PartitionRow) bool {
		if q.Topic != "" && q.Topic != row.Partition.Topic {
			return false
		}
		return !slices.ContainsFunc(words, func(word string) bool { return !matches(row.Partition, word) })
	})
	rows, err := partitionOrders.page(found, q, partitionRows)
	return api.PartitionRows{Rows: rows, Matching: len(found)}, err
}

// matches reports whether a search word selects a partition. A number must equal the partition's
// number or its topic. Any other word must occur in the topic or the state.
func matches(p api.Partition, word string) bool {
	if n, err := strconv.ParseUint(word, 10, 31); err == nil {
		return int32(n) == p.Partition || word == p.Topic
	}
	return strings.Contains(strings.ToLower(p.Topic+" "+p.State), word)
}

// Batches implements [admin.WebPage]. A batch is active while some sink lacks it. The argument
// from has one batch number for each lane. Active batches are listed upwards from that number. The
// others are listed downwards, starting just below it.
func (p *Page) Batches(active bool, from []uint64) api.BatchRows {
	logs := p.node.Logs()
	places, sinks := make([]uint64, len(logs)), make([][]record.SinkState, len(logs))
	var infos []record.BatchInfo
	for k, log := range logs {
		if log == nil {
			continue
		}
		places[k], sinks[k] = math.MaxUint64, log.Sinks()
		for _, s := range sinks[k] {
			places[k] = min(places[k], s.Needs())
		}
		switch {
		case k < len(from) && active:
			places[k] = max(places[k], from[k])
		case k < len(from):
			places[k] = min(places[k], from[k])
		}
		if active {
			infos = append(infos, log.Batches(places[k], batchRows+1)...)
		} else {
			infos = append(infos, log.BatchesBefore(places[k], batchRows+1)...)
		}
	}
	slices.SortFunc(infos, func(a, b record.BatchInfo) int {
		return cmp.Or(cmp.Compare(a.CutAt, b.CutAt), cmp.Compare(a.ID.Lane, b.ID.Lane))
	})
	if !active {
		slices.Reverse(infos)
	}
	rows := api.BatchRows{Batches: []api.Batch{}}
	for _, b := range infos[:min(len(infos), batchRows)] {
		k := b.ID.Lane
		rows.Batches = append(rows.Batches, rowOf(b, logs[k], sinks[k]))
		places[k] = b.ID.Seq
		if active {
			places[k]++
		}
	}
	if len(infos) > batchRows {
		words := make([]string, len(places))
		for k, seq := range places {
			words[k] = strconv.FormatUint(seq, 10)
		}
		rows.Next = strings.Join(words, ".")
	}
	return rows
}

func rowOf(b record.BatchInfo, log deliveryIndex, sinks []record.SinkState) api.Batch {
	row := api.Batch{
		ID: b.ID.String(), Lane: b.ID.Lane, Seq: b.ID.Seq, CutAt: *instant(b.CutAt), Records: b.Records, Bytes: b.Bytes,
		Ranges: []record.Range{}, Sinks: []api.BatchSink{},
	}
	for _, s := range sinks {
		if d, delivered := log.DoneOf(s.Name, b.ID.Seq); delivered {
			row.Sinks = append(row.Sinks, api.BatchSink{
				Name: s.Name, State: "done", Attempts: int(d.Attempts), StartedAt: instant(d.StartedAt), DoneAt: instant(d.DoneAt),
			})
		} else if s.Needs() <= b.ID.Seq {
			row.Sinks = append(row.Sinks, api.BatchSink{Name: s.Name, State: "waiting"})
		}
	}
	return row
}

func instant(ms int64) *time.Time { return new(time.UnixMilli(ms).UTC()) }

package cli

import (
	"cmp"
	"fmt"
	"slices"

	"forebay/internal/api"
	"forebay/internal/base/hold"
	"forebay/internal/base/terminal"
)

// sumReceivers sums each receiver over the lanes. A gateway with only [receiver.kafka] lists none.
func sumReceivers(lanes []api.Lane) []api.Receiver {
	var sums []api.Receiver
	for _, l := range lanes {
		for _, r := range l.Receivers {
			i := slices.IndexFunc(sums, func(s api.Receiver) bool { return s.Name == r.Name })
			if i < 0 {
				sums = append(sums, r)
				continue
			}
			s := &sums[i]
			s.RecordsPerSecond, s.BytesPerSecond = s.RecordsPerSecond+r.RecordsPerSecond, s.BytesPerSecond+r.BytesPerSecond
			s.HeldBy, s.Problem = cmp.Or(s.HeldBy, r.HeldBy), cmp.Or(s.Problem, r.Problem)
		}
	}
	return sums
}

func receiversTable(t *terminal.Table, lanes []api.Lane) {
	sums := sumReceivers(lanes)
	if len(sums) == 0 {
		return
	}
	g := &terminal.Grid{Columns: []terminal.Column{
		{Title: "RECEIVER", Name: true},
		{Title: "KIND", Drop: 1},
		{Title: "STATE"},
		{Title: "RECORDS/S"},
		{Title: "BYTES/S", Drop: 2},
		{Title: "LIMIT", Drop: 3},
		{Title: "HELD BY", Drop: 4},
	}}
	for _, r := range sums {
		state, limit := "working", ""
		if r.Problem != "" {
			state = "in trouble"
		}
		if r.Limit > 0 {
			limit = fmt.Sprintf("%d/s", r.Limit)
		}
		held := hold.Short(r.HeldBy)
		g.Row(r.Name, r.Kind, stateOn(t.Screen, terminal.Brief{Full: state, Short: state}),
			fmt.Sprintf("%.0f", r.RecordsPerSecond), bytesText(int64(r.BytesPerSecond)), limit, terminal.Brief{Full: r.HeldBy, Short: held})
	}
	t.Line("")
	t.Grid(g)
}

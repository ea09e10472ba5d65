package statusview

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"forebay/gateway/internal/inspect/display"
	"forebay/internal/api"
	"forebay/internal/base/terminal"
	"forebay/internal/record"
)

// sumReceivers sums each receiver over all lanes. The result is empty if the only receiver is
// [receiver.kafka], because such a gateway lists no receivers in its status.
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
			s.RecordsPerSecond += r.RecordsPerSecond
			s.BytesPerSecond += r.BytesPerSecond
			s.HeldBy = cmp.Or(s.HeldBy, r.HeldBy)
			s.Problem = cmp.Or(s.Problem, r.Problem)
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
		{Title: heldByTitle(t.Screen), Drop: 4},
	}}
	for _, r := range sums {
		state := "working"
		if r.Problem != "" {
			state = "in trouble"
		}
		limit := ""
		if r.Limit > 0 {
			limit = fmt.Sprintf("%d/s", r.Limit)
		}
		g.Row(r.Name, r.Kind, stateCell(t.Screen, terminal.Brief{Full: state, Short: state}),
			fmt.Sprintf("%.0f", r.RecordsPerSecond), display.Bytes(int64(r.BytesPerSecond)),
			limit, heldByCell(r.HeldBy))
	}
	t.Line("")
	t.Grid(g)
}

// OverrideLines shows the rate limits with which an operator has overridden the configuration
// file. It shows nothing if c is nil.
func OverrideLines(t *terminal.Table, c *api.ConfigStatus) {
	if c == nil {
		return
	}
	rate := func(n int64) string {
		if n == 0 {
			return "unlimited"
		}
		return fmt.Sprintf("%d/s", n)
	}
	for _, l := range c.Limits {
		of := ""
		if l.Receiver != record.DefaultReceiver {
			of = " of receiver " + l.Receiver
		}
		until := "until it is cleared"
		if l.Until != nil {
			until = "until " + l.Until.UTC().Format(time.RFC3339)
		}
		t.Wrapped("override: ", fmt.Sprintf("maxRate%s is %s %s (configured: %s); set by %s",
			of, rate(l.MaxRate), until, rate(l.FileRate), l.Who))
	}
}

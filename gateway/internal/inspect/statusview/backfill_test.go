package statusview

import (
	"strings"
	"testing"
	"time"

	"forebay/internal/api"
)

func TestStatusOfASinkOutsideTheLog(t *testing.T) {
	detached := func(state string, b api.SinkBackfill) api.Sink {
		b.Left = 50
		return api.Sink{State: state, Backfill: &b, BehindSeconds: 60}
	}
	near := &api.BackfillRetention{MarginOffsets: 3, MarginSeconds: new(60.0), Near: true}
	for _, c := range []struct {
		sink                  api.Sink
		state, note, problems string
	}{
		{detached("delivering", api.SinkBackfill{OffsetsPerSecond: new(5.0), SecondsToGo: new(12.0)}), "backfilling", "100 offsets left to backfill, 10/s, 12s remaining", ""},
		{detached("delivering", api.SinkBackfill{NotCatchingUp: true}), "backfilling", "100 offsets", "sinkNotCatchingUp"},
		{detached("delivering", api.SinkBackfill{KafkaBegins: new(time.Now())}), "backfilling", "100 offsets", "sinkHistoryShort"},
		{detached("retrying", api.SinkBackfill{Starting: true}), "retrying", "still looking up its starting offsets", "sinkFailing"},
		{detached("paused", api.SinkBackfill{Retention: near}), "detached", "3 offsets ahead of Kafka's retention, which may overtake it in 1m0s", "sinkNearRetention sinkDetached"},
		{detached("paused", api.SinkBackfill{Retention: &api.BackfillRetention{Expired: 2}}), "detached", "deleted 4", "sinkOvertaken sinkDetached"},
		{api.Sink{State: "idle", AheadOfLog: 4}, "waits for the log", "8 offsets left", ""},
	} {
		c.sink.Name, c.sink.Configured = "a", true
		lane := api.Lane{Leader: "n1", Sinks: []api.Sink{c.sink}}
		status := api.Status{Lanes: []api.Lane{lane, lane}}
		var kinds []string
		for _, f := range api.Diagnose(status, nil) {
			kinds = append(kinds, f.Kind)
		}
		sums := sumSinks(status)
		state, note := sums[0].state().Short, historyNotes(sums)[0]
		if state != c.state || !strings.Contains(note, c.note) || strings.Join(kinds, " ") != c.problems {
			t.Errorf("got %q, %q and %q; want %q, %q and %q", state, note, kinds, c.state, c.note, c.problems)
		}
	}
}

package cli

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"forebay/gateway/internal/inspect/statusview"
	"forebay/gateway/internal/inspect/statusview/statustest"
	"forebay/gateway/internal/server/page/pagetest"
	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

// TestTablesFitTheScreen for any names and numbers. No line is wider than the screen. No name,
// state or word of an error is lost.
func TestTablesFitTheScreen(t *testing.T) {
	name := rapid.StringMatching(`[a-z][a-z.-]{3,60}`)
	offset := rapid.Int64Range(-1, 1e13)
	rapid.Check(t, func(t *rapid.T) {
		s := statustest.ManyLanes()
		s.Lanes = s.Lanes[:rapid.IntRange(1, 3).Draw(t, "lanes")]
		sink, topic := name.Draw(t, "sink"), name.Draw(t, "topic")
		words := rapid.SliceOfN(rapid.StringMatching(`[a-z]{1,12}`), 1, 60).Draw(t, "error")
		for i := range s.Lanes {
			l := &s.Lanes[i]
			l.Batches.IntervalSeconds, l.Intake.HeldBy = 5, rapid.SampledFrom([]string{"", "maxRatePerPartition", "wal.minFree of others: n2, n3 is away"}).Draw(t, "held")
			l.Sinks[1] = api.Sink{
				Name: sink, Cursor: "0-00000000000123456789", State: "retrying", LastError: strings.Join(words, " "), Configured: true,
				Behind: rapid.Uint64Range(1, 200_000).Draw(t, "behind"), BehindSeconds: 1e6, Parked: offset.Draw(t, "parked"), LastSuccess: l.Sinks[0].LastSuccess,
			}
			l.Partitions[0] = api.Partition{Topic: topic, Partition: 4999, Next: offset.Draw(t, "next"), End: offset.Draw(t, "end"), State: "outOfRange"}
		}
		s = pagetest.WithProblems(s)
		at := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
		batches := []api.Batch{{ID: "0-00000000000123456789", CutAt: at, Records: 5e6, Bytes: 1 << 30, Sinks: []api.BatchSink{
			{Name: sink, State: "delivering", Attempts: 1000, StartedAt: &at, Error: strings.Join(words, " ")},
		}}}
		on := terminal.Screen{Width: rapid.IntRange(80, 200).Draw(t, "width"), Now: at}
		view, err := statusview.Scope{}.Narrow(s)
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range []struct {
			fill func(*terminal.Table)
			must []string
		}{
			{view.Report(on), []string{topic, "retrying", "outOfRange"}},
			{func(t *terminal.Table) { statusview.SinksTable(t, s.Lanes, true) }, []string{"retrying"}},
			{func(t *terminal.Table) { batchTable(t, batches) }, []string{"delivering", "123456789"}},
		} {
			var out bytes.Buffer
			if err := outputTable.writeOn(&out, on, nil, c.fill); err != nil {
				t.Fatal(err)
			}
			for line := range strings.Lines(out.String()) {
				// A command is never broken.
				if terminal.Width(line)-1 > on.Width && !strings.HasPrefix(strings.TrimSpace(line), "`") {
					t.Fatalf("wider than %d: %s\n%s", on.Width, line, out.String())
				}
			}
			for _, word := range append(append(c.must, sink), words...) {
				if !strings.Contains(out.String(), word) {
					t.Fatalf("%q is lost:\n%s", word, out.String())
				}
			}
		}
	})
}

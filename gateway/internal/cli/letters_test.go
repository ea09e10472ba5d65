package cli

import (
	"regexp"
	"strings"
	"testing"

	"forebay/gateway/internal/inspect/statusview"
	"forebay/internal/api"
	"forebay/internal/base/terminal"
	"forebay/internal/record"
)

func TestTablesShowLetters(t *testing.T) {
	var (
		format output
		out    strings.Builder
	)
	err := format.write(&out, nil, func(table *terminal.Table) {
		statusview.SinksTable(table, []api.Lane{{Sinks: []api.Sink{{Name: "a", Configured: true, Dropped: 5, Sent: 6, Redriven: 7}}}}, true)
		table.Line("")
		batchTable(table, []api.Batch{{
			Sinks:   []api.BatchSink{{Name: "a", State: "done"}, {Name: "dead", State: "waiting"}},
			Letters: []record.LetterCount{{Sink: "dead", DeadLetters: 2, Redriven: 1}},
		}})
	})
	for _, want := range []string{`DROPPED +SENT +REDRIVEN +LAST ERROR`, ` 5 +6 +7\b`, `SINK +LETTERS +STATE`, `a +0 +done`, `dead +3 +waiting`} {
		if err != nil || !regexp.MustCompile(want).MatchString(out.String()) {
			t.Errorf("%v, or no %q in:\n%s", err, want, &out)
		}
	}
}

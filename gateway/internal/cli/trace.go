package cli

import (
	"cmp"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/inspect/display"
	"forebay/internal/api"
	"forebay/internal/base/terminal"
	"forebay/internal/record"
)

func (p *program) traceCommand() *cobra.Command {
	var (
		r      remote
		format textOutput // a table's commands would be completed, also those inside a record
	)
	c := &cobra.Command{
		Use:   "trace TOPIC PARTITION OFFSET",
		Short: "Show a record's batch and its outcome at each sink",
		Long: `Finds one record in the log, and shows its batch and what each sink did with it.
If the record is not in the log, the command explains why. Use it when a record
seems to be missing from a destination. It changes nothing.

The command queries neither Kafka nor the destinations. The log does not store
which records a mapping filtered out, so the outcomes "written" and "filtered"
are based on the current mapping. If node.token is set, provide the token in
FOREBAY_TOKEN or with --config.`,
		Example: `  # Trace offset 4711 in partition 0 of the topic clicks
  forebay trace clicks 0 4711`,
		Args: exactly("TOPIC", "PARTITION", "OFFSET"),
		RunE: func(c *cobra.Command, args []string) error {
			partition, err1 := strconv.ParseUint(args[1], 10, 31)
			offset, err2 := strconv.ParseUint(args[2], 10, 63)
			if args[0] == "" || err1 != nil || err2 != nil {
				return usageError{wrongArguments(c, "a topic, followed by a partition and an offset as non-negative integers")}
			}
			trace, err := r.client().Trace(c.Context(), record.RecordID{Topic: args[0], Partition: int32(partition), Offset: int64(offset)})
			if err != nil {
				return err
			}
			return format.write(p.out, trace, "%s", terminal.Render(p.screenOf(c), func(t *terminal.Table) { traceTable(t, trace) }))
		},
	}
	r.registerNode(p, c)
	format.register(c)
	return c
}

// fateWords has the fates whose names are not plain words.
var fateWords = map[api.Fate]string{
	api.FateNotRouted: "not routed", api.FateDeadLetter: "dead letter",
	api.FateBeforeStart: "before its start", api.FateAdopted: "had before adoption",
}

func traceTable(t *terminal.Table, trace api.Trace) {
	t.Wrapped("", fmt.Sprintf("%s/%d@%d: %s", trace.Topic, trace.Partition, trace.Offset, trace.Detail))
	for _, warning := range trace.Warnings {
		t.Wrapped("warning: ", warning)
	}
	for _, p := range trace.Passages {
		t.Line("")
		t.Wrapped("batch   ", passageText(p))
		if p.Record != nil && (p.As == "" || trace.State != api.TraceInLog) {
			t.Line("record  %s", contentsText(*p.Record))
		}
		g := &terminal.Grid{Columns: []terminal.Column{{Title: "SINK", Name: true}, {Title: "FATE"}, {Title: "DETAIL", Note: true}}}
		for _, s := range p.Sinks {
			g.Row(s.Sink, cmp.Or(fateWords[s.Fate], string(s.Fate)), s.Detail)
		}
		t.Grid(g)
	}
}

func passageText(p api.Passage) string {
	text := api.ShortBatch(p.Batch)
	switch {
	case p.Batch == "":
		text = "none yet"
	case p.Record == nil:
		text += ", released"
	case p.CutAt == nil:
		text += ", still open"
	default:
		text += ", cut at " + display.Time(p.CutAt)
	}
	return text + map[api.Fate]string{api.FateDeadLetter: ", as a dead letter", api.FateRedriven: ", redriven"}[p.As]
}

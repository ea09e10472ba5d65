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

// traceFlags are the flags of trace that apply both to an offset and to a search.
type traceFlags struct {
	remote remote
	format textOutput // a table's commands would be completed, also those inside a record
	form   recordForm
}

func (p *program) traceCommand() *cobra.Command {
	var (
		f      traceFlags
		search searchFlags
	)
	c := &cobra.Command{
		Use:   "trace [TOPIC PARTITION OFFSET]",
		Short: "Find a record, and show its outcome at each sink",
		Long: `Finds records in the log, and shows what each sink did with them. Use it when a
record seems to be missing from a destination. It changes nothing.

If you know the record's topic, partition and offset, pass them as arguments. If
that record is not in the log, the command explains why.

Otherwise, search with --key, --where or both. --key matches the whole key or any
of its fields, whether the key is text, JSON, Avro or Protobuf. --where accepts
an expression like a mapping's "when", in which "row" has the value's fields.
The search begins with the newest records, and prints each match when it is
found. At the end, it reports anything that it did not search.

--since and --until select batches by the time at which they were cut. They
accept a time such as 2026-01-31T12:00:00Z, a date, or a duration before now
such as 90m or 2d.

Keys and values in Avro, Protobuf and JSON Schema are decoded on a terminal, and
in the text output of a search. Use --decode or --raw to choose.

The command queries neither Kafka nor the destinations. The log does not store
which records a mapping filtered out, so the outcomes "written" and "filtered"
are based on the current mapping. If node.token is set, provide the token in
FOREBAY_TOKEN or with --config.`,
		Example: `  # Find out where order 4711 went
  forebay trace --topic orders --key 4711

  # Find up to 50 large orders from the last two hours
  forebay trace --topic orders --where 'row.total > 1000' --since 2h --limit 50

  # Trace offset 4711 in partition 0 of the topic clicks
  forebay trace clicks 0 4711`,
		Args: search.checkArguments,
		RunE: func(c *cobra.Command, args []string) error {
			if err := f.form.check(); err != nil {
				return err
			}
			if len(args) == 0 {
				return p.search(c, &f, &search)
			}
			return p.traceOffset(c, &f, args)
		},
	}
	f.remote.registerNode(p, c)
	f.format.register(c)
	f.form.register(c)
	search.register(c)
	return c
}

func (p *program) traceOffset(c *cobra.Command, f *traceFlags, args []string) error {
	partition, err1 := strconv.ParseUint(args[1], 10, 31)
	offset, err2 := strconv.ParseUint(args[2], 10, 63)
	if args[0] == "" || err1 != nil || err2 != nil {
		return usageError{wrongArguments(c, "a topic, followed by a partition and an offset as non-negative integers")}
	}
	screen := p.screenOf(c)
	id := record.RecordID{Topic: args[0], Partition: int32(partition), Offset: int64(offset)}
	trace, err := f.remote.client().Trace(c.Context(), id, f.form.decodes(screen.Terminal && !f.format.json))
	for _, passage := range trace.Passages {
		if passage.Record != nil {
			err = cmp.Or(err, f.form.verify(&passage.Record.Record))
		}
	}
	if err != nil {
		return err
	}
	// A script may look for the row of any sink, so a pipe receives all rows.
	return f.format.write(p.out, trace, "%s", terminal.Render(screen, func(t *terminal.Table) { traceTable(t, trace, screen.Terminal) }))
}

// fateWords has the fates whose names are not plain words.
var fateWords = map[api.Fate]string{
	api.FateNotRouted: "not routed", api.FateDeadLetter: "dead letter",
	api.FateBeforeStart: "before its start", api.FateAdopted: "had before adoption",
}

// traceTable prints a trace. If it is brief, the sinks that do not receive the topic are only counted.
func traceTable(t *terminal.Table, trace api.Trace, brief bool) {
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
		fateTable(t, p.Sinks, brief)
	}
}

func fateTable(t *terminal.Table, fates []api.SinkFate, brief bool) {
	g := &terminal.Grid{Columns: []terminal.Column{{Title: "SINK", Name: true}, {Title: "FATE"}, {Title: "DETAIL", Note: true}}}
	omitted := 0
	for _, s := range fates {
		if brief && s.Fate == api.FateNotRouted {
			omitted++
			continue
		}
		g.Row(s.Sink, cmp.Or(fateWords[s.Fate], string(s.Fate)), s.Detail)
	}
	if omitted > 0 && omitted == len(fates) {
		t.Line("This topic is not routed to any sink.")
		return
	}
	t.Grid(g)
	if omitted > 0 {
		t.Line("Not shown: %s to which this topic is not routed.", display.Count(omitted, "sink"))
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

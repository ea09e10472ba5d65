package cli

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/logpoint"
	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

func (p *program) sinkRewindCommand() *cobra.Command {
	var (
		r     remote
		order api.RewindOrder
		apply bool
	)
	c := &cobra.Command{
		Use:   "rewind NAME --to oldest|TIME|BATCHES",
		Short: "Deliver batches to one sink again, through its current mapping",
		Long: `Pauses a sink and sets it back. Other sinks go on.

With --apply it repairs an SQL table. Correct the mapping in the file first. The
command tries it, deletes the rows that come again, resumes the sink and waits
until they are back. It refuses before it changes anything, if records or rows
would be lost. If it is interrupted, repeat it.

Without --apply it prints what comes again, and for a table the statement that
deletes those rows. Run the statement, correct the mapping, and resume the sink.

TIME is RFC 3339, a date, or a duration ago such as 90m. BATCHES names one batch
of each lane, such as 0-42,1-40. See config history for the first batches of a
mapping. Until the resume, --undo takes a rewind back.`,
		Args: exactly("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			if order.Undo == (order.To != "") {
				return usageError{errors.New("say either --to oldest, --to TIME, --to BATCHES or --undo")}
			}
			if _, err := logpoint.Parse(order.To, time.Now()); err != nil && !order.Undo {
				return usageError{fmt.Errorf("--to: %w", err)}
			}
			if order.Undo && (apply || order.WithRefused || order.AcceptMissing || order.AcceptRefusals) {
				return usageError{errors.New("--undo goes only with --dry-run")}
			}
			if apply {
				return p.repairSink(c, &r, args[0], order)
			}
			done, err := r.client().RewindSink(c.Context(), args[0], order)
			if err != nil {
				return err
			}
			return r.output.write(p.out, done, func(t *terminal.Table) { rewoundLines(t, done) })
		},
	}
	r.register(p, c)
	c.Flags().StringVar(&order.To, "to", "", "the `PLACE` to go back to: oldest, a time, or one batch of each lane")
	c.Flags().BoolVar(&order.Undo, "undo", false, "take back a rewind that was not resumed yet")
	c.Flags().BoolVar(&order.DryRun, "dry-run", false, "say what would come again, and change nothing")
	c.Flags().BoolVar(&apply, "apply", false, "do the whole repair of an SQL table: try the mapping, rewind, delete and resume")
	c.Flags().BoolVar(&order.WithRefused, "with-refused", false, "also deliver the records that were dropped, parked or sent as dead letters")
	c.Flags().BoolVar(&order.AcceptMissing, "accept-missing", false, "allow a DELETE of rows that may not come again, and rows that stay outdated")
	c.Flags().BoolVar(&order.AcceptRefusals, "accept-refusals", false, "allow a mapping that refuses records which were delivered before")
	return c
}

func (p *program) repairSink(c *cobra.Command, r *remote, name string, order api.RewindOrder) error {
	done, err := r.client().RepairSink(c.Context(), name, order, func(text string) { fmt.Fprintln(c.ErrOrStderr(), text) })
	if err != nil {
		return err
	}
	return r.output.write(p.out, done, func(t *terminal.Table) { repairedLines(t, done) })
}

func repairedLines(t *terminal.Table, r api.SinkRepaired) {
	rows, records := count(int(r.Deleted), "row"), count(int(r.Records), "record")
	if r.DryRun {
		t.Line("sink %s passes the checks: %s would be deleted, and %s would come again", r.Sink, rows, records)
	} else {
		t.Line("sink %s is repaired from %s on: %s deleted, %s delivered again", r.Sink, r.To, rows, records)
	}
	refusedLines(t, r.SinkRewound)
	for _, text := range r.Warnings {
		t.Wrapped("warning: ", text)
	}
	if r.DryRun {
		t.Line("Nothing was changed. To repair it: `%s`", r.Next)
	} else {
		t.Line("To check it: `%s`", r.Next)
	}
}

func refusedLines(t *terminal.Table, r api.SinkRewound) {
	if r.Retried > 0 {
		t.Line("tried once more: %s that the sink had refused", count(int(r.Retried), "record"))
	}
	if r.Retriable > 0 {
		t.Wrapped("stays out: ", count(int(r.Retriable), "record")+" that the sink has refused. --with-refused delivers them too")
	} else if r.Refused > 0 {
		t.Wrapped("stays out: ", count(int(r.Refused), "record")+" that the sink has refused, unless redriven")
	}
}

func rewoundLines(t *terminal.Table, r api.SinkRewound) {
	is := "is"
	if r.DryRun {
		is = "would be"
	}
	if r.Undo {
		t.Line("sink %s %s back at %s, and stays paused", r.Sink, is, r.To)
	} else {
		t.Line("sink %s %s paused and rewound to %s", r.Sink, is, r.To)
		comesAgainLines(t, r)
	}
	for _, text := range r.Warnings {
		t.Wrapped("warning: ", text)
	}
	t.Line("")
	if len(r.Statements) > 0 {
		rows := "rows"
		if r.Matches != nil {
			rows = count(int(*r.Matches), "row")
		}
		t.Line("After the rewind, delete the %s that this matches:", rows)
		for line := range strings.SplitSeq(strings.Join(r.Statements, "\n"), "\n") {
			t.Line("  %s", line)
		}
		t.Line("")
	}
	switch {
	case r.DryRun:
		t.Line("Nothing was changed. Delete nothing yet: first run this without --dry-run.")
	case r.Undo:
		t.Line("To let it go on: `%s`", r.Next)
	default:
		t.Line("Correct the mapping in the file if it was wrong. Then: `%s`", r.Next)
	}
}

func comesAgainLines(t *terminal.Table, r api.SinkRewound) {
	if r.Batches > 0 {
		t.Line("comes again: %s, in the batches cut since %s", count(int(r.Records), "record"), timeText(r.Since))
	}
	refusedLines(t, r)
	t.Line("the log keeps these batches, and has room for %s more", bytesText(r.RoomBytes))
	if len(r.Partitions) > 0 {
		t.Line("")
		t.Row("TOPIC", "PARTITION", "FIRST OFFSET", "LAST OFFSET")
	}
	for _, p := range r.Partitions {
		t.Row(p.Topic, p.Partition, p.First, p.Last)
	}
}

// rewoundState is the state of a sink that has yet to reach its old cursor.
func rewoundState(s api.Sink) terminal.Brief {
	switch s.Rewind.State {
	case api.RewindWaiting:
		return terminal.Brief{Full: "rewound, waits for resume", Short: "rewound"}
	case api.RewindIncomplete:
		return terminal.Brief{Full: "partly rewound", Short: "partly rewound"}
	}
	progress := fmt.Sprintf("%d/%d", s.Rewind.Done, s.Rewind.Batches)
	return terminal.Brief{Full: s.State + ", rewind " + progress, Short: s.State + " " + progress}
}

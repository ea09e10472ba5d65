package cli

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/delivery/logpoint"
	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

// rewindFlags are those that a rewind and a backfill share.
type rewindFlags struct {
	remote     remote
	order      api.RewindOrder
	apply, all bool
}

func (f *rewindFlags) register(p *program, c *cobra.Command) {
	f.remote.register(p, c)
	c.Flags().BoolVar(&f.order.DryRun, "dry-run", false, "say what would come again, and change nothing")
	c.Flags().BoolVar(&f.apply, "apply", false, "do the whole repair of an SQL table or an Iceberg upsert: try the mapping, rewind, delete and resume")
	c.Flags().BoolVar(&f.all, "all", false, "print every partition, warning and statement on a terminal too")
	c.Flags().BoolVar(&f.order.AcceptRefusals, "accept-refusals", false, "allow a mapping that refuses records which were delivered before")
}

func (p *program) sinkRewindCommand() *cobra.Command {
	var f rewindFlags
	order := &f.order
	c := &cobra.Command{
		Use:   "rewind NAME --to oldest|TIME|BATCHES",
		Short: "Deliver batches to one sink again, through its current mapping",
		Long: `Pauses a sink and sets it back. Other sinks go on.

With --apply it repairs an SQL table. Correct the mapping in the file first. The
command tries it, deletes the rows that come again, resumes the sink and waits
until they are back. It refuses before it changes anything, if records or rows
would be lost. If it is interrupted, repeat it. It also repairs an Iceberg
upsert, which needs no deletion.

Without --apply it prints what comes again, and for a table the statement that
deletes those rows. Run the statement, correct the mapping, and resume the sink.
A terminal gets one screen, without a statement that is too long for it. --all
prints everything, and so does a pipe.

TIME is RFC 3339, a date, or a duration ago such as 90m. BATCHES names one batch
of each lane, such as 0-42,1-40. See config history for the first batches of a
mapping. Until the resume, --undo takes a rewind back. To go further back than
the log, see sinks backfill.`,
		Args: exactly("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			if order.Undo == (order.To != "") {
				return usageError{errors.New("say either --to oldest, --to TIME, --to BATCHES or --undo")}
			}
			if _, err := logpoint.Parse(order.To, time.Now()); err != nil && !order.Undo {
				return usageError{fmt.Errorf("--to: %w", err)}
			}
			if order.Undo && (f.apply || order.WithRefused || order.AcceptMissing || order.AcceptRefusals) {
				return usageError{errors.New("--undo goes only with --dry-run")}
			}
			return p.rewindSink(c, &f, args[0])
		},
	}
	f.register(p, c)
	c.Flags().StringVar(&order.To, "to", "", "the `PLACE` to go back to: oldest, a time, or one batch of each lane")
	c.Flags().BoolVar(&order.Undo, "undo", false, "take back a rewind or a backfill that was not resumed yet")
	c.Flags().BoolVar(&order.WithRefused, "with-refused", false, "also deliver the records that were dropped, parked or sent as dead letters")
	c.Flags().BoolVar(&order.AcceptMissing, "accept-missing", false, "allow a DELETE of rows that may not come again, and rows that stay outdated")
	return c
}

func (p *program) rewindSink(c *cobra.Command, f *rewindFlags, name string) error {
	if f.apply {
		return p.repairSink(c, f, name)
	}
	done, err := f.remote.client().RewindSink(c.Context(), name, f.order)
	if err != nil {
		return err
	}
	on, report := p.rewindScreen(c), &rewindReport{SinkRewound: done, order: f.order}
	if !f.all {
		report.fit(on, report.rewoundLines)
	}
	return f.remote.output.writeOn(p.out, on, done, report.rewoundLines)
}

func (p *program) repairSink(c *cobra.Command, f *rewindFlags, name string) error {
	done, err := f.remote.client().RepairSink(c.Context(), name, f.order, func(text string) { fmt.Fprintln(c.ErrOrStderr(), text) })
	if err != nil {
		return err
	}
	on, report := p.rewindScreen(c), &rewindReport{SinkRewound: done.SinkRewound, order: f.order}
	fill := func(t *terminal.Table) { report.repairedLines(t, done.Deleted) }
	if !f.all {
		report.fit(on, fill)
	}
	return f.remote.output.writeOn(p.out, on, done, fill)
}

// rewindScreen is the screen that a report must fit. A pipe's lines are never wrapped.
func (p *program) rewindScreen(c *cobra.Command) terminal.Screen {
	if on := p.screenOf(c); on.Terminal {
		return on
	}
	return terminal.Screen{}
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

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

// manyRewindsHelp is part of the help of a rewind and of a backfill.
const manyRewindsHelp = `You can specify several names or patterns. The command then checks all of those
sinks before it changes any, and changes nothing if one fails, unless you add
--partial.
` + patternHelp

// rewindFlags are those that a rewind and a backfill share.
type rewindFlags struct {
	remote              remote
	order               api.RewindOrder
	apply, all, partial bool
}

func (f *rewindFlags) register(p *program, c *cobra.Command) {
	f.remote.register(p, c)
	c.Flags().BoolVar(&f.order.DryRun, "dry-run", false, "show what would be redelivered; with --apply, this can rehearse the repair, which locks rows and advances sequences")
	c.Flags().BoolVar(&f.apply, "apply", false, "perform the whole repair of an SQL table or Iceberg upsert: test the mapping, rewind, delete and resume")
	c.Flags().StringSliceVar(&f.order.Topics, "topic", nil, "redeliver only this `TOPIC`, and leave the rows of the others unchanged; can be repeated")
	c.Flags().BoolVar(&f.all, "all", false, "print every partition, warning and SQL statement, even on a terminal")
	c.Flags().BoolVar(&f.partial, "partial", false, "with several sinks, change those that pass their checks even if others fail")
	c.Flags().Var(&f.order.Accept, "accept", "proceed despite these `REASONS`, which a refusal names, separated by commas")
	c.Flags().BoolVar(&f.order.AcceptMissing, "accept-missing", false, "accept all of those reasons, even if rows, values or records are lost")
	c.Flags().BoolVar(&f.order.AcceptRefusals, "accept-refusals", false, "proceed even if the mapping refuses records that were previously delivered")
}

func (p *program) sinkRewindCommand() *cobra.Command {
	var f rewindFlags
	order := &f.order
	c := &cobra.Command{
		Use:   "rewind NAME... --to oldest|TIME|BATCHES",
		Short: "Redeliver batches from the log to one or more sinks",
		Long: `Pauses a sink and moves its cursor back, so that batches in the log are
delivered again with the current mapping. Use it after an incorrect mapping, or
to refill a table. Other sinks are not interrupted. For records that are older
than the log, use "forebay sinks backfill".

With --apply, the command performs the whole repair of an SQL table. Correct the
mapping in the configuration file first. The command then tests the mapping,
deletes the rows that will be redelivered, resumes the sink, and waits until the
rows have been rewritten. If records or rows would be lost, it fails before
changing anything. If it is interrupted, run it again. --apply also repairs an
Iceberg upsert, where no rows need to be deleted.

With --topic, only the records of that topic are checked, deleted and
redelivered, so the sink's other tables stay unchanged.

Without --apply, the command prints the offsets that will be redelivered and,
for a table, the SQL statement that deletes their rows. Run that statement,
correct the mapping, and resume the sink. Until you resume it, you can cancel
the rewind with --undo.

` + manyRewindsHelp + `

On a terminal, the report is shortened to one screen, and SQL that does not fit
is omitted. Use --all or a pipe to get the full report.

TIME is an RFC 3339 time, a date, or a duration before now such as 90m. BATCHES
is one batch ID for each lane, such as 0-42,1-40. To find the first batches that
used a mapping, run "forebay config history".`,
		Example: `  # Show what rewinding by 90 minutes would redeliver
  forebay sinks rewind orders --to 90m --dry-run

  # Repair a table, starting at the first batches of an incorrect mapping
  forebay sinks rewind orders --to 0-42,1-40 --apply

  # Repair only one table of a sink that has a table for each topic
  forebay sinks rewind shop --to 2h --topic shop.public.orders --apply

  # Preview the repair of all sinks whose names start with shop_
  forebay sinks rewind 'shop_*' --to 90m --apply --dry-run

  # Cancel a rewind that has not been resumed
  forebay sinks rewind orders --undo`,
		Args: sinkArgs,
		RunE: func(c *cobra.Command, args []string) error {
			if order.Undo == (order.To != "") {
				return usageError{errors.New("specify exactly one of --to oldest, --to TIME, --to BATCHES or --undo")}
			}
			if _, err := logpoint.Parse(order.To, time.Now()); err != nil && !order.Undo {
				return usageError{fmt.Errorf("--to: %w", err)}
			}
			acceptsAny := len(order.Accept) > 0 || order.AcceptMissing || order.AcceptRefusals
			if order.Undo && (f.apply || order.WithRefused || acceptsAny || len(order.Topics) > 0) {
				return usageError{errors.New("--undo cannot be used with --apply, --topic, --with-refused, --accept, --accept-missing or --accept-refusals")}
			}
			return p.rewind(c, &f, args)
		},
	}
	f.register(p, c)
	c.Flags().StringVar(&order.To, "to", "", "`POSITION` to rewind to: oldest, a time, or one batch ID per lane")
	c.Flags().BoolVar(&order.Undo, "undo", false, "cancel a rewind or backfill that has not been resumed yet")
	c.Flags().BoolVar(&order.WithRefused, "with-refused", false, "also deliver the records that were dropped, parked or sent as dead letters")
	return c
}

func (p *program) rewind(c *cobra.Command, f *rewindFlags, words []string) error {
	switch {
	case !isOneSink(words):
		return p.rewindSinks(c, f, words)
	case f.apply:
		return p.repairSink(c, f, words[0])
	}
	return p.rewindSink(c, f, words[0])
}

func (p *program) rewindSink(c *cobra.Command, f *rewindFlags, name string) error {
	done, err := f.remote.client().RewindSink(c.Context(), name, f.order)
	if err != nil {
		return err
	}
	on, report := p.reportScreen(c), &rewindReport{SinkRewound: done, order: f.order}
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
	on, report := p.reportScreen(c), &rewindReport{SinkRewound: done.SinkRewound, order: f.order}
	fill := func(t *terminal.Table) { report.repairedLines(t, done.Deleted) }
	if !f.all {
		report.fit(on, fill)
	}
	return f.remote.output.writeOn(p.out, on, done, fill)
}

package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

func (p *program) drainCommand() *cobra.Command {
	var (
		r     remote
		order api.DrainOrder
	)
	c := &cobra.Command{
		Use:   "drain",
		Short: "Pause ingestion and deliver everything in the log",
		Long: `Pauses ingestion and delivers every record that is in the log. Drain the gateway
before you discard its log, for example to change the number of lanes.

The command returns when every sink has received all of its records and the
offsets are committed to Kafka. It fails if records are parked, or if a sink
needs an operator's intervention. It is safe to interrupt or run again.

Ingestion stays paused until you run "forebay drain --undo", even if the nodes
restart or this command fails. In the meantime, new records wait in Kafka, and
HTTP receivers respond with status 503.`,
		Example: `  # Show what remains to be delivered, and what would block the drain
  forebay drain --dry-run

  # Pause ingestion, and wait until everything is delivered
  forebay drain

  # Resume ingestion
  forebay drain --undo`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) (err error) {
			var d api.Drain
			if order.DryRun || order.Undo {
				d, err = r.client().Drain(c.Context(), order)
			} else {
				d, err = r.client().DrainAndAwait(c.Context(), p.sayDraining)
			}
			if err != nil {
				return err
			}
			for _, warning := range d.Warnings {
				p.sayProgress("warning: " + warning)
			}
			for _, text := range slices.Concat(d.Delays, d.Obstacles) {
				p.sayProgress(text)
			}
			switch err := r.output.write(p.out, d, func(t *terminal.Table) { drainTable(t, order, d) }); {
			case err != nil || len(d.Obstacles) == 0:
				return err
			case order.DryRun:
				return errors.New("the drain would fail")
			}
			return errors.New("the drain did not complete, and ingestion remains paused: " +
				"resolve the problems above and run `forebay drain` again, or cancel it with `forebay drain --undo`")
		},
	}
	c.Flags().BoolVar(&order.DryRun, "dry-run", false, "show what remains to be delivered and what would block the drain, without changing anything")
	c.Flags().BoolVar(&order.Undo, "undo", false, "resume ingestion")
	r.register(p, c)
	return c
}

func (p *program) sayDraining(d api.Drain) {
	p.sayProgress("ingestion is paused; " + leftToDrain(d))
	for _, delay := range d.Delays {
		p.sayProgress("  " + delay)
	}
}

func leftToDrain(d api.Drain) string {
	var left []string
	if d.Uncut > 0 {
		left = append(left, fmt.Sprintf("records not yet in a batch: %d", d.Uncut))
	}
	for _, s := range d.Sinks {
		if s.BackfillLeft != nil {
			left = append(left, fmt.Sprintf("offsets left to backfill for sink %s: %d", s.Name, *s.BackfillLeft))
		}
		if s.Batches > 0 || s.BackfillLeft == nil {
			left = append(left, fmt.Sprintf("batches left for sink %s: %d", s.Name, s.Batches))
		}
	}
	if len(left) == 0 {
		return "no batches are left to deliver"
	}
	return strings.Join(left, "; ")
}

func drainTable(t *terminal.Table, order api.DrainOrder, d api.Drain) {
	switch {
	case order.Undo && order.DryRun:
		t.Line("ingestion would resume in %d of %d lanes; nothing was changed", d.Held, d.Lanes)
	case order.Undo:
		t.Line("ingestion resumed")
	case order.DryRun:
		t.Line("lanes in which ingestion would be paused: %d (already paused: %d); nothing was changed", d.Lanes, d.Held)
		t.Line("%s", leftToDrain(d))
	case d.Drained:
		t.Line("the gateway is drained: every sink has received all of its records, and all offsets are committed")
		t.Line("ingestion stays paused, even across restarts, until you run `forebay drain --undo`")
		t.Line("next: stop the nodes")
		t.Line("to change the number of lanes, set cluster.lanes and run `forebay operator adopt -c FILE` on one node")
	}
}

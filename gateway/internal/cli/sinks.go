package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/inspect/statusview"
	"forebay/internal/api"
	"forebay/internal/base/terminal"
	"forebay/internal/record"
)

func (p *program) sinksCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "sinks",
		Short: "List, pause, resume, repair and remove sinks",
		Long: `A sink is a named output that delivers the log's batches to a destination, such
as a table, a directory or a bucket. These commands inspect and control
sinks. To add or change a sink, edit the configuration file and run
"forebay config reload".

To deliver records to a sink again, use rewind if the log still has them, or
backfill if only Kafka does. If a destination will be down long enough to fill
the log, use detach.`,
		Example: `  # Show the state of every sink
  forebay sinks list

  # Pause a sink during maintenance on its destination
  forebay sinks pause orders

  # Resume it afterwards
  forebay sinks resume orders

  # Pause all sinks whose names start with shop_
  forebay sinks pause 'shop_*'`,
	}
	return group(c,
		p.sinksListCommand(),
		p.sinkPauseCommand(),
		p.sinkResumeCommand(),
		p.sinkSkipCommand(),
		p.sinkDismissCommand(),
		p.sinkRewindCommand(),
		p.sinkBackfillCommand(),
		p.sinkDetachCommand(),
		p.sinkRemoveCommand(),
		p.sinkDDLCommand(),
		p.sinkPrepareCommand())
}

func (p *program) sinksListCommand() *cobra.Command {
	var (
		r    remote
		only laneFlag
	)
	c := &cobra.Command{
		Use:   "list",
		Short: "List each sink's state and next batch in every lane",
		Long: `Lists every sink in each lane, with its state, its cursor (the next batch that
it needs), the total number of records that it has ever parked or dropped, and
its last error. Use it to find out why a sink is not delivering. It changes
nothing.`,
		Example: `  # List all sinks
  forebay sinks list

  # List the sinks of lane 0 as JSON
  forebay sinks list --lane 0 -o json`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			status, err := r.client().Status(c.Context())
			if err != nil {
				return err
			}
			if len(status.Lanes) == 0 { // an empty list would say that there are none
				return &exitError{exitTryAgain, fmt.Errorf("cannot list sinks because the node has not opened its log: %s", strings.Join(status.Reasons, "; "))}
			}
			lanes, err := only.of(status)
			if err != nil {
				return err
			}
			sinks := []api.Sink{}
			for _, lane := range lanes {
				sinks = append(sinks, lane.Sinks...)
			}
			return r.output.writeOn(p.out, p.screenOf(c), sinks, func(t *terminal.Table) { statusview.SinksTable(t, lanes, true) })
		},
	}
	r.register(p, c)
	only.register(c)
	return c
}

func (p *program) sinkRemoveCommand() *cobra.Command {
	var (
		r             remote
		from          []string
		acceptRepeats bool
	)
	c := &cobra.Command{
		Use:   "remove NAME --gives-up-from BATCH",
		Short: "Remove an unconfigured sink, and release its pending batches",
		Long: `Permanently removes a sink that you have deleted from the configuration file.
Until you run this command, the log keeps every batch that the sink has not
received.

--gives-up-from specifies the first batch that the sink will never receive. It
must match the sink's cursor, which "forebay sinks list" shows as NEXT BATCH.
This ensures that you discard only the batches that you have reviewed. If there
are several lanes, specify the cursor in each lane.`,
		Example: `  # Remove a sink whose next batch is 0-42
  forebay sinks remove archive --gives-up-from 0-42

  # Remove a sink from a gateway with three lanes
  forebay sinks remove archive --gives-up-from 0-42,1-17,2-9`,
		Args: exactly("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			if len(from) == 0 || from[0] == "" {
				return usageError{errors.New("--gives-up-from BATCH is required to confirm which batches are discarded: " +
					"specify the sink's cursor, which `forebay sinks list` shows as NEXT BATCH")}
			}
			var ids []record.BatchID
			for _, text := range from {
				id, err := record.ParseBatchID(text)
				if err != nil {
					return usageError{fmt.Errorf("--gives-up-from: %w", err)}
				}
				ids = append(ids, id)
			}
			gone, err := r.client().RemoveSinkFromLanes(c.Context(), args[0], ids, acceptRepeats)
			if err != nil {
				return err
			}
			return r.done(p.out, map[string]any{"sink": args[0], "givesUpFrom": gone},
				"sink %s removed; it will not receive the batches from %s onward", args[0], api.ShortBatches(gone))
		},
	}
	r.register(p, c)
	c.Flags().StringSliceVar(&from, "gives-up-from", nil, "first `BATCH` that the sink will not receive in each lane; must match its cursor")
	c.Flags().BoolVar(&acceptRepeats, "accept-repeats", false, "remove the sink even if it has been rewound and not yet resumed")
	return c
}

package cli

import (
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"forebay/internal/api"
)

func (p *program) sinkDetachCommand() *cobra.Command {
	var (
		r     remote
		order api.DetachOrder
	)
	c := &cobra.Command{
		Use:   "detach NAME",
		Short: "Stop keeping batches in the log for an unavailable sink",
		Long: `Pauses a sink, and allows the log to discard the batches that the sink has not
received. Ingestion and the other sinks can then continue, no matter how long
the destination is unavailable. Use this command when you expect an outage to
last long enough to fill the log.

When you run "forebay sinks resume", the sink consumes those records directly
from Kafka, starting where it left off. This works only while Kafka still
retains them, so the command prints the deadline. If the sink could miss records
even before that deadline, the command fails unless you add --accept-missing.
For a compacted topic, it also prints the time by which the sink must have
caught up, because Kafka may remove tombstones after that.`,
		Example: `  # Check whether the sink can be detached safely
  forebay sinks detach orders --dry-run

  # Detach it
  forebay sinks detach orders`,
		Args: exactly("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			done, err := r.client().DetachSink(c.Context(), args[0], order)
			if err != nil {
				return err
			}
			for _, text := range slices.Concat(done.Risks, done.Warnings) {
				fmt.Fprintln(p.err, "warning: "+text)
			}
			return r.done(p.out, done, "%s", detachSummary(done))
		},
	}
	r.register(p, c)
	c.Flags().BoolVar(&order.DryRun, "dry-run", false, "run the checks without detaching the sink")
	c.Flags().BoolVar(&order.AcceptMissing, "accept-missing", false, "detach the sink even if Kafka may not be able to supply all of its records")
	return c
}

func detachSummary(done api.SinkDetached) string {
	text := "sink " + done.Sink + " detached"
	if done.DryRun {
		text = "dry run: sink " + done.Sink + " can be detached"
	}
	text += fmt.Sprintf("; batches released: %d, offsets to backfill: %d\n", done.Batches, done.Offsets)
	text += fmt.Sprintf("`forebay sinks resume %s` backfills those records from Kafka", done.Sink)
	if done.ExpiresAt != nil {
		text += ", which may start deleting them at " + done.ExpiresAt.Format(time.RFC3339)
	}
	if d := done.Tombstones; d != nil {
		text += fmt.Sprintf("\nthe sink must catch up by %s, or it may miss deletes (delete.retention.ms of topic %s)", d.At.Format(time.RFC3339), d.Topic)
	}
	return text
}

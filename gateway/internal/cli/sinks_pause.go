package cli

import (
	"context"

	"github.com/spf13/cobra"
)

func (p *program) sinkPauseCommand() *cobra.Command {
	var (
		r      remote
		dryRun bool
	)
	c := &cobra.Command{
		Use:   "pause NAME...",
		Short: "Pause delivery to one or more sinks",
		Long: `Stops delivering batches to a sink once the current attempt has finished, for
example during maintenance on its destination. Ingestion and the other sinks
continue. Use "forebay sinks resume" to resume delivery.

The log keeps every batch that the paused sink has not received, so a long pause
can fill the log, which pauses ingestion. To avoid that, use
"forebay sinks detach" instead.

You can specify several names or patterns. If one sink cannot be paused, the
command continues with the others, and fails at the end.
` + patternHelp,
		Example: `  # Pause the sink orders
  forebay sinks pause orders

  # Show which sinks a pattern would pause
  forebay sinks pause 'shop_*' --dry-run`,
		Args: sinkArgs,
		RunE: func(c *cobra.Command, words []string) error {
			client := r.client()
			sinks := newSinkSelection(c.Context(), client, words)
			pause := func(ctx context.Context, sink string, _ func(string)) (_ pausedSink, err error) {
				if dryRun {
					_, err = sinks.inLanes(sink)
				} else {
					err = client.PauseSink(ctx, sink, true)
				}
				return pausedSink{DryRun: dryRun, Paused: true, Sink: sink}, err
			}
			return manySinks[pausedSink]{sinks: sinks, output: r.output, dryRun: dryRun, act: pause}.runWithSummaries(p, c, pausedSink.summary)
		},
	}
	r.register(p, c)
	c.Flags().BoolVar(&dryRun, "dry-run", false, "show which sinks would be paused, without pausing them")
	return c
}

// pausedSink is the result for one sink.
type pausedSink struct {
	DryRun bool   `json:"dryRun,omitempty"`
	Paused bool   `json:"paused"`
	Sink   string `json:"sink"`
}

func (s pausedSink) summary() string {
	if s.DryRun {
		return "dry run: sink " + s.Sink + " would be paused"
	}
	return "sink " + s.Sink + " paused"
}

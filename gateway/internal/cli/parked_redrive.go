package cli

import (
	"fmt"

	"forebay/internal/api/apiclient"

	"github.com/spf13/cobra"
)

func (p *program) parkedRedriveCommand() *cobra.Command {
	var (
		r remote
		f parkedFlags
	)
	c := &cobra.Command{
		Use:   "redrive ID... | --all",
		Short: "Retry parked records with the current mapping",
		Long: `Unparks records and delivers each one, exactly once, to the sink that refused
it. The records are included in the next batch, and pass through the sink's
current mapping. If the sink refuses a record again, its refused setting
applies: with "park", the record is parked again under a new ID.

Fix the cause before you redrive. If you have changed the mapping in the
configuration file, first run "forebay sinks resume NAME" to load it.`,
		Example: `  # Retry two records
  forebay parked redrive 7 8

  # Retry all parked records of one sink
  forebay parked redrive --all --sink orders`,
		Args: f.checkArgs,
		RunE: func(c *cobra.Command, args []string) error {
			ids, err := parkedIDs(args, &f.lane)
			if err != nil {
				return err
			}
			selected := apiclient.ParkedSelection{IDs: ids, All: f.all, Lane: f.lane.selected(), Sink: f.sink}
			done, err := r.client().RedriveParkedInLanes(c.Context(), selected)
			if err != nil {
				return err
			}
			if err := r.done(p.out, done, "parked records redriven: %d", done.Redriven); err != nil || done.Left == 0 {
				return err
			}
			return fmt.Errorf("records that could not be redriven and remain parked: %d; %s", done.Left, done.Why)
		},
	}
	r.register(p, c)
	f.register(c)
	return c
}

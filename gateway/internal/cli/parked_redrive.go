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
		Short: "Give parked records to their sinks again, through today's mapping",
		Long: `Takes records out of the parked ones. The next batch carries each to the sink that refused it,
exactly once. A record that the sink refuses again is parked again, under a new ID.

After a change of the mapping in the file, run "forebay sinks resume NAME" first.`,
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
			return fmt.Errorf("records that stay parked: %d; %s", done.Left, done.Why)
		},
	}
	r.register(p, c)
	f.register(c)
	return c
}

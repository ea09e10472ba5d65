package cli

import (
	"github.com/spf13/cobra"

	"forebay/internal/api"
	"forebay/internal/notice"
)

func (p *program) sinkDismissCommand() *cobra.Command {
	var (
		r     remote
		codes []string
	)
	c := &cobra.Command{
		Use:   "dismiss NAME",
		Short: "Remove a sink's saved warnings after a fix at the source",
		Long: `Removes the warnings that a sink has saved about its records, such as a field
that has no column. Use it after a fix that the sink cannot see, for example
when a producer has stopped sending that field. It changes no data.

A warning returns with the next record that has the problem, and a warning about
the present state of the sink or its destination does not go away. To accept a
condition permanently, list its code in the sink's setting "acknowledge".`,
		Example: `  # Remove all saved warnings of the sink orders
  forebay sinks dismiss orders

  # Remove only those about fields that are not stored
  forebay sinks dismiss orders --code unstoredField`,
		Args: exactly("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			var order api.Dismissal
			for _, code := range codes {
				order.Codes = append(order.Codes, notice.Code(code))
			}
			done, err := r.client().DismissWarnings(c.Context(), args[0], order)
			if err != nil {
				return err
			}
			if len(done.Codes) == 0 {
				return r.done(p.out, done, "sink %s has no such saved warnings", done.Sink)
			}
			return r.done(p.out, done, "dismissed the warnings of sink %s with the codes %v", done.Sink, done.Codes)
		},
	}
	r.register(p, c)
	c.Flags().StringSliceVar(&codes, "code", nil, "remove only the warnings with this `CODE`")
	return c
}

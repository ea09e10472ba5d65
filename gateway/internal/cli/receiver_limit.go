package cli

import (
	"errors"
	"time"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/inspect/statusview"
	"forebay/internal/api"
	"forebay/internal/api/apiclient"
	"forebay/internal/base/terminal"
)

func (p *program) receiverLimitCommand() *cobra.Command {
	var (
		r       remote
		request api.LimitRequest
		rate    int64
		during  time.Duration
	)
	c := &cobra.Command{
		Use:   "limit",
		Short: "Temporarily override a receiver's maxRate",
		Long: `Overrides a receiver's maxRate without a change to the configuration file, for
example to reduce the load on a destination during an incident. The override can
be higher or lower than the configured rate, and 0 removes the limit. Without
flags, the command lists the active overrides.

An override applies to the whole gateway. It is stored in the log, so it
survives reloads, restarts and failovers, and lasts until the --for duration has
passed or you run the command with --clear.`,
		Example: `  # Limit ingestion to 20000 records per second for one hour
  forebay receiver limit --max-rate 20000 --for 1h

  # List the active overrides
  forebay receiver limit

  # Return to the rate in the configuration file
  forebay receiver limit --clear`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			sets, timed := c.Flags().Changed("max-rate"), c.Flags().Changed("for")
			switch {
			case sets && request.Clear:
				return usageError{errors.New("--max-rate and --clear cannot be used together")}
			case rate < 0:
				return usageError{errors.New("--max-rate must not be negative: specify records per second, or 0 for no limit")}
			case timed && (!sets || during <= 0):
				return usageError{errors.New("--for requires --max-rate and a positive duration such as 1h")}
			case sets:
				request.MaxRate, request.ForSeconds = &rate, during.Seconds()
			}
			request.By = operatorName()
			limits, err := askLimits(c, r.client(), request)
			if err != nil {
				return err
			}
			return r.output.write(p.out, limits, func(t *terminal.Table) {
				if len(limits.Limits) == 0 {
					t.Line("no rate overrides are active")
				}
				statusview.OverrideLines(t, &api.ConfigStatus{Limits: limits.Limits})
			})
		},
	}
	r.register(p, c)
	c.Flags().Int64Var(&rate, "max-rate", 0, "ingest at most `N` records per second; 0 means no limit")
	c.Flags().DurationVar(&during, "for", 0, "remove the override after this `DURATION`, such as 1h (default: keep it until --clear)")
	c.Flags().BoolVar(&request.Clear, "clear", false, "remove the override, so that the configured maxRate applies again")
	c.Flags().StringVar(&request.Receiver, "receiver", "", "`NAME` of the receiver, if there are several")
	return c
}

// askLimits makes the change, if the request has one, and returns the limits in force.
func askLimits(c *cobra.Command, client *apiclient.Client, request api.LimitRequest) (api.RateLimits, error) {
	if request.MaxRate != nil || request.Clear {
		return client.LimitRate(c.Context(), request)
	}
	return client.RateLimits(c.Context(), request.Receiver)
}

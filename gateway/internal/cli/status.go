package cli

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"forebay/internal/api"
	"forebay/internal/api/apiclient"
)

func (p *program) statusCommand() *cobra.Command {
	var (
		r            remote
		only         laneFlag
		scope        statusScope
		watch, check bool
	)
	c := &cobra.Command{
		Use:   "status",
		Short: "What is wrong, and what Forebay is doing: intake, log, batches, sinks, partitions",
		Long: `On a terminal it prints one screen: a row for each sink, the worst topics, and
last the problems, each with its remedy. What has no room is counted. --all
shows everything, and --sink and --topic all about one.

An error means that something stands still. A warning means that work goes on,
but late or with less to spare. An unknown value is shown as "-".

A pipe gets the problems first, and every row and column in full. COLUMNS sets
the width.`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			client := r.client()
			ask := func(ctx context.Context) (scopedStatus, error) { return askStatus(ctx, client, &only, &scope) }
			if watch && check {
				return usageError{errors.New("--watch never ends by itself, so --check has no exit code to give: take one of them")}
			}
			if watch {
				return p.watchStatus(c, r.output, ask)
			}
			status, err := ask(c.Context())
			if err != nil {
				return err
			}
			on := p.screenOf(c)
			err = r.output.writeOn(p.out, on, status.Status, layOut(status, on).fill)
			if err != nil || !check {
				return err
			}
			return checkResult(status.Problems)
		},
	}
	r.register(p, c)
	only.register(c)
	scope.register(c)
	c.Flags().BoolVarP(&watch, "watch", "w", false, "refresh every second, until Ctrl-C")
	c.Flags().BoolVar(&check, "check", false, "exit with 4 if there are only warnings, and with 5 if there is an error")
	return c
}

// askStatus returns the status of the selected lanes, sinks and topics, with their problems.
func askStatus(ctx context.Context, client *apiclient.Client, only *laneFlag, scope *statusScope) (scopedStatus, error) {
	status, err := client.DiagnosedStatus(ctx)
	if err != nil {
		return scopedStatus{}, err
	}
	if only.given {
		status.Problems = status.ProblemsOf(only.lane)
	}
	if status.Lanes, err = only.of(status); err != nil {
		return scopedStatus{}, err
	}
	return scope.narrow(status)
}

// checkResult returns the exit code of --check as an error. The worst problem comes first.
func checkResult(problems []api.Finding) error {
	switch {
	case len(problems) == 0:
		return nil
	case problems[0].Severity == api.SeverityWarning:
		return &exitError{code: exitWarnings}
	}
	return &exitError{code: exitErrors}
}

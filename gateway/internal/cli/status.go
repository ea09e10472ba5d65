package cli

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/inspect/statusview"
	"forebay/internal/api"
	"forebay/internal/api/apiclient"
	"forebay/internal/notice"
)

func (p *program) statusCommand() *cobra.Command {
	var (
		r            remote
		only         laneFlag
		scope        statusview.Scope
		watch, check bool
	)
	c := &cobra.Command{
		Use:   "status",
		Short: "Show problems and the state of ingestion, the log and sinks",
		Long: `Shows the current problems, and the state of ingestion, the log, batches, sinks
and partitions. Run it first when something seems wrong. Any node reports on the
whole cluster, and nothing is changed.

On a terminal, the output fits one screen: a row for each sink, the topics that
most need attention, and finally the problems, each with its resolution.
Problems with the same code are grouped, and items that do not fit are only
counted. Use --all to show everything, or --sink, --topic or --code for the
details of one sink, topic or type of problem.

An error means that something is blocked. A warning means that work continues,
but is delayed, or that data is or may become wrong. Each problem ends with its
code in brackets, which the manual's troubleshooting page explains. Unknown
values are shown as "-".

When the output is piped, the problems come first, and all rows and columns are
printed in full. Set COLUMNS to override the width.`,
		Example: `  # Show a summary
  forebay status

  # Watch one sink in every lane
  forebay status --sink orders --watch

  # List every sink that is failing, with its error
  forebay status --code sinkFailing

  # In a monitoring script, exit with 4 for warnings and 5 for errors
  forebay status --check`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			client := r.client()
			fetch := func(ctx context.Context) (statusview.View, error) {
				return fetchStatus(ctx, client, &only, scope)
			}
			if watch && check {
				return usageError{errors.New("--watch and --check cannot be used together, because --watch runs until it is interrupted")}
			}
			if watch {
				return p.watchStatus(c, r.output, fetch)
			}
			status, err := fetch(c.Context())
			if err != nil {
				return err
			}
			screen := p.screenOf(c)
			err = r.output.writeOn(p.out, screen, status.Status, status.Report(screen))
			if err != nil || !check {
				return err
			}
			return checkResult(status.Problems)
		},
	}
	r.register(p, c)
	only.register(c)
	scopeFlags(c, &scope)
	c.Flags().BoolVarP(&watch, "watch", "w", false, "refresh every second until you press Ctrl-C")
	c.Flags().BoolVar(&check, "check", false, "exit with 4 if there are only warnings, and with 5 if there is an error")
	return c
}

func scopeFlags(c *cobra.Command, scope *statusview.Scope) {
	c.Flags().BoolVar(&scope.All, "all", false,
		"show every lane, sink, partition and problem, even on a terminal")
	c.Flags().StringSliceVar(&scope.Sinks, "sink", nil,
		"show only the sink with this `NAME`, in every lane; can be repeated")
	c.Flags().StringSliceVar(&scope.Topics, "topic", nil,
		"show only the topic with this `NAME`, with all of its partitions; can be repeated")
	c.Flags().StringSliceVar(&scope.Codes, "code", nil,
		"show only the problems with this `CODE`, and the sinks that have them; can be repeated")
	completeCodes(c, notice.Codes())
}

func completeCodes(c *cobra.Command, codes []notice.Code) {
	var choices []string
	for _, code := range codes {
		choices = append(choices, cobra.CompletionWithDesc(string(code), code.Title()))
	}
	_ = c.RegisterFlagCompletionFunc("code", cobra.FixedCompletions(choices, cobra.ShellCompDirectiveNoFileComp))
}

// fetchStatus returns the status of the selected lanes, sinks, topics and codes.
func fetchStatus(ctx context.Context, client *apiclient.Client, only *laneFlag, scope statusview.Scope) (statusview.View, error) {
	status, err := client.DiagnosedStatus(ctx)
	if err != nil {
		return statusview.View{}, err
	}
	if only.given {
		status.KeepProblems(func(f api.Finding) bool { return f.Concerns(only.lane) })
	}
	if status.Lanes, err = only.of(status); err != nil {
		return statusview.View{}, err
	}
	view, err := scope.Narrow(status)
	if errors.Is(err, statusview.ErrUnknownCode) {
		return view, usageError{err}
	}
	return view, err
}

// checkResult returns the exit code of --check as an error. The problems must be sorted, with the
// worst one first.
func checkResult(problems []api.Finding) error {
	switch {
	case len(problems) == 0:
		return nil
	case problems[0].Severity == notice.Warning:
		return &exitError{code: exitWarnings}
	}
	return &exitError{code: exitErrors}
}

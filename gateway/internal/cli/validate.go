package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/setup/validate"
	"forebay/internal/base/preflight"
	"forebay/internal/base/terminal"
)

func (p *program) validateCommand() *cobra.Command {
	var (
		path    string
		connect bool
		output  textOutput
	)
	c := &cobra.Command{
		Use:   "validate",
		Short: "Check a configuration file and, optionally, its connections",
		Long: `Checks a configuration file, including its mappings, without changing anything.
Run it before you start a node or reload the configuration. The exit code is 78
if the file is invalid.

The command connects to the server of each MySQL sink to warn about the server's
limits. It skips a server that rejects the credentials or does not respond
within 3 seconds.

With --connect, it also checks connectivity, topics, permissions and
directories, and tests each mapping against the newest records in Kafka. It then
prints the plan: where each receiver starts, which tables and columns each sink
creates, and which fields it leaves out. It finishes within 15 seconds, and
exits with 1 if any check failed. It does not join a consumer group, so it is
safe to run while the node is running. Run it on the node's machine, as the
node's user.`,
		Example: `  # Check forebay.toml in the current directory
  forebay validate

  # Also check connectivity, topics and permissions
  forebay validate --connect -c /etc/forebay/forebay.toml`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if connect {
				return p.validateConnections(c, path, output)
			}
			return p.validateFile(c.Context(), path, output)
		},
	}
	configFlag(c, &path)
	c.Flags().BoolVar(&connect, "connect", false, "also check brokers, topics, databases, permissions and directories, test the mappings on real records, and show the plan")
	output.register(c)
	return c
}

func (p *program) validateFile(ctx context.Context, path string, output textOutput) error {
	warnings, err := validate.All(ctx, path, p.kinds())
	err = configError(path, err)
	if output.json {
		return p.printValidation(path, warnings, err)
	}
	if err != nil {
		return err
	}
	if _, err = fmt.Fprintf(p.out, "%s is valid\n", path); err != nil {
		return err
	}
	p.printWarnings(warnings)
	if terminal.IsTerminal(p.rawOut) {
		fmt.Fprintln(p.err, "forebay: add --connect to also check the brokers, topics and destinations")
	}
	return nil
}

func (p *program) printWarnings(warnings []validate.Warning) {
	for _, warning := range warnings {
		label := "warning: "
		if warning.Notice {
			label = ""
		}
		fmt.Fprintln(p.err, "forebay: "+label+warning.Text)
	}
}

// validateConnections is `forebay validate --connect`.
func (p *program) validateConnections(c *cobra.Command, path string, output textOutput) error {
	file, err := p.loadConfig(path)
	if err != nil && output.json {
		return p.printValidation(path, nil, err)
	}
	if err != nil {
		return err
	}
	var warnings []validate.Warning
	var asking sync.WaitGroup
	asking.Go(func() { warnings = validate.Warnings(c.Context(), file) })
	findings, plan := validate.Connect(c.Context(), file)
	asking.Wait()
	if err := context.Cause(c.Context()); err != nil {
		return err
	}
	failed := slices.ContainsFunc(findings, validate.Finding.Failed)
	if output.json {
		result := connectValidation{newValidation(path, warnings, nil), findings, plan}
		result.Valid = !failed
		err = outputJSON.write(p.out, result, nil)
	} else {
		p.printWarnings(warnings)
		_, err = fmt.Fprint(p.out, renderFindings(p.screenOf(c), path, findings, plan))
	}
	if err == nil && failed {
		return &exitError{code: exitFailure}
	}
	return err
}

// connectValidation is what `validate --connect -o json` prints.
type connectValidation struct {
	validation
	Checks []validate.Finding `json:"checks"`
	Plan   preflight.Plan     `json:"plan"`
}

// mostRoutineLines is the number of ok or unchecked findings above which they share one line.
const mostRoutineLines = 24

// renderFindings gives each finding a line. The plan and the problems come last, where the eye is.
func renderFindings(screen terminal.Screen, path string, findings []validate.Finding, plan preflight.Plan) string {
	return terminal.Render(screen, func(t *terminal.Table) {
		checkLines(t, findings, preflight.OK)
		checkLines(t, findings, preflight.Unchecked)
		planLines(t, plan)
		checkLines(t, findings, preflight.Warning)
		checkLines(t, findings, preflight.Failed)
		t.Line("%s: %s", terminal.Plain(path), summarizeFindings(findings))
	})
}

func checkLines(t *terminal.Table, all []validate.Finding, status preflight.Status) {
	findings := slices.DeleteFunc(slices.Clone(all), func(f validate.Finding) bool { return f.Status != status })
	label := fmt.Sprintf("%-10s", status)
	if status == preflight.Failed {
		label = strings.ToUpper(label)
	}
	if isRoutine := status == preflight.OK || status == preflight.Unchecked; isRoutine && len(findings) > mostRoutineLines {
		t.Wrapped(label, fmt.Sprintf("%d checks, which -o json lists", len(findings)))
		return
	}
	for _, f := range findings {
		t.Wrapped(label, f.Key+": "+f.Subject+": "+f.Message)
	}
}

func summarizeFindings(findings []validate.Finding) string {
	count := map[preflight.Status]int{}
	for _, f := range findings {
		count[f.Status]++
	}
	return fmt.Sprintf("%d failed, %s, %d unchecked, %d ok",
		count[preflight.Failed], preflight.Count(count[preflight.Warning], "warning"), count[preflight.Unchecked], count[preflight.OK])
}

package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/setup/validate"
	"forebay/internal/base/preflight"
	"forebay/internal/base/terminal"
)

func (p *program) validateCommand() *cobra.Command {
	var (
		path            string
		connect, strict bool
		output          textOutput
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
node's user.

If you are replacing another consumer, such as a Kafka Connect connector,
--connect also rehearses the switch: it compares what each sink would write for
the newest records before the group's committed offsets with what the
destination has stored. A difference is a warning. With --fail-on-difference it
is a failure, and the comparison may take up to 2 minutes.`,
		Example: `  # Check forebay.toml in the current directory
  forebay validate

  # Also check connectivity, topics and permissions
  forebay validate --connect -c /etc/forebay/forebay.toml

  # Before you replace a connector, check that the sinks would store the same data
  forebay validate --connect --fail-on-difference`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if connect || strict {
				return p.validateConnections(c, path, strict, output)
			}
			return p.validateFile(c.Context(), path, output)
		},
	}
	configFlag(c, &path)
	c.Flags().BoolVar(&connect, "connect", false, "also check brokers, topics, databases, permissions and directories, test the mappings on real records, and show the plan")
	c.Flags().BoolVar(&strict, "fail-on-difference", false, "fail if a sink would store other data than the consumer that it replaces; implies --connect")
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
func (p *program) validateConnections(c *cobra.Command, path string, strict bool, output textOutput) error {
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
	options := validate.RehearsalOptions{Strict: strict, Began: time.Now()}
	findings, plan := validate.Connect(c.Context(), file)
	compared, rehearsals := validate.Rehearse(c.Context(), file, plan, options)
	findings = append(findings, compared...)
	asking.Wait()
	if err := context.Cause(c.Context()); err != nil {
		return err
	}
	failed := slices.ContainsFunc(findings, validate.Finding.Failed)
	if output.json {
		result := connectValidation{newValidation(path, warnings, nil), findings, plan, rehearsals}
		result.Valid = !failed
		err = outputJSON.write(p.out, result, nil)
	} else {
		p.printWarnings(warnings)
		_, err = fmt.Fprint(p.out, renderFindings(p.screenOf(c), path, findings, plan, rehearsals))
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
	// Rehearsals has an item for each sink whose group has the offsets of another consumer.
	Rehearsals []validate.Rehearsal `json:"rehearsals"`
}

// mostRoutineLines is the number of ok or unchecked findings above which they share one line.
const mostRoutineLines = 24

// renderFindings gives each finding a line. The plan and the problems come last, where the eye is.
func renderFindings(screen terminal.Screen, path string, findings []validate.Finding, plan preflight.Plan, rehearsals []validate.Rehearsal) string {
	return terminal.Render(screen, func(t *terminal.Table) {
		checkLines(t, findings, preflight.OK)
		checkLines(t, findings, preflight.Unchecked)
		planLines(t, plan)
		checkLines(t, findings, preflight.Warning)
		checkLines(t, findings, preflight.Failed)
		rehearsalLine(t, rehearsals)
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

// rehearsalLine totals the rehearsals, because their own lines may be among hundreds, or folded into one.
func rehearsalLine(t *terminal.Table, rehearsals []validate.Rehearsal) {
	if len(rehearsals) == 0 {
		return
	}
	var compared, differing int
	var uncompared []string
	for _, r := range rehearsals {
		compared += r.Compared
		differing += r.Differing
		if r.Compared == 0 {
			uncompared = append(uncompared, r.Sink)
		}
	}
	label, text := "rehearsal", fmt.Sprintf("compared %s with the stored data, and found no difference", preflight.Count(compared, "record"))
	switch {
	case compared == 0:
		text = "no record could be compared with the stored data"
	case differing > 0:
		label, text = "DIFFERS", fmt.Sprintf("Forebay would not store the same data for %d of %s", differing, preflight.Count(compared, "compared record"))
	}
	if compared > 0 && len(uncompared) > 0 {
		text += "; nothing was compared for " + preflight.List(uncompared)
	}
	t.Wrapped(fmt.Sprintf("%-10s", label), text)
}

func summarizeFindings(findings []validate.Finding) string {
	count := map[preflight.Status]int{}
	for _, f := range findings {
		count[f.Status]++
	}
	return fmt.Sprintf("%d failed, %s, %d unchecked, %d ok",
		count[preflight.Failed], preflight.Count(count[preflight.Warning], "warning"), count[preflight.Unchecked], count[preflight.OK])
}

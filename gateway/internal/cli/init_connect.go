package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/inspect/display"
	"forebay/gateway/internal/setup/connect"
	"forebay/gateway/internal/setup/scaffold"
	"forebay/internal/base/preflight"
	"forebay/internal/base/terminal"
)

// importConnectors is `forebay init --from-connect`.
func (p *program) importConnectors(c *cobra.Command, o scaffold.Options, output textOutput) error {
	result, err := scaffold.Import(c.Context(), o)
	if errors.Is(err, scaffold.ErrUsage) {
		return usageError{err}
	}
	if err != nil {
		return err
	}
	text := terminal.Render(p.screenOf(c), func(t *terminal.Table) { importLines(t, result) })
	if err := output.write(p.out, result, "%s", text); err != nil {
		return err
	}
	isRefused := func(r connect.Report) bool { return len(r.Refusals) > 0 }
	if len(result.Files) == 0 || slices.ContainsFunc(result.Connectors, isRefused) {
		return &exitError{code: exitFailure}
	}
	return nil
}

// remarks collects texts about connectors, so that each is printed once.
type remarks struct {
	texts    []string
	affected map[string][]string
}

func (r *remarks) add(connector string, texts ...string) {
	if r.affected == nil {
		r.affected = map[string][]string{}
	}
	for _, text := range texts {
		if r.affected[text] == nil {
			r.texts = append(r.texts, text)
		}
		r.affected[text] = append(r.affected[text], connector)
	}
}

func (r *remarks) lines() (lines []string) {
	for _, text := range r.texts {
		lines = append(lines, preflight.List(r.affected[text])+": "+text)
	}
	return lines
}

// ignoredTexts separates the settings that the connector ignores from those that only the import ignores.
func ignoredTexts(all []connect.Ignored) (texts []string) {
	var unread, requested []string
	for _, ignored := range all {
		switch {
		case ignored.OnRequest:
			requested = append(requested, ignored.Setting)
		case ignored.Similar != "":
			unread = append(unread, ignored.Setting+" (did you mean "+ignored.Similar+"?)")
		default:
			unread = append(unread, ignored.Setting)
		}
	}
	if len(unread) > 0 {
		texts = append(texts, "the connector does not read "+strings.Join(unread, ", "))
	}
	if len(requested) > 0 {
		texts = append(texts, "as you requested: "+strings.Join(requested, ", "))
	}
	return texts
}

func importLines(t *terminal.Table, result *scaffold.Imported) {
	var imported, sources, irrelevant, early []string
	var ignored, differences remarks
	for _, r := range result.Connectors {
		if r.IsSource {
			sources = append(sources, r.Name)
		}
		ignored.add(r.Name, ignoredTexts(r.Ignored)...)
		if !r.IsImported() {
			continue
		}
		imported, irrelevant = append(imported, r.Name), append(irrelevant, r.Irrelevant...)
		if r.CommitsEarly {
			early = append(early, r.Name)
		}
		differences.add(r.Name, r.Differences...)
	}
	line := func(label, text string) {
		if text != "" {
			t.Wrapped(fmt.Sprintf("%-12s", label), text)
		}
	}
	line("imported", preflight.List(imported))
	if len(sources) > 0 {
		line("skipped", "source connectors, which stay in Connect: "+preflight.List(sources))
	}
	line("irrelevant", strings.Join(slices.Compact(slices.Sorted(slices.Values(irrelevant))), ", "))
	for _, text := range ignored.lines() {
		line("ignored", text)
	}
	for _, text := range differences.lines() {
		line("note", text)
	}
	for _, r := range result.Connectors {
		for _, refusal := range r.Refusals {
			line("REFUSED", r.Name+": "+refusal.Setting+": "+refusal.Reason)
		}
	}
	if len(imported) == 0 {
		t.Line("No connector was imported, so no file was created.")
		return
	}
	t.Line("")
	t.Wrapped("", fmt.Sprintf("Created %s for %d of %s.", createdFiles(result.Written), len(imported), display.Count(len(result.Connectors)-len(sources), "sink connector")))
	cutoverLines(t, result.Written, early)
}

// cutoverLines takes the connectors whose offsets can be ahead of their destinations.
func cutoverLines(t *terminal.Table, w scaffold.Written, early []string) {
	first, run := configArgument(w.Configurations[0]), []string(nil)
	for _, path := range w.Configurations {
		run = append(run, "forebay run"+configArgument(path))
	}
	if w.Remote {
		first, run = "", []string{"systemctl start forebay"}
	}
	number := 0
	step := func(text string, commands ...string) {
		number++
		t.Wrapped(fmt.Sprintf("  %d. ", number), text)
		for _, command := range commands {
			t.Line("       %s", command)
		}
	}
	t.Line("To switch over:")
	if w.Remote {
		step("Copy the files in each node's directory to /etc/forebay on that node, and make them readable by the user forebay. Do not copy certs/. " + defineVariables)
	}
	rehearse := "forebay validate --connect --fail-on-difference" + first
	step("Read the plan, and resolve each difference between what the connectors have stored and what Forebay would store. "+
		"A warning that the connectors are still in their groups is expected.", rehearse)
	if len(early) > 0 {
		step("Pause the producers for " + preflight.List(early) + ", and wait until the tables have the last records. The Iceberg connector commits its offsets before its files.")
	}
	step("Stop each imported connector. Do not pause it, and do not delete its offsets. If the worker logs that a graceful stop has failed, resume the connector and stop it again.",
		"curl -X PUT http://WORKER:8083/connectors/NAME/stop")
	step("Compare the connectors' last records too, and check that each receiver now starts at its group's committed offsets.", rehearse)
	step("Start Forebay, and check that it delivers.", append(run, "forebay status"+first)...)
	t.Wrapped("", "To go back, run `forebay drain"+first+"`, stop Forebay, and resume the connectors.")
}

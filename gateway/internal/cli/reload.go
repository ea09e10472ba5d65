package cli

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/user"
	"strings"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/inspect/display"
	"forebay/gateway/internal/inspect/statusview"
	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

func (p *program) configReloadCommand() *cobra.Command {
	var (
		r      remote
		dryRun bool
	)
	c := &cobra.Command{
		Use:   "reload",
		Short: "Apply configuration changes on all nodes without a restart",
		Long: `Makes every node read its configuration file again and apply the changes without
a restart. You can change limits, sinks, mappings, credentials and the log level
this way. Each node reads its own file, so edit the files on all nodes first,
and then run the command once.

Nothing is changed if a file is invalid, if a changed key requires a restart, if
a destination belongs to another owner, or if the files differ in settings that
all nodes must share.

With --dry-run, the command also shows the plan for each changed receiver and
sink, as "forebay validate --connect" does.

With --config, the command reads the node's address, certificate and token from
that file. The node still reloads the file that it was started with.`,
		Example: `  # Validate the files, and list the changes
  forebay config reload --dry-run

  # Apply the changes
  forebay config reload`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if c.Flags().Changed("config") {
				// Other commands overlook the problems that do not hide the node.
				if _, err := p.readConfig(r.path); err != nil {
					return err
				}
			}
			result, err := r.client().Reload(c.Context(), api.ReloadRequest{By: operatorName(), DryRun: dryRun})
			if err != nil {
				return err
			}
			err = r.output.write(p.out, result, func(t *terminal.Table) { reloadedLines(t, result) })
			if r.output == outputTable {
				for _, warning := range result.Warnings {
					fmt.Fprintln(p.err, "forebay: warning: "+warning)
				}
			}
			return err
		},
	}
	r.register(p, c)
	c.Flags().BoolVar(&dryRun, "dry-run", false, "validate the files and list the changes, without applying them")
	return c
}

// operatorName is who runs this command, for the history.
func operatorName() string {
	name := os.Getenv("SUDO_USER")
	if current, err := user.Current(); err == nil {
		name = cmp.Or(name, current.Username)
	}
	host, _ := os.Hostname()
	return strings.Trim(name+"@"+host, "@")
}

func reloadedLines(t *terminal.Table, r api.Reloaded) {
	var nodes []string
	for _, n := range r.Nodes {
		nodes = append(nodes, n.Node)
	}
	on := strings.Join(nodes, ", ")
	switch {
	case r.Recorded:
		t.Line("reloaded on %s: revision %d, fingerprint %s", on, r.Revision, r.Fingerprint)
	case len(r.Changes) > 0:
		t.Line("a reload would apply these changes on %s:", on)
	default:
		for _, n := range r.Nodes {
			t.Line("nothing to change: %s is already running with the configuration in %s", n.Node, n.File)
		}
	}
	changeLines(t, r.Changes)
	if r.Plan != nil {
		planLines(t, *r.Plan)
	}
	for _, node := range r.Away {
		t.Wrapped("unreachable: ", node+" did not respond. After a reload, it cannot lead any lane until its configuration file matches")
	}
	for _, text := range r.NotInForce {
		t.Wrapped("not yet in effect: ", text)
	}
	statusview.OverrideLines(t, &api.ConfigStatus{Limits: r.Limits})
}

func changeLines(t *terminal.Table, changes []api.KeyChange) {
	for _, c := range changes {
		text := fmt.Sprintf("%s: %s -> %s", c.Key, cmp.Or(c.Old, "(none)"), cmp.Or(c.New, "(none)"))
		if c.Renewed {
			text = fmt.Sprintf("%s: %s (content changed)", c.Key, c.New)
		}
		if len(c.Nodes) > 0 {
			text += " (on " + strings.Join(c.Nodes, ", ") + ")"
		}
		t.Wrapped("  ", text)
	}
}

func (p *program) configHistoryCommand() *cobra.Command {
	var (
		r     remote
		limit int
	)
	c := &cobra.Command{
		Use:   "history",
		Short: "List configuration reloads and rate overrides, newest first",
		Long: `Lists who reloaded the configuration or set a rate override, when they did so,
and which keys changed. The newest entry is first. The command changes nothing.

For each changed mapping, the history also shows the first batches that used it.
To repair the rows that an incorrect mapping wrote, pass those batches to
"forebay sinks rewind NAME --to".`,
		Example: `  # Show the whole history
  forebay config history

  # Show the five newest entries
  forebay config history --limit 5`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if limit < 0 {
				return usageError{errors.New("--limit must not be negative: specify a number of entries, or 0 for all")}
			}
			events, err := r.client().ConfigHistory(c.Context())
			if err != nil {
				return err
			}
			if limit > 0 {
				events = events[:min(limit, len(events))]
			}
			return r.output.write(p.out, events, func(t *terminal.Table) { historyLines(t, events) })
		},
	}
	r.register(p, c)
	c.Flags().IntVar(&limit, "limit", 0, "list only the newest `N` entries")
	return c
}

func historyLines(t *terminal.Table, events []api.ConfigEvent) {
	if len(events) == 0 {
		t.Line("no reloads or rate overrides have been recorded")
	}
	for _, e := range events {
		line := fmt.Sprintf("revision %d, %s: %s by %s", e.Revision, display.Time(&e.At), e.Kind, e.Who)
		if e.Kind == api.EventAdopt {
			line = fmt.Sprintf("revision %d, %s: %s adopted the configuration", e.Revision, display.Time(&e.At), e.Who)
		}
		if e.Kind == api.EventMapping {
			line = display.Time(&e.At) + ": a mapping was changed by a restart or a resume"
		}
		if e.Fingerprint != "" {
			line += ", fingerprint " + e.Fingerprint
		}
		if len(e.Away) > 0 {
			line += ", unreachable: " + strings.Join(e.Away, ", ")
		}
		t.Wrapped("", line)
		changeLines(t, e.Changes)
		if e.More > 0 {
			t.Line("  and %d more keys", e.More)
		}
		if e.FirstBatches != "" {
			t.Line("  first batches: %s", e.FirstBatches)
		}
		for _, m := range e.Mappings {
			t.Line("  first batches of sink %s with this mapping: %s", m.Sink, m.FirstBatches)
		}
	}
}

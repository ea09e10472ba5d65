package cli

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/user"
	"strings"

	"github.com/spf13/cobra"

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
		Short: "Make all nodes read their files again, and take the changes without a restart",
		Long: `Make all nodes read their files again, and take the changes without a restart.

Limits, sinks, mappings, credentials and the log level can change. Each node
reads its own file, so edit all files first. Nothing changes if a file is
invalid, if a key needs a restart, if a destination belongs to somebody else, or
if the files differ in what the nodes share.

With --config, the command takes the node's address, certificate and token from
that file. The node still reads the file that it was started with.`,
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
	c.Flags().BoolVar(&dryRun, "dry-run", false, "check the files and list the changes, and change nothing")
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
		t.Line("a reload would change this on %s:", on)
	default:
		for _, n := range r.Nodes {
			t.Line("nothing to change: %s already runs with what %s says", n.Node, n.File)
		}
	}
	changeLines(t, r.Changes)
	for _, node := range r.Away {
		t.Wrapped("away: ", node+" did not answer. After a reload it leads nothing until its file agrees")
	}
	for _, text := range r.NotInForce {
		t.Wrapped("not in force yet: ", text)
	}
	overrideLines(t, &api.ConfigStatus{Limits: r.Limits})
}

func changeLines(t *terminal.Table, changes []api.KeyChange) {
	for _, c := range changes {
		text := fmt.Sprintf("%s: %s -> %s", c.Key, cmp.Or(c.Old, "(none)"), cmp.Or(c.New, "(none)"))
		if c.Renewed {
			text = fmt.Sprintf("%s: %s, with new content", c.Key, c.New)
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
		Short: "Who reloaded the configuration or set a limit, when, and what changed; newest first",
		Args:  exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if limit < 0 {
				return usageError{errors.New("--limit takes a number of entries, or 0 for all")}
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
		t.Line("no reload and no limit so far")
	}
	for _, e := range events {
		line := fmt.Sprintf("revision %d, %s: %s by %s", e.Revision, timeText(&e.At), e.Kind, e.Who)
		if e.Kind == api.EventAdopt {
			line = fmt.Sprintf("revision %d, %s: %s has adopted the configuration", e.Revision, timeText(&e.At), e.Who)
		}
		if e.Kind == api.EventMapping {
			line = timeText(&e.At) + ": a restart or a resume has changed a mapping"
		}
		if e.Fingerprint != "" {
			line += ", fingerprint " + e.Fingerprint
		}
		if len(e.Away) > 0 {
			line += ", without " + strings.Join(e.Away, ", ")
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

package cli

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

func (p *program) deletionsCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "deletions",
		Short: "List, revoke or export the rows that were deleted on purpose",
		Long: `A deletion is a set of records whose rows an operator has deleted on purpose,
and has accepted with "forebay audit --accept-deleted". The audit does not expect
those rows, and no repair restores them.`,
		Example: `  # List the deletions of all sinks
  forebay deletions list`,
	}
	return group(c, p.deletionsListCommand(), p.deletionsRevokeCommand(), p.deletionsExportCommand())
}

// deletionLine is one deletion, without its records.
type deletionLine struct {
	Sink    string    `json:"sink"`
	ID      string    `json:"id"`
	At      time.Time `json:"at"`
	Records int       `json:"records"`
	Topics  []string  `json:"topics"`
}

func linesOf(all api.Deletions) []deletionLine {
	lines := []deletionLine{}
	for _, s := range all.Sinks {
		for _, d := range s.Deletions {
			topics := []string{}
			for _, part := range d.Partitions {
				topics = append(topics, part.Topic)
			}
			slices.Sort(topics)
			lines = append(lines, deletionLine{Sink: s.Sink, ID: d.ID, At: d.At, Records: d.Records(), Topics: slices.Compact(topics)})
		}
	}
	return lines
}

func (p *program) deletionsListCommand() *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:   "list",
		Short: "List the deletions that were accepted",
		Long: `Lists what "forebay audit --accept-deleted" has recorded, with the time and the
number of records of each deletion.`,
		Example: `  # List the deletions of all sinks
  forebay deletions list`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			all, err := r.client().Deletions(c.Context())
			if err != nil {
				return err
			}
			lines := linesOf(all)
			return r.output.write(p.out, lines, func(t *terminal.Table) { deletionsTable(t, lines) })
		},
	}
	r.register(p, c)
	return c
}

func deletionsTable(t *terminal.Table, lines []deletionLine) {
	const shown = 3
	if len(lines) == 0 {
		t.Line("No deletions have been accepted.")
		return
	}
	t.Row("SINK", "ID", "ACCEPTED", "RECORDS", "TOPICS")
	for _, l := range lines {
		topics := strings.Join(l.Topics[:min(len(l.Topics), shown)], ", ")
		if len(l.Topics) > shown {
			topics += fmt.Sprintf(" and %d more", len(l.Topics)-shown)
		}
		t.Row(l.Sink, l.ID, l.At.UTC().Format(time.RFC3339), l.Records, topics)
	}
}

func (p *program) deletionsRevokeCommand() *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:   "revoke SINK ID",
		Short: "Revoke a deletion that was accepted by mistake",
		Long: `Revokes a deletion, so that the audit reports its rows as missing again and a
repair can restore them. The command itself restores nothing.`,
		Example: `  # Revoke a deletion of the sink orders
  forebay deletions revoke orders 5d1c09e2a7f3`,
		Args: exactly("SINK", "ID"),
		RunE: func(c *cobra.Command, args []string) error {
			done, err := r.client().RevokeDeletion(c.Context(), args[0], args[1])
			if err != nil {
				return err
			}
			return r.done(p.out, done, "revoked deletion %s of %s; `forebay audit --sink %s` shows how to restore the rows",
				done.ID, auditCount(int64(done.Records), "record"), done.Sink)
		},
	}
	r.register(p, c)
	return c
}

func (p *program) deletionsExportCommand() *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:   "export",
		Short: "Print the accepted deletions for a later adoption",
		Long: `Prints the deletions of all sinks as JSON. They are stored only in the log, so
keep this output somewhere else. If all disks are lost, pass the file to
"forebay operator adopt --deletions". It contains offsets and short keyed
hashes, but no keys or values of records.`,
		Example: `  # Save the deletions
  forebay deletions export > deletions.json`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			all, err := r.client().Deletions(c.Context())
			if err != nil {
				return err
			}
			return outputJSON.write(p.out, all, nil)
		},
	}
	r.registerNode(p, c)
	new(textOutput).register(c) // for scripts that pass -o json to every command
	return c
}

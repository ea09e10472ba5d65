package cli

import (
	"github.com/spf13/cobra"

	"forebay/gateway/internal/delivery/sinkbuild"
)

func (p *program) sinkPrepareCommand() *cobra.Command {
	var (
		path   string
		output textOutput
	)
	c := &cobra.Command{
		Use:   "prepare NAME",
		Short: "Print the SQL that prepares existing tables for a database copy",
		Long: `Prints the SQL that lets the existing tables of a postgres, mysql or sqlite sink
follow their source. Use it when the tables have the source's own schema, as
after "pg_dump --schema-only". The SQL turns secondary unique indexes into
ordinary ones, drops the triggers that replica = true cannot turn off, and
grants the privileges that the sink's user lacks.

The command reads the database as the sink's user. It changes nothing, and needs
no running node. If the table setting is a pattern, the SQL covers every table
that the pattern can name, so review the list at its top before you run it.

Keep the output. Its last comment has the statements that restore the schema and
advance the sequences before applications start writing to the copy.`,
		Example: `  # Save the SQL for an administrator to review and run
  forebay sinks prepare copy > prepare.sql`,
		Args: exactly("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			file, err := p.readConfig(path)
			if err != nil {
				return err
			}
			if err := wantSink("sinks prepare", file, args[0]); err != nil {
				return err
			}
			script, err := sinkbuild.Prepare(c.Context(), file, args[0])
			if err != nil {
				return err
			}
			return output.write(p.out, script, "%s", script)
		},
	}
	configFlag(c, &path)
	output.register(c)
	return c
}

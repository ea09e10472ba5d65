package cli

import (
	"github.com/spf13/cobra"

	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/sinks/sqlsink"
)

func (p *program) sinkDDLCommand() *cobra.Command {
	var (
		path    string
		options sqlsink.SetupOptions
		output  textOutput
	)
	c := &cobra.Command{
		Use:   "ddl NAME",
		Short: "Print the SQL that creates a sink's tables and grants",
		Long: `Prints the SQL that creates the tables and grants for a postgres or mysql sink.
Use it when the sink's database user does not have the CREATE privilege. After
an administrator has run the SQL, the user needs no other privileges. The SQL is
safe to run more than once.

The command only reads the configuration file, and needs neither a running node
nor the database.

If the mapping uses fields or unwrap, the table's columns can only be determined
from records. In that case, create the table first with the statement from
"forebay mapping infer --sql".`,
		Example: `  # Save the SQL for an administrator to run
  forebay sinks ddl orders > orders.sql

  # Grant the privileges to a specific MySQL account
  forebay sinks ddl orders --user forebay@localhost`,
		Args: exactly("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			file, err := p.readConfig(path)
			if err != nil {
				return err
			}
			options.Sink = args[0]
			if err := wantSink("sinks ddl", file, options.Sink); err != nil {
				return err
			}
			script, err := sinkbuild.Setup(c.Context(), file, options)
			if err != nil {
				return err
			}
			return output.write(p.out, script, "%s", script)
		},
	}
	configFlag(c, &path)
	output.register(c)
	c.Flags().StringVar(&options.User, "user", "", "grant the privileges to this `ROLE`, or NAME@HOST for MySQL (default: the sink's user)")
	c.Flags().StringArrayVar(&options.Tables, "table", nil, "include this `TABLE`, for a sink whose table names come from its records; can be repeated")
	return c
}

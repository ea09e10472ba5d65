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
		Short: "Print the tables and grants for a user without CREATE rights",
		Long: `Prints the SQL that an administrator runs for a postgres or mysql sink. The
sink's user then needs no other rights. Running it again changes nothing.

The command reads the configuration, and needs neither a node nor the database.
Under fields and unwrap, only records tell a table's columns. Make that table
first, with the statement of "mapping infer --sql".`,
		Example: `  forebay sinks ddl orders > orders.sql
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
	c.Flags().StringVar(&options.User, "user", "", "the `ROLE`, or MySQL's NAME@HOST (default: the sink's user)")
	c.Flags().StringArrayVar(&options.Tables, "table", nil, "a `TABLE` of a sink whose records name their tables")
	return c
}

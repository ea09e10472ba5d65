package cli

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// addCommands adds the commands of the top level, each under the task that it serves.
func (p *program) addCommands(root *cobra.Command) {
	const getHelp = "Get help"
	addTask(root, "Set up", p.demoCommand(), p.initCommand(), p.validateCommand(), p.configCommand(), p.mappingCommand())
	addTask(root, "Run", p.runCommand(), p.healthCommand(), p.drainCommand(), p.receiverCommand(), p.operatorCommand())
	addTask(root, "Monitor", p.statusCommand(), p.lagCommand(), p.batchesCommand(), p.tailCommand(), p.traceCommand(), p.auditCommand())
	addTask(root, "Repair and reprocess",
		p.sinksCommand(), p.parkedCommand(), p.gapsCommand(), p.deletionsCommand(), p.offsetsCommand(), p.replayCommand(), p.walCommand())
	addTask(root, getHelp, p.supportCommand(), p.versionCommand(), manCommand())
	root.SetHelpCommand(helpCommand(root))
	root.SetHelpCommandGroupID(getHelp)
	root.SetCompletionCommandGroupID(getHelp)
	addCompletion(root)
	omitSwitchValues(root)
}

// switchValue hides the method IsBoolFlag, for which pflag appends "[=true|false]" to a flag's name.
type switchValue struct{ pflag.Value }

// omitSwitchValues makes --help list a boolean flag by its name alone.
func omitSwitchValues(root *cobra.Command) {
	printUsage := root.UsageFunc()
	root.SetUsageFunc(func(c *cobra.Command) error {
		c.Flags().VisitAll(func(f *pflag.Flag) {
			if f.Value.Type() == "bool" {
				f.Value = switchValue{f.Value}
			}
		})
		return printUsage(c)
	})
}

// addCompletion adds cobra's completion command and gives it examples, which it lacks by default.
func addCompletion(root *cobra.Command) {
	root.InitDefaultCompletionCmd()
	example := func(shell string) string {
		return "  # Save the completion script for " + shell + "\n  forebay completion " + shell + " > forebay-completion"
	}
	for _, c := range root.Commands() {
		if c.Name() != "completion" {
			continue
		}
		c.Example = example("bash")
		for _, shell := range c.Commands() {
			shell.Example = example(shell.Name())
		}
	}
}

// addTask adds commands that --help lists under one heading.
func addTask(root *cobra.Command, task string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: task, Title: task + ":"})
	for _, c := range commands {
		c.GroupID = task
	}
	root.AddCommand(commands...)
}

// helpCommand replaces cobra's help command, so that an unknown command is an error.
func helpCommand(root *cobra.Command) *cobra.Command {
	return &cobra.Command{
		Use:   "help [COMMAND]",
		Short: "Show help for a command",
		Long: `Shows the description, examples and flags of a command. This is the same as
running the command with --help. Without COMMAND, it lists the top-level
commands.`,
		Example: `  # Show help for a subcommand
  forebay help sinks rewind`,
		Args: func(_ *cobra.Command, args []string) error {
			c, rest, err := root.Find(args)
			if err == nil && len(rest) > 0 {
				err = noSuchCommand(c, rest)
			}
			return err
		},
		RunE: func(_ *cobra.Command, args []string) error {
			c, _, err := root.Find(args)
			if err != nil {
				return err
			}
			c.InitDefaultHelpFlag()
			return c.Help()
		},
	}
}

// group turns c, which contains only help texts, into the parent of other commands.
func group(c *cobra.Command, children ...*cobra.Command) *cobra.Command {
	c.Args = noSuchCommand
	c.RunE = func(c *cobra.Command, _ []string) error { return c.Help() }
	stopAtFirstArgument(c)
	c.AddCommand(children...)
	return c
}

// stopAtFirstArgument is for a command that only holds others. Its argument is an unknown command,
// and the error must be about that, not about the flags after it.
func stopAtFirstArgument(c *cobra.Command) { c.Flags().SetInterspersed(false) }

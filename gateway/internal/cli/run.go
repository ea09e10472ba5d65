package cli

import (
	"log/slog"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/node"
)

func (p *program) runCommand() *cobra.Command {
	var path string
	c := &cobra.Command{
		Use:   "run",
		Short: "Run a gateway node in the foreground",
		Long: `Starts a node with the given configuration file. The node appends incoming
records to the log in its data directory and delivers them to the configured
sinks. If the data directory already contains a log, the node resumes from it.
The node's log output is written to stderr.

SIGINT, SIGTERM and SIGHUP stop the node gracefully. A second signal stops it
immediately, which is always safe. No signal reloads the configuration, so use
"forebay config reload" for that.`,
		Example: `  # Run with forebay.toml in the current directory
  forebay run

  # Run with another configuration file
  forebay run -c /etc/forebay/forebay.toml`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			file, err := p.loadConfig(path)
			if err != nil {
				return err
			}
			// The reader of the log or of a stdout sink may go away. That must only fail the
			// write.
			signal.Ignore(syscall.SIGPIPE)
			log := node.NewProgramLog(p.err, file.Node)
			defer log.Close()
			if p.ownsProcess {
				slog.SetDefault(log.Logger) // for libraries that take no logger
			}
			err = node.Run(c.Context(), node.Options{
				Config: file, Logger: log.Logger, LogLevel: log.Level, Collectors: log.Collectors(), Stdout: p.out,
				OwnsProcess: p.ownsProcess,
			})
			if err != nil {
				return &exitError{code: exitCode(err)} // the log already has the error
			}
			return nil
		},
	}
	configFlag(c, &path)
	return c
}

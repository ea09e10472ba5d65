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
		Short: "Run the gateway until it is told to stop (SIGINT, SIGTERM, SIGHUP)",
		Args:  exactly(),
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

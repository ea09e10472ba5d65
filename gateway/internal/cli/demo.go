package cli

import (
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"forebay/cmd/forebay/demo"
)

func (p *program) demoCommand() *cobra.Command {
	var (
		config demo.Config
		crash  bool
		output textOutput
	)
	c := &cobra.Command{
		Use:   "demo",
		Short: "Run a self-contained demo with an embedded Kafka",
		Long: `Runs a complete pipeline on this machine, so that you can see Forebay work
without setting anything up. The demo starts an embedded Kafka, a producer of
web page activity (lines of the form page|clicks|minutes|like) and a gateway.
The gateway consumes the records at a limited rate, cuts a batch every two
seconds, and delivers each batch to files and to running totals in SQLite. At
the end, the demo verifies that the delivered data matches what was produced.
Its files are written to a temporary directory, unless you specify --dir.

The gateway also accepts records over HTTP. The demo prints a curl command, and
shows each record that you send once it reaches the files. Use --for 0 to keep
the demo running while you experiment.

With --nodes 3, the gateway is a cluster of three processes that all consume
records, and the demo shows which node leads each lane.

With --crash, the demo repeatedly kills the gateway with SIGKILL while records
are flowing and restarts it, and then verifies that no record is missing or
duplicated. In a cluster, it kills one node at a time while the others continue.

With --replay, an incorrect mapping writes bad rows to a table. An audit finds
those rows, a rewind repairs them, and a second audit verifies the result.`,
		Example: `  # Run the demo for 20 seconds
  forebay demo

  # Run a three-node cluster, and kill its nodes one at a time
  forebay demo --nodes 3 --crash

  # Run until Ctrl-C, and keep the files in ./demo
  forebay demo --for 0 --dir demo`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			config.Out = output.messages(p.out)
			switch {
			case config.Replay && (crash || c.Flags().Changed("for")):
				return usageError{errors.New("--replay cannot be used with --crash or --for")}
			case !crash && c.Flags().Changed("crashes"):
				return usageError{errors.New("--crashes requires --crash")}
			case !crash:
				config.Crashes = 0
			case config.For <= 0:
				return usageError{errors.New("--crash requires a time limit: set --for to a positive duration")}
			}
			if n := config.Nodes; n != 1 && n != 3 && n != 5 {
				return usageError{errors.New("--nodes must be 1, 3 or 5")}
			}
			if config.Rate <= 0 || config.MaxRate < 0 || config.Crashes < 0 {
				return usageError{errors.New("--rate must be at least 1, and --max-rate and --crashes must not be negative")}
			}
			var err error
			if config.Program, err = os.Executable(); err != nil {
				return fmt.Errorf("locating the forebay executable to start the gateway: %w", err)
			}
			if config.Dir == "" {
				return demo.RunInTempDir(c.Context(), config)
			}
			return demo.Run(c.Context(), config)
		},
	}
	c.Flags().IntVar(&config.Nodes, "nodes", 1, "number of gateway processes: 1, or a cluster of 3 or 5")
	c.Flags().BoolVar(&crash, "crash", false, "kill and restart the gateway, or one node at a time, while records are flowing")
	c.Flags().BoolVar(&config.Replay, "replay", false, "break a mapping, then rewind the sink and audit its table")
	c.Flags().IntVar(&config.Crashes, "crashes", 3, "number of times to kill a process; requires --crash")
	c.Flags().DurationVar(&config.For, "for", 20*time.Second, "how long to produce records once the gateway is ready; 0 runs until Ctrl-C")
	c.Flags().IntVar(&config.Rate, "rate", 3000, "records to produce per second")
	c.Flags().IntVar(&config.MaxRate, "max-rate", 5000, "maximum records to consume per second (receiver.maxRate)")
	c.Flags().StringVar(&config.Listen, "listen", "", "listen `ADDRESS` of the HTTP receiver (default "+demo.DefaultListen+", or a free port if that one is in use)")
	c.Flags().StringVar(&config.Dir, "dir", "", "empty directory for the demo's files, which are kept (default: a temporary directory)")
	output.register(c)
	return c
}

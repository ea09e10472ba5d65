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
		Short: "See Forebay at work on this machine, with an embedded Kafka",
		Long: `Starts an embedded Kafka, a producer of user behaviour on web pages (lines
page|clicks|minutes|like), and a gateway that takes it in at a limited rate, cuts
a batch every two seconds, and delivers it to files and to running totals in
SQLite. Then it compares what arrived with what was produced.

The gateway also takes records over HTTP. The demo prints a curl command, and shows
what you post when it has arrived in the files. --for 0 gives you time for that.

With --nodes 3 the gateway is a cluster of three processes, all of which take
records in, and you see who leads which lane.

With --crash the gateway process is killed with SIGKILL in mid-stream, again and
again, and started again: nothing may be missing, and nothing there twice. The nodes
of a cluster are killed in turn, while the others go on.

With --replay a wrong mapping writes into a table. An audit finds the wrong rows,
a rewind mends them, and a second audit proves it.`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			config.Out = output.messages(p.out)
			switch {
			case config.Replay && (crash || c.Flags().Changed("for")):
				return usageError{errors.New("--replay goes without --crash and --for")}
			case !crash && c.Flags().Changed("crashes"):
				return usageError{errors.New("--crashes says how often, and goes with --crash")}
			case !crash:
				config.Crashes = 0
			case config.For <= 0:
				return usageError{errors.New("--crash needs an end: give --for a duration")}
			}
			if n := config.Nodes; n != 1 && n != 3 && n != 5 {
				return usageError{errors.New("--nodes takes 1, 3 or 5")}
			}
			if config.Rate <= 0 || config.MaxRate < 0 || config.Crashes < 0 {
				return usageError{errors.New("--rate takes a number from 1 on, --max-rate and --crashes one from 0 on")}
			}
			var err error
			if config.Program, err = os.Executable(); err != nil {
				return fmt.Errorf("finding this program, to start the gateway: %w", err)
			}
			if config.Dir == "" {
				return demo.RunInTempDir(c.Context(), config)
			}
			return demo.Run(c.Context(), config)
		},
	}
	c.Flags().IntVar(&config.Nodes, "nodes", 1, "the number of gateway processes: 1, or a cluster of 3 or 5")
	c.Flags().BoolVar(&crash, "crash", false, "kill the gateway, or a node of it, in mid-stream and start it again")
	c.Flags().BoolVar(&config.Replay, "replay", false, "break a mapping, then rewind the sink and audit its table")
	c.Flags().IntVar(&config.Crashes, "crashes", 3, "how often, with --crash")
	c.Flags().DurationVar(&config.For, "for", 20*time.Second, "how long lines are produced, once the gateway is ready; 0 until you press Ctrl-C")
	c.Flags().IntVar(&config.Rate, "rate", 3000, "lines produced per second")
	c.Flags().IntVar(&config.MaxRate, "max-rate", 5000, "receiver.maxRate: records taken in per second")
	c.Flags().StringVar(&config.Listen, "listen", "", "the `ADDRESS` of the HTTP receiver (default "+demo.DefaultListen+", or a free port if that is taken)")
	c.Flags().StringVar(&config.Dir, "dir", "", "an empty directory to work in and to keep (default: a temporary one)")
	output.register(c)
	return c
}

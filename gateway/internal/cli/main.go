// Package cli implements the forebay command line, with which an operator configures, runs,
// monitors and repairs the gateway.
//
// Each command, or small group of related commands, has its own file. A command only parses its
// flags, calls the package that does the work, and prints the result. Data is written to stdout,
// while log output and errors are written to stderr, and the exit code identifies the kind of
// failure. Every command has a summary, a description and examples, from which both --help and the
// man pages are generated.
package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/config"
	"forebay/internal/api/apiclient"
	"forebay/internal/storage/datadir"
	"forebay/sinks"
)

// Exit codes. Those from 69 on are from sysexits.h.
const (
	exitOK          = 0
	exitFailure     = 1
	exitUsage       = 2
	exitTorn        = 3 // wal verify: a torn tail and nothing else
	exitWarnings    = 4 // status --check
	exitErrors      = 5 // status --check
	exitUnproved    = 6 // audit --strict
	exitUnavailable = 69
	exitTryAgain    = 75
	exitBadConfig   = 78
)

// sameSignal is how long a further signal counts as a repeat of the first. Both timeout(1) and a
// shell whose terminal hangs up send their signal twice.
const sameSignal = time.Second

// Main runs the command line in os.Args, and exits with its code.
func Main(extra ...sinks.Kind) {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // as under nohup
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	// A second signal ends the program at once, which is safe at every moment.
	context.AfterFunc(ctx, func() { time.AfterFunc(sameSignal, stop) })
	p := &program{in: os.Stdin, out: os.Stdout, err: os.Stderr, extra: extra, ownsProcess: true}
	// stop is not called, because a late signal would then change the exit code.
	os.Exit(p.run(ctx, os.Args[1:]))
}

// program is one command line with its streams. Tests run it in their own process.
type program struct {
	in       io.Reader
	out, err io.Writer
	// rawOut and rawErr are the original streams, while out and err escape control characters. Use
	// the raw ones only for binary data, to move the cursor and to measure the terminal.
	rawOut, rawErr io.Writer
	// extra holds the kinds of sink that another module has added.
	extra []sinks.Kind
	// ownsProcess is false if the program runs inside a test's process.
	ownsProcess bool
	// parsed is true once the command line is accepted. Any error before that is a usage error.
	parsed bool
}

// exitError ends the program with the given code. If err is nil, nothing is printed.
type exitError struct {
	code int
	err  error
}

func (e *exitError) Error() string {
	if e.err == nil {
		return ""
	}
	return e.err.Error()
}
func (e *exitError) Unwrap() error { return e.err }

// usageError marks a mistake in the command line.
type usageError struct{ error }

func (e usageError) Unwrap() error { return e.error }

// run executes one command line and returns its exit code.
func (p *program) run(ctx context.Context, args []string) int {
	defer p.escapeStreams()()
	if err := p.kinds().Check(); err != nil {
		p.printError(err)
		return exitFailure
	}
	root := p.root()
	root.SetArgs(args)
	err := root.ExecuteContext(ctx)
	if err == nil {
		return exitOK
	}
	if !p.parsed {
		err = usageError{err}
	}
	p.printError(err)
	return exitCode(err)
}

// printError prints an error. Each problem of a configuration gets its own line, in a form that
// editors understand.
func (p *program) printError(err error) {
	if problems, ok := errors.AsType[config.Problems](err); ok {
		for _, problem := range problems {
			fmt.Fprintln(p.err, problem)
		}
		return
	}
	if text := err.Error(); text != "" {
		fmt.Fprintln(p.err, "forebay: "+text)
	}
}

func exitCode(err error) int {
	var (
		exit    *exitError
		usage   usageError
		refused *apiclient.AnswerError
	)
	switch {
	case errors.As(err, &exit):
		return exit.code
	case errors.As(err, &usage), errors.Is(err, apiclient.ErrTarget):
		return exitUsage
	case errors.Is(err, config.ErrInvalid):
		return exitBadConfig
	case errors.Is(err, datadir.ErrInUse), errors.Is(err, apiclient.ErrWaitEnded):
		return exitTryAgain
	case errors.Is(err, apiclient.ErrUnavailable):
		return exitUnavailable
	case errors.As(err, &refused) && refused.Status == http.StatusServiceUnavailable:
		return exitTryAgain
	default:
		return exitFailure
	}
}

func (p *program) root() *cobra.Command {
	var version bool
	root := &cobra.Command{
		Use:   "forebay",
		Short: "Deliver records from Kafka to databases, files and object stores",
		Long: `Forebay is an ingestion gateway. It consumes Kafka as a member of a consumer
group, and appends every record to a replicated write-ahead log before
acknowledging it. At a fixed interval, it cuts the log into batches and delivers
each batch to every sink (a configured output), exactly once if the sink
supports that. After a crash, Forebay resumes from its log.

Commands that query a running node connect to 127.0.0.1:8420 by default. Use
--addr or FOREBAY_ADDR for another address, or -c to read the address and the
token from the node's configuration file. Otherwise, if the node requires a
token, set FOREBAY_TOKEN.

Data is written to stdout. Log output and errors are written to stderr.

Exit codes:
  0   Success.
  1   The command failed.
  2   The command line is invalid.
  3   A wal command found only a torn tail (an incomplete last write).
  4   "status --check" found warnings, but no errors.
  5   "status --check" found an error.
  6   "audit --strict" found no differences, but could not verify everything.
  69  No node is reachable.
  75  Temporary failure, such as a lane without a leader. Try again.
  78  The configuration is invalid.`,
		Example: `  # Watch a complete pipeline run on this machine, with an embedded Kafka
  forebay demo

  # Generate forebay.toml for one of your own topics
  forebay init --brokers localhost:9092 --topic orders --to sqlite:orders.db

  # Start the gateway with that configuration
  forebay run`,
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          noSuchCommand,
		RunE: func(c *cobra.Command, _ []string) error {
			if version {
				return p.versionCommand().RunE(c, nil)
			}
			return c.Help()
		},
		PersistentPreRun: func(c *cobra.Command, _ []string) {
			p.parsed = true
			p.passData(c)
			p.completeHints(c)
		},
	}
	root.Flags().BoolVar(&version, "version", false, "print the version")
	root.SetIn(p.in)
	root.SetOut(p.out)
	root.SetErr(p.err)
	root.SetFlagErrorFunc(func(c *cobra.Command, err error) error {
		return fmt.Errorf("%w (see %s --help)", err, c.CommandPath())
	})
	stopAtFirstArgument(root)
	p.addCommands(root)
	return root
}

// exactly asks for as many arguments as are named.
func exactly(names ...string) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		switch {
		case len(args) == len(names):
			return nil
		case len(names) == 0:
			return wrongArguments(c, fmt.Sprintf("no arguments, but received %q", strings.Join(args, " ")))
		}
		return wrongArguments(c, strings.Join(names, " "))
	}
}

// wrongArguments reports which arguments a command expects.
func wrongArguments(c *cobra.Command, takes string) error {
	return fmt.Errorf("%s expects %s (see %s --help)", strings.TrimPrefix(c.CommandPath(), c.Root().Name()+" "), takes, c.CommandPath())
}

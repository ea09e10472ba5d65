// Package cli has the commands with which an operator runs the gateway. Each command
// has its own file. It reads flags, calls another package, and prints the result.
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
	if err := config.CheckKinds(p.extra); err != nil {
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
	var problems config.Problems
	if errors.As(err, &problems) {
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
		Short: "A receiver-mode ingestion gateway with a write-ahead log",
		Long: `Forebay reads Kafka as a member of a consumer group, appends every record to a
replicated write-ahead log before it acknowledges it, cuts the log into batches
at a fixed interval, and delivers each batch to every sink, exactly once where
the sink can do that. After a crash it goes on from the log.

Data goes to stdout, logs and errors to stderr. Exit codes: 0 done, 1 failed,
2 usage, 3 a torn tail and nothing else (wal), 4 warnings and 5 errors (status
--check), 69 no node answers, 75 try again, 78 bad configuration.`,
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
			return wrongArguments(c, "no arguments, and got "+strings.Join(args, " "))
		}
		return wrongArguments(c, strings.Join(names, " "))
	}
}

// wrongArguments says what a command takes.
func wrongArguments(c *cobra.Command, takes string) error {
	return fmt.Errorf("%s takes %s (see %s --help)", strings.TrimPrefix(c.CommandPath(), c.Root().Name()+" "), takes, c.CommandPath())
}

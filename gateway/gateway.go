// Package gateway exposes the complete Forebay program, so that another main package or a test can
// run it. Both entry points accept additional kinds of sink. See docs/extending.md for how to write
// one.
package gateway

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"

	"forebay/gateway/internal/cli"
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/node"
	"forebay/gateway/internal/setup/validate"
	"forebay/sinks"
	"forebay/sinks/kinds"
)

// Main runs the command line in os.Args, and exits with its code. Every command knows the extra
// kinds beside the built-in ones. If one is malformed or its name is taken, Main says so and exits
// with 1.
func Main(extra ...sinks.Kind) { cli.Main(extra...) }

// Options is the argument of [Run].
type Options struct {
	// ConfigFile is the path of the TOML file, and is required. A reload reads the file again.
	ConfigFile string
	// Kinds are kinds of sink beside the built-in ones.
	Kinds []sinks.Kind
	// Log gets the program's log messages. The default is os.Stderr.
	Log io.Writer
}

// Run runs one node, as `forebay run` does. When ctx ends, it stops gracefully and returns nil.
//
// Run handles no signals, sets no limit on the heap, and tells systemd nothing. So several nodes
// can run in one process, each with its own data directory and ports.
//
// An error in the kinds or the configuration is returned before anything starts. After a running
// node has failed, the caller should end the process, because parts that hang may remain.
func Run(ctx context.Context, o Options) error {
	if o.ConfigFile == "" {
		return errors.New("gateway.Options.ConfigFile is required")
	}
	known := config.BuiltIn(kinds.All()...).With(o.Kinds...)
	if err := known.Check(); err != nil {
		return err
	}
	file, err := validate.Load(o.ConfigFile, known)
	if err != nil {
		return err
	}
	log := node.NewProgramLog(cmp.Or[io.Writer](o.Log, os.Stderr), file.Node)
	defer log.Close()
	return node.Run(ctx, node.Options{
		Config: file, Logger: log.Logger, LogLevel: log.Level, Collectors: log.Collectors(), Stdout: os.Stdout,
	})
}

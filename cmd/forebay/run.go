package main

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"os/signal"
	"syscall"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"

	"forebay/internal/config"
	"forebay/internal/logwriter"
	"forebay/internal/node"
	"forebay/internal/record"
)

func (p *program) runCommand() *cobra.Command {
	var path string
	c := &cobra.Command{
		Use:   "run",
		Short: "Run the gateway until it is told to stop (SIGINT, SIGTERM, SIGHUP)",
		Args:  exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			file, err := loadConfig(path)
			if err != nil {
				return err
			}
			// The reader of the log or of a stdout sink may go away. That must only fail the
			// write.
			signal.Ignore(syscall.SIGPIPE)
			// A reader that hangs must not block the gateway either.
			lines := logwriter.New(p.err, linesMissing(file.Node))
			defer lines.Close()
			level := levelOf(file.Node)
			logger := newLoggerAt(lines, file.Node, level)
			if p.ownsProcess {
				slog.SetDefault(logger) // for libraries that take no logger
			}
			err = node.Run(c.Context(), node.Options{
				Config: file, Logger: logger, LogLevel: level, Stdout: p.out,
				Collectors: []prometheus.Collector{prometheus.NewCounterFunc(prometheus.CounterOpts{
					Name: "forebay_log_lines_dropped_total", Help: "Lines of the program's own log that were left out, since nobody took them.",
				}, func() float64 { return float64(lines.LeftOut()) })},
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

// linesMissing formats the warning about dropped log lines. It ignores node.logLevel.
func linesMissing(n config.Node) func(lines uint64) []byte {
	n.LogLevel = "warn"
	return func(lines uint64) []byte {
		var line bytes.Buffer
		newLogger(&line, n).Warn("lines of this log are missing here: whoever reads it had stopped", "lines", lines)
		return line.Bytes()
	}
}

func newLogger(w io.Writer, n config.Node) *slog.Logger { return newLoggerAt(w, n, levelOf(n)) }

func levelOf(n config.Node) *slog.LevelVar {
	level := &slog.LevelVar{}
	_ = level.UnmarshalText([]byte(n.LogLevel)) // the configuration is validated
	return level
}

func newLoggerAt(w io.Writer, n config.Node, level slog.Leveler) *slog.Logger {
	options := &slog.HandlerOptions{Level: level, ReplaceAttr: redacted}
	if n.LogFormat == "json" {
		return slog.New(slog.NewJSONHandler(w, options))
	}
	return slog.New(slog.NewTextHandler(w, options))
}

// redacted removes the quotes of records from a log line's message and attributes.
func redacted(_ []string, a slog.Attr) slog.Attr {
	var text string
	switch a.Value.Kind() {
	case slog.KindString:
		text = a.Value.String()
	case slog.KindAny:
		text = fmt.Sprintf("%+v", a.Value.Any())
	}
	if !record.Quotes(text) {
		return a
	}
	return slog.String(a.Key, record.Redact(text))
}

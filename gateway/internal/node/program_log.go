package node

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"forebay/gateway/internal/config"
	"forebay/internal/base/logwriter"
	"forebay/internal/record"
)

// ProgramLog writes the program's log messages. It hides quoted record data. It never waits for
// its reader, so a hanging terminal or log shipper cannot block the node.
type ProgramLog struct {
	Logger *slog.Logger
	// Level is the level of Logger. It may be changed at any time.
	Level *slog.LevelVar
	lines *logwriter.Writer
}

// NewProgramLog logs to w, with the level and the format of a validated configuration. The caller
// must call Close.
func NewProgramLog(w io.Writer, n config.Node) *ProgramLog {
	level := &slog.LevelVar{}
	_ = level.UnmarshalText([]byte(n.LogLevel)) // the configuration is validated
	lines := logwriter.New(w, func(dropped uint64) []byte { return linesMissing(n.LogFormat, dropped) })
	return &ProgramLog{Logger: newLogger(lines, n.LogFormat, level), Level: level, lines: lines}
}

// Close writes the waiting lines. It gives up after a few seconds.
func (l *ProgramLog) Close() { l.lines.Close() }

// Collectors returns the metrics of the program's log.
func (l *ProgramLog) Collectors() []prometheus.Collector {
	return []prometheus.Collector{prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "forebay_log_lines_dropped_total",
		Help: "Number of process log lines that were dropped because the log output was not being read.",
	}, func() float64 { return float64(l.lines.LeftOut()) })}
}

// linesMissing formats the warning about dropped log lines. It ignores node.logLevel.
func linesMissing(format string, dropped uint64) []byte {
	var line bytes.Buffer
	newLogger(&line, format, slog.LevelWarn).Warn("dropped process log lines because the log output was not being read", "lines", dropped)
	return line.Bytes()
}

func newLogger(w io.Writer, format string, level slog.Leveler) *slog.Logger {
	options := &slog.HandlerOptions{Level: level, ReplaceAttr: redacted}
	if format == "json" {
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

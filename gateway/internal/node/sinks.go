package node

import (
	"io"
	"log/slog"

	"forebay/gateway/internal/config"
	"forebay/sinks"
	"forebay/sinks/mapping"
)

// This package names no kind of sink. The list of kinds is in sinks/kinds.

// newSink builds one sink from its configuration. It touches nothing outside the process.
// Each lane and term gets its own sink, because a sink value serves one lane.
func newSink(name string, c config.Sink, out io.Writer, logger *slog.Logger) (sinks.Sink, error) {
	mapper, err := newMapper(c.Mapping)
	if err != nil {
		return nil, err
	}
	return buildSink(c, sinks.Env{
		Mapper: mapper, Logger: logger.With("sink", name), Stdout: out, Reread: c.Secrets.Reread,
	})
}

// quietSink builds a sink that prints and logs nothing, for commands that only ask questions.
func quietSink(f *config.File, name string) (sinks.Sink, error) {
	return newSink(name, f.Sinks[name], io.Discard, slog.New(slog.DiscardHandler))
}

// newMapper compiles a mapping. Without a mapping it returns a nil interface.
func newMapper(m *sinks.Mapping) (sinks.Mapper, error) {
	if m == nil {
		return nil, nil
	}
	return mapping.Compile(*m)
}

// withMappingOf returns a copy of c that takes from other the mapping and the keys that change
// with it.
func withMappingOf(c, other config.Sink) config.Sink {
	c.Mapping = other.Mapping
	if columns, ok := c.Settings().(sinks.ColumnSettings); ok && c.Kind() == other.Kind() {
		c.Tables = []config.Table{{Kind: c.Kind(), Settings: columns.WithColumnsOf(other.Settings())}}
	}
	return c
}

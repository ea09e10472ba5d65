// Package sinkbuild makes sinks and their mappings from the configuration. Making one touches
// nothing outside the process. The package names no kind of sink: sinks/kinds lists them.
package sinkbuild

import (
	"context"
	"io"
	"log/slog"
	"slices"
	"strings"

	"forebay/gateway/internal/config"
	"forebay/sinks"
	"forebay/sinks/mapping"
)

// New builds one sink from its configuration. It touches nothing outside the process.
// Each lane and term gets its own sink, because a sink value serves one lane.
func New(name string, c config.Sink, out io.Writer, logger *slog.Logger) (sinks.Sink, error) {
	mapper, err := Mapper(c.Mapping)
	if err != nil {
		return nil, err
	}
	return buildSink(c, sinks.Env{
		Mapper: mapper, Logger: logger.With("sink", name), Stdout: out, Reread: c.Secrets.Reread,
	})
}

// Quiet builds a sink that prints and logs nothing, for commands that only ask questions.
func Quiet(f *config.File, name string) (sinks.Sink, error) {
	return New(name, f.Sinks[name], io.Discard, slog.New(slog.DiscardHandler))
}

// Mapper compiles a mapping. Without a mapping it returns a nil interface.
func Mapper(m *sinks.Mapping) (sinks.Mapper, error) {
	if m == nil {
		return nil, nil
	}
	return mapping.Compile(*m)
}

// WithMappingOf returns a copy of c that takes from other the mapping and the keys that change
// with it.
func WithMappingOf(c, other config.Sink) config.Sink {
	c.Mapping = other.Mapping
	if columns, ok := c.Settings().(sinks.ColumnSettings); ok && c.Kind() == other.Kind() {
		c.Tables = []config.Table{{Kind: c.Kind(), Settings: columns.WithColumnsOf(other.Settings())}}
	}
	return c
}

// CheckSettings runs the check of the sink's kind. See sinks.Settings.
func CheckSettings(c config.Sink, mapper sinks.Mapper) (destination string, err error) {
	settings := c.Settings()
	if settings == nil {
		return "", nil // package config has reported that
	}
	if takesSchema(c) {
		mapper = standInMapper(c)
	}
	env := sinks.Env{Mapper: mapper, Logger: slog.New(slog.DiscardHandler), Stdout: io.Discard}
	return settings.Check(context.Background(), env)
}

// maxPlaceholders bounds the columns that PlaceholderMapper takes from the mapping, and those
// that it takes from the settings. Both together stay below mapping.MaxColumns.
const maxPlaceholders = 2000

// PlaceholderMapper replaces a mapping that does not compile, so that the settings can still be
// checked. It has every column that the mapping or the settings name. It is nil if they name too
// many.
func PlaceholderMapper(c config.Sink) sinks.Mapper {
	var named []string
	if columns, ok := c.Settings().(sinks.ColumnSettings); ok {
		named = columns.NamedColumns()
	}
	if len(c.Mapping.Columns) > maxPlaceholders || len(named) > maxPlaceholders {
		return nil
	}
	m := sinks.Mapping{When: "true"}
	add := func(name string) {
		same := func(column sinks.Column) bool { return strings.EqualFold(column.Name, name) }
		if name != "" && !slices.ContainsFunc(m.Columns, same) {
			m.Columns = append(m.Columns, sinks.Column{Name: name, Value: "nil"})
		}
	}
	for _, column := range c.Mapping.Columns {
		add(column.Name)
	}
	for _, name := range named {
		add(name)
	}
	mapper, err := Mapper(&m)
	if err != nil { // cannot happen: each name occurs once, and each value is nil
		panic("node: a mapping of names does not compile: " + err.Error())
	}
	return mapper
}

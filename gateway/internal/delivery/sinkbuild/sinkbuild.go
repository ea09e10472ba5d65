// Package sinkbuild builds sinks and their mappings from the configuration. Building a sink has no
// effect outside the process. The package does not refer to any specific kind of sink; the kinds
// are listed in sinks/kinds.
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
//
// Ask [LacksColumns] before opening it.
func New(name string, c config.Sink, out io.Writer, logger *slog.Logger) (*Sink, error) {
	sink, err := NewValue(name, c, out, logger)
	if err != nil {
		return nil, err
	}
	return Describe(sink), nil
}

// NewValue is [New] without [Describe]. It returns the kind's own value.
func NewValue(name string, c config.Sink, out io.Writer, logger *slog.Logger) (sinks.Sink, error) {
	mapper, err := Mapper(c.Mapping)
	if err != nil {
		return nil, err
	}
	if LacksColumns(c) {
		mapper = standInMapper(c)
	} else if c.Fetched != nil {
		mapper = c.Fetched
	}
	delivery, _ := sinks.ParseGuarantee(c.Delivery) // package config has checked it
	return c.Settings().New(sinks.Env{
		Mapper: mapper, Logger: logger.With("sink", name), Stdout: out, Reread: c.Secrets.Reread, Neighbours: c.Neighbours,
		Delivery: delivery, Audited: c.IsAudited,
	})
}

// Quiet builds a sink that prints and logs nothing, for commands that only ask questions.
func Quiet(f *config.File, name string) (*Sink, error) {
	return quiet(f.Sinks[name])
}

func quiet(c config.Sink) (*Sink, error) {
	return New("", c, io.Discard, slog.New(slog.DiscardHandler))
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
	if LacksColumns(c) {
		mapper = standInMapper(c)
	}
	return settings.Check(context.Background(), quietEnv(mapper))
}

func quietEnv(mapper sinks.Mapper) sinks.Env {
	return sinks.Env{Mapper: mapper, Logger: slog.New(slog.DiscardHandler), Stdout: io.Discard}
}

// maxPlaceholders bounds the columns that PlaceholderMapper takes from the mapping, and those
// that it takes from the settings. Both together stay below mapping.MaxColumns.
const maxPlaceholders = 2000

// PlaceholderMapper replaces a mapping that does not compile, so that the settings can still be
// checked. It has every column that the mapping or the settings name. It is nil if they name too
// many.
func PlaceholderMapper(c config.Sink) sinks.Mapper {
	named := namedColumns(c)
	if len(c.Mapping.Columns) > maxPlaceholders || len(named) > maxPlaceholders {
		return nil
	}
	var own []string
	for _, column := range c.Mapping.Columns {
		own = append(own, column.Name)
	}
	m := sinks.Mapping{When: "true", Columns: placeholders(nil, append(own, named...))}
	if c.Mapping.HasFields() {
		m.Fields = sinks.FieldsJSON
	}
	switch { // a table's name may read the event
	case c.Mapping.Unwrap != "":
		m.Unwrap = "debezium"
	case c.Mapping.DecodesFields():
		m.Unwrap = "connect"
	}
	for _, column := range c.Mapping.Columns {
		at := slices.IndexFunc(m.Columns, func(made sinks.Column) bool { return made.Name == column.Name })
		if _, err := sinks.ParseType(column.Type); err == nil && at >= 0 {
			m.Columns[at].Type = column.Type
		}
	}
	mapper, err := Mapper(&m)
	if err != nil { // cannot happen: each name occurs once, and each value is nil
		panic("sinkbuild: the placeholder mapping does not compile: " + err.Error())
	}
	return mapper
}

// namedColumns lists the columns that the keys of a sink's kind name.
func namedColumns(c config.Sink) []string {
	if columns, ok := c.Settings().(sinks.ColumnSettings); ok {
		return columns.NamedColumns()
	}
	return nil
}

// placeholders returns one column of nil for each name that no column of there has.
func placeholders(there []sinks.Column, names []string) (added []sinks.Column) {
	for _, name := range names {
		same := func(column sinks.Column) bool { return strings.EqualFold(column.Name, name) }
		if name != "" && !slices.ContainsFunc(there, same) && !slices.ContainsFunc(added, same) {
			added = append(added, sinks.Column{Name: name, Value: "nil"})
		}
	}
	return added
}

package sinkbuild

import (
	"context"
	"errors"
	"fmt"

	"forebay/gateway/internal/config"
	"forebay/internal/api"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/mapping"
)

// LacksColumns tells whether a sink's columns have yet to come from a schema registry. [New] then
// builds a stand-in: a sink of the same kind, with made-up columns. It answers every question that
// needs no open sink. It must not be opened, because it would make a table with the wrong columns.
func LacksColumns(c config.Sink) bool {
	return c.Mapping != nil && c.Mapping.Schema != nil && c.Fetched == nil
}

// madeUpColumns returns the columns that a stand-in has beside the mapping's own: one for all that
// the schema will add, and those that only the settings name.
func madeUpColumns(c config.Sink) []sinks.Column {
	if !LacksColumns(c) {
		return nil
	}
	own := append([]sinks.Column{{Name: c.Mapping.Rest}}, c.Mapping.Columns...)
	madeUp := placeholders(own, append([]string{"mapping.schema"}, namedColumns(c)...))
	for i := range madeUp {
		madeUp[i].Value = typed.Placeholder
	}
	return madeUp
}

// standInMapper keeps the expressions of the mapping's own columns if they compile, because the
// sink's warnings depend on their types.
func standInMapper(c config.Sink) sinks.Mapper {
	if len(namedColumns(c)) > maxPlaceholders {
		return nil
	}
	m := *c.Mapping
	m.Columns = append(madeUpColumns(c), m.Columns...)
	if mapper, err := Mapper(&m); err == nil {
		return mapper
	}
	c.Mapping = &m
	return PlaceholderMapper(c)
}

// Completer builds the sink that replaces a stand-in. One goroutine uses it at a time.
type Completer struct {
	// Settings are those of the stand-in. See [LacksColumns].
	Settings config.Sink
	// Build is what built the stand-in, so both sinks are set up alike.
	Build func(config.Sink) (*Sink, error)
	// program keeps its connections to the registry from one attempt to the next.
	program *mapping.Program
}

// Complete fetches the columns and builds the sink. After an error it may be called again.
func (c *Completer) Complete(ctx context.Context) (sink *Sink, err error) {
	if sinks.IsProbe(ctx) {
		return nil, errors.New("the columns have not been fetched from the schema registry yet")
	}
	settings := c.Settings
	if c.program == nil {
		if c.program, err = mapping.Compile(*settings.Mapping); err != nil {
			return nil, err
		}
	}
	if settings.Fetched, err = c.program.WithSchema(ctx); err != nil {
		return nil, fmt.Errorf("waiting for the sink's columns from the schema registry: %w", err)
	}
	if _, err = settings.Settings().Check(ctx, quietEnv(settings.Fetched)); err == nil {
		sink, err = c.Build(settings)
	}
	if err != nil {
		// This is not permanent: the registry may be the wrong one for now.
		return nil, fmt.Errorf("the sink's settings do not match the columns of the schema: %s", api.OneLine(err))
	}
	return sink, nil
}

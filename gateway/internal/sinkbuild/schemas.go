package sinkbuild

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"forebay/gateway/internal/config"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/mapping"
)

// takesSchema tells whether a sink's columns come from a schema registry.
func takesSchema(c config.Sink) bool { return c.Mapping != nil && c.Mapping.Schema != nil }

// standInMapper has the columns that the settings name, and one for all that a schema will add.
// With it the settings are checked, and the destination is found, without the registry.
func standInMapper(c config.Sink) sinks.Mapper {
	c.Mapping = &sinks.Mapping{Columns: append([]sinks.Column{{Name: "mapping.schema"}}, c.Mapping.Columns...)}
	return PlaceholderMapper(c)
}

// schemaSink is a sink whose columns come from a schema. The real sink is built at the first Open
// for which the registry answers. Until then a stand-in says where the destination is. The
// stand-in is never opened, because it would make a table with the wrong columns.
type schemaSink struct {
	settings sinks.Settings
	env      sinks.Env
	program  *mapping.Program
	standIn  sinks.Sink
	real     atomic.Pointer[sinks.Sink]
}

// buildSink builds the sink of some settings. It touches nothing outside the process.
func buildSink(c config.Sink, env sinks.Env) (sinks.Sink, error) {
	if !takesSchema(c) {
		return c.Settings().New(env)
	}
	s := &schemaSink{settings: c.Settings(), env: env, program: env.Mapper.(*mapping.Program)}
	env.Mapper = standInMapper(c)
	var err error
	if s.standIn, err = s.settings.New(env); err != nil {
		return nil, err
	}
	claimant, claims := s.standIn.(sinks.Claimant)
	taker, takes := s.standIn.(sinks.OpenBatchTaker)
	switch {
	case claims && takes:
		return struct {
			*schemaSink
			sinks.Claimant
			sinks.OpenBatchTaker
		}{s, claimant, taker}, nil
	case claims:
		return struct {
			*schemaSink
			sinks.Claimant
		}{s, claimant}, nil
	}
	return s, nil
}

// built returns the real sink, or nil.
func (s *schemaSink) built() sinks.Sink {
	if sink := s.real.Load(); sink != nil {
		return *sink
	}
	return nil
}

func (s *schemaSink) build(ctx context.Context) error {
	if s.built() != nil {
		return nil
	}
	if sinks.IsProbe(ctx) {
		return errors.New("the columns are not yet fetched from the schema registry")
	}
	program, err := s.program.WithSchema(ctx)
	if err != nil {
		return fmt.Errorf("waiting for its columns: %w", err)
	}
	env := s.env
	env.Mapper = program
	var sink sinks.Sink
	if _, err = s.settings.Check(ctx, env); err == nil {
		sink, err = s.settings.New(env)
	}
	if err != nil {
		// This is not permanent: the registry may be the wrong one for now.
		return fmt.Errorf("the settings do not fit the columns of the schema: %s", api.OneLine(err))
	}
	s.real.Store(&sink)
	return nil
}

// Open implements [sinks.Sink].
func (s *schemaSink) Open(ctx context.Context, id sinks.Identity) error {
	if err := s.build(ctx); err != nil {
		return err
	}
	return s.built().Open(ctx, id)
}

// Deliver implements [sinks.Sink].
func (s *schemaSink) Deliver(ctx context.Context, b record.Batch, settle sinks.Settle) error {
	if sink := s.built(); sink != nil {
		return sink.Deliver(ctx, b, settle)
	}
	return sinks.ErrNotOpen
}

// Close implements [sinks.Sink].
func (s *schemaSink) Close() error {
	if sink := s.built(); sink != nil {
		return sink.Close()
	}
	return nil
}

// Destination implements [sinks.Sink].
func (s *schemaSink) Destination() string { return s.standIn.Destination() }

// OverlapsBatches implements [sinks.Overlapper]. The configuration allows concurrency only for the
// kinds that have it.
func (*schemaSink) OverlapsBatches() {}

// Advanced implements [sinks.Advancer].
func (s *schemaSink) Advanced(ctx context.Context, next, oldest record.BatchID) error {
	if sink, ok := s.built().(sinks.Advancer); ok {
		return sink.Advanced(ctx, next, oldest)
	}
	return nil
}

// Watch implements [sinks.Watcher].
func (s *schemaSink) Watch(ctx context.Context) error {
	if sink, ok := s.built().(sinks.Watcher); ok {
		return sink.Watch(ctx)
	}
	return nil
}

// Preview implements [sinks.Previewer]. It asks the registry.
func (s *schemaSink) Preview(ctx context.Context) (sinks.Preview, error) {
	if err := s.build(ctx); err != nil {
		return sinks.Preview{}, err
	}
	if sink, ok := s.built().(sinks.Previewer); ok {
		return sink.Preview(ctx)
	}
	return sinks.Preview{}, errors.New("the sink cannot show what it would write")
}

package iceberg

import (
	"context"
	"errors"

	"forebay/internal/readback"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/mapping"
)

// trial is the [readback.Trial] of an upsert.
type trial struct {
	// own is a separate Sink that only the trial uses. It is never opened.
	own  *Sink
	rows *datafile.Trial
}

// Trial returns a dry run of the sink's upserts, which a rewind uses to follow their keys.
func (s *Sink) Trial(ctx context.Context) (readback.Trial, error) {
	if !s.settings.Upserts() {
		return nil, errors.ErrUnsupported
	}
	env := s.env
	if clone := mapping.Cloner(env.Mapper); clone != nil {
		env.Mapper = clone()
	}
	// The changes that the trial plans are never made, so they must not be logged.
	env.Logger = nil
	own, err := s.settings.New(env)
	if err != nil {
		return nil, err
	}
	return own.(*Sink).ownTrial(ctx)
}

// ownTrial returns a trial that takes ownership of s.
func (s *Sink) ownTrial(ctx context.Context) (readback.Trial, error) {
	t := &trial{own: s}
	if err := t.begin(ctx); err != nil {
		t.Close()
		return nil, err
	}
	return t, nil
}

func (t *trial) begin(ctx context.Context) error {
	var shape *datafile.Table
	v, err := t.own.table.load(ctx)
	if err == nil {
		shape = v.Shape()
	} else if !errors.Is(err, catalog.ErrNoTable) {
		return err
	}
	t.rows, err = t.own.rows.NewTrial(shape)
	return t.own.table.wrap(err)
}

func (t *trial) Close() { t.own.table.close() }

func (t *trial) Try(ctx context.Context, rec *sinks.Record, into *readback.Outcome) error {
	err := t.rows.Try(ctx, rec, into)
	into.Table = t.own.table.name
	return err
}

func (t *trial) ScanStored(ctx context.Context, each func(*readback.KeyedRow, []readback.UniqueValue) error) error {
	table := t.own.table
	v, err := table.loadWithColumns(ctx)
	if v == nil {
		return err
	}
	describe, err := t.rows.Describer(v.Shape())
	if err != nil {
		return table.wrap(err)
	}
	return table.scanKeyed(ctx, v, allFiles, describe, func(row *readback.KeyedRow) error { return each(row, nil) })
}

// loadWithColumns returns nil if the table does not exist, or has no columns yet.
func (t *table) loadWithColumns(ctx context.Context) (*state.View, error) {
	v, err := t.load(ctx)
	switch {
	case errors.Is(err, catalog.ErrNoTable):
		return nil, nil
	case err != nil || v.Shape() == nil:
		return nil, err
	}
	return v, nil
}

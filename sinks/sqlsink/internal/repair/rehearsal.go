package repair

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/alter"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
	"forebay/sinks/sqlsink/internal/writer"
)

// Rehearse deletes the rows, writes the records that feed provides, and then rolls everything back.
// This finds the records that only the database itself would reject. Rehearse skips the tables that
// have no constraint which could reject a record.
func (d Deleter) Rehearse(ctx context.Context, what sinks.Deletion, feed readback.Feed) (readback.Rehearsed, error) {
	conn, err := d.dial(ctx)
	if err != nil {
		return readback.Rehearsed{}, d.wrapError(err)
	}
	defer conn.Close()
	own := *d.layout
	own.Mapper = d.layout.OwnMapper()
	own.Pattern = d.layout.Pattern.Clone()
	own.Logger = slog.New(slog.DiscardHandler)
	r := &rehearsal{layout: &own, conn: conn, fillers: map[string]*planning.Filler{}}
	r.writer = writer.New(&own, writer.Options{Careful: true})
	if err := r.run(ctx, what, feed); err != nil {
		return readback.Rehearsed{}, d.wrapError(err)
	}
	return r.Rehearsed, nil
}

// rehearsal is one transaction that is never committed.
type rehearsal struct {
	layout *sqlmodel.Layout
	readback.Rehearsed
	conn sqlmodel.Conn
	// fillers has the filler of each rehearsed table, under every name by which records refer to
	// the table.
	fillers map[string]*planning.Filler
	writer  *writer.Writer
	rows    *sinks.Rows
	chunk   planning.Chunk
}

func (r *rehearsal) run(ctx context.Context, what sinks.Deletion, feed readback.Feed) error {
	if err := r.conn.Begin(ctx); err != nil {
		return err
	}
	err := r.conn.Step(ctx, "rehearse", func(ctx context.Context, tx sqlmodel.Tx) error { return r.deleteAndBind(ctx, tx, what) })
	if err != nil || len(r.fillers) == 0 {
		return err
	}
	r.rows = r.layout.NewRows(nil)
	if only := r.fillers[r.layout.Target.Table]; r.layout.Pattern == nil && only != nil {
		r.rows = r.layout.NewRows(only.Table())
	}
	if err := feed(func(rec readback.Redelivered) error { return r.add(ctx, rec) }); err != nil {
		return err
	}
	return r.flush(ctx)
}

func (r *rehearsal) deleteAndBind(ctx context.Context, tx sqlmodel.Tx, what sinks.Deletion) error {
	selections, err := selectRows(ctx, r.layout, tx, what)
	if err != nil {
		return err
	}
	for _, s := range selections {
		switch isNeeded, err := r.hasConstraints(ctx, tx, s.stored); {
		case err != nil:
			return err
		case !isNeeded:
			continue
		}
		t, err := alter.Bind(ctx, r.layout, tx, s.names[0], s.stored)
		if errors.Is(err, planning.ErrUndefined) { // a server cannot roll back a schema change
			r.Untested = append(r.Untested, s.stored.Name)
			continue
		}
		if err != nil {
			return err
		}
		if err := s.delete(ctx, tx, ""); err != nil {
			return fmt.Errorf("the DELETE would fail: %w", err)
		}
		f := planning.NewFiller(r.layout, t)
		for _, name := range s.names {
			r.fillers[name] = f
		}
	}
	return nil
}

// hasConstraints reports whether the database may reject a row that the rewind's trial accepts.
func (r *rehearsal) hasConstraints(ctx context.Context, tx sqlmodel.Tx, stored *sqlmodel.Stored) (bool, error) {
	isWritable := func(name string) bool { return name != sqlmodel.OwnID }
	isParsedByServer := func(c sqlmodel.StoredColumn) bool { return c.Class == typed.Other }
	// A conflict in the only unique index of an upsert is an update.
	isKey := r.layout.Target.Mode == sqlmodel.Upsert && len(stored.Unique) == 1
	isUnique := !isKey && slices.ContainsFunc(stored.Unique, func(x sqlmodel.Index) bool { return slices.ContainsFunc(x.Columns, isWritable) })
	reader, ok := tx.(ConstraintReader)
	mayRefuse := stored.Triggers || isUnique || slices.ContainsFunc(stored.Columns, isParsedByServer)
	if !ok || mayRefuse {
		return true, nil
	}
	return reader.HasChecks(ctx, stored)
}

// add converts a record and adds its rows to the chunk, which it writes when it is full. It ignores
// a record that the mapping or the conversion refuses, because the trial has already reported that
// record.
func (r *rehearsal) add(ctx context.Context, rec readback.Redelivered) error {
	name := r.layout.Target.Table
	if r.layout.Pattern != nil {
		named, refused, err := r.layout.Pattern.Fetching(ctx, rec.Record)
		if refused != nil || err != nil {
			return err
		}
		name = string(named)
	}
	f := r.fillers[name]
	if f == nil {
		return nil
	}
	if _, err := r.layout.DeleteVersion.ApplyAll(ctx, r.layout.Mapper, rec.Record, r.rows); len(r.rows.List) == 0 {
		return err
	}
	r.addNeeded(f, rec)
	if len(r.chunk.Rows) < r.layout.Traits.ChunkRows && r.chunk.Size < r.layout.Traits.ChunkBytes {
		return nil
	}
	return r.flush(ctx)
}

// addNeeded adds the record's rows to the chunk, except those that later records replace entirely.
// If the record is new, or later records replace some of its columns, addNeeded marks it so that
// flush does not report its refusal.
func (r *rehearsal) addNeeded(f *planning.Filler, rec readback.Redelivered) {
	var needed []sinks.Row
	mayFail := rec.IsNew
	for i, row := range r.rows.List {
		var later record.Superseded
		if rec.Superseded != nil {
			later = rec.Superseded(i)
		}
		if !later.Whole {
			needed = append(needed, row)
			mayFail = mayFail || later.Columns != 0
		}
	}
	if len(needed) == 0 {
		return
	}
	r.chunk.AddAll(f, needed)
	if mayFail {
		sqlmodel.InfoOf(&r.chunk.Rows[len(r.chunk.Rows)-1]).Staleness = sqlmodel.PartlyStale
	}
}

func (r *rehearsal) flush(ctx context.Context) error {
	groups := r.writer.Groups(&r.chunk)
	tried := slices.Concat(groups...) // copied because WriteGroup reorders the rows
	err := r.conn.Step(ctx, "rehearse", func(ctx context.Context, tx sqlmodel.Tx) error {
		for _, rows := range groups {
			if err := r.writer.WriteGroup(ctx, tx, rows); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, row := range tried {
		if row.Refused != nil && !sqlmodel.InfoOf(row).More && sqlmodel.InfoOf(row).Staleness == sqlmodel.Current {
			r.Refuse(sqlmodel.InfoOf(row).ID, row.Refused)
		}
	}
	r.chunk.Reset()
	return nil
}

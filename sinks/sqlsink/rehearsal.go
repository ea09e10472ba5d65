package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/sinks"
)

// Rehearse deletes the rows, writes the records that feed passes on, and rolls all of that back. It thereby
// finds the records that only the database would refuse. It leaves out the tables without any such
// constraint.
func (d Deleter) Rehearse(ctx context.Context, what sinks.Deletion, feed readback.Feed) (readback.Rehearsed, error) {
	conn, err := d.sink.dial(ctx)
	if err != nil {
		return readback.Rehearsed{}, d.about(err)
	}
	defer conn.Close()
	own := *d.sink.layout
	own.mapper, own.names, own.logger = d.sink.ownMapper(), d.sink.names.Clone(), slog.New(slog.DiscardHandler)
	r := &rehearsal{layout: &own, conn: conn, fillers: map[string]*filler{}}
	r.writer = newRowWriter(&own, writeOptions{careful: true})
	if err := r.run(ctx, what, feed); err != nil {
		return readback.Rehearsed{}, d.about(err)
	}
	return r.Rehearsed, nil
}

// rehearsal is one transaction that is never committed.
type rehearsal struct {
	*layout
	readback.Rehearsed
	conn Conn
	// fillers has the rehearsed tables, by the names that records give them.
	fillers map[string]*filler
	writer  *rowWriter
	rows    *sinks.Rows
	chunk   chunk
}

func (r *rehearsal) run(ctx context.Context, what sinks.Deletion, feed readback.Feed) error {
	if err := r.conn.Begin(ctx); err != nil {
		return err
	}
	err := r.conn.Step(ctx, "rehearse", func(ctx context.Context, tx Tx) error { return r.deleteAndBind(ctx, tx, what) })
	if err != nil || len(r.fillers) == 0 {
		return err
	}
	r.rows = r.newRows(nil)
	if only := r.fillers[r.target.Table]; r.names == nil && only != nil {
		r.rows = r.newRows(only.Table())
	}
	if err := feed(func(rec readback.Redelivered) error { return r.add(ctx, rec) }); err != nil {
		return err
	}
	return r.flush(ctx)
}

func (r *rehearsal) deleteAndBind(ctx context.Context, tx Tx, what sinks.Deletion) error {
	selections, err := r.selectRows(ctx, tx, what)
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
		t, err := r.bind(ctx, tx, s.names[0], s.stored)
		if errors.Is(err, errUndefined) { // a server cannot roll a change of the table back
			r.Untested = append(r.Untested, s.stored.Name)
			continue
		}
		if err != nil {
			return err
		}
		if err := s.delete(ctx, tx, ""); err != nil {
			return fmt.Errorf("the DELETE would fail: %w", err)
		}
		f := newFiller(r.layout, t)
		for _, name := range s.names {
			r.fillers[name] = f
		}
	}
	return nil
}

// hasConstraints reports whether the database may refuse a row that a trial accepts.
func (r *rehearsal) hasConstraints(ctx context.Context, tx Tx, stored *Stored) (bool, error) {
	isWritable := func(name string) bool { return name != ownID }
	isParsedByServer := func(c StoredColumn) bool { return c.Class == Other }
	// A conflict in the only unique index of an upsert is an update.
	isKey := r.target.Mode == Upsert && len(stored.Unique) == 1
	isUnique := !isKey && slices.ContainsFunc(stored.Unique, func(x Index) bool { return slices.ContainsFunc(x.Columns, isWritable) })
	reader, ok := tx.(ConstraintReader)
	if !ok || stored.Triggers || isUnique || slices.ContainsFunc(stored.Columns, isParsedByServer) {
		return true, nil
	}
	return reader.HasChecks(ctx, stored)
}

// add ignores a record that the mapping or the conversion refuses, because the trial has found that one.
func (r *rehearsal) add(ctx context.Context, rec readback.Redelivered) error {
	name := r.target.Table
	if r.names != nil {
		named, refused, err := r.names.Fetching(ctx, rec.Record)
		if refused != nil || err != nil {
			return err
		}
		name = string(named)
	}
	f := r.fillers[name]
	if f == nil {
		return nil
	}
	if _, err := r.deleteVersion.ApplyAll(ctx, r.mapper, rec.Record, r.rows); len(r.rows.List) == 0 {
		return err
	}
	r.addNeeded(f, rec)
	if len(r.chunk.rows) < r.traits.ChunkRows && r.chunk.size < r.traits.ChunkBytes {
		return nil
	}
	return r.flush(ctx)
}

// addNeeded leaves out the rows that later records replace. It marks a record whose refusal does not count.
func (r *rehearsal) addNeeded(f *filler, rec readback.Redelivered) {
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
	r.chunk.addAll(f, needed)
	if mayFail {
		r.chunk.rows[len(r.chunk.rows)-1].staleness = partlyStale
	}
}

func (r *rehearsal) flush(ctx context.Context) error {
	groups := r.chunk.groups(r.traits.Server)
	tried := slices.Concat(groups...) // a search reorders its rows
	err := r.conn.Step(ctx, "rehearse", func(ctx context.Context, tx Tx) error {
		for _, rows := range groups {
			if err := r.writer.write(ctx, tx, rows); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, row := range tried {
		if row.Refused != nil && !row.more && row.staleness == current {
			r.Refuse(row.id, row.Refused)
		}
	}
	r.chunk.reset()
	return nil
}

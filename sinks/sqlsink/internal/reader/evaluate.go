package reader

import (
	"context"
	"errors"

	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks/internal/tablename"
	"forebay/sinks/sqlsink/internal/truncation"
)

// purpose contains the steps in which the dry run of an audit differs from that of a rewind. An
// audit evaluates a record against the tables as they are, and a rewind against the tables as the
// sink would create or extend them.
type purpose interface {
	// bind returns a table, or the reason why the sink would refuse all records for it.
	bind(ctx context.Context, name string) (t *readTable, unfit, err error)
	// withoutColumns completes the outcome of a record whose table does not exist yet, and would
	// get its columns from the records.
	withoutColumns(t *readTable, rec *record.Record, into *readback.Outcome) error
	// withRows completes the outcome of a record whose converted rows are in the chunk.
	withRows(t *readTable, rec *record.Record, into *readback.Outcome) error
	// withTruncate completes the write of a truncate event that the sink would apply.
	withTruncate(t *readTable, w *readback.Write) error
}

// evaluate implements [readback.Evaluator] for all SQL sinks. It follows the steps of a delivery:
// it finds the record's table, maps the record, and converts the rows for the table's columns.
func (r *tableSet) evaluate(ctx context.Context, p purpose, rec *record.Record, into *readback.Outcome) error {
	into.Reset()
	t, noTable, err := r.tableFor(ctx, p, rec, into)
	if err != nil {
		return err
	}
	refused, err := r.layout.DeleteVersion.ApplyAll(ctx, r.layout.Mapper, rec, r.rows)
	if refused != nil {
		judge := truncation.NewJudge(r.layout)
		if event := judge.Examine(ctx, rec, refused); event != nil {
			return r.evaluateTruncate(ctx, p, judge, event, into)
		}
	}
	switch {
	case len(r.rows.List) == 0:
		into.Refused = refused
		return err
	case errors.Is(noTable, tablename.ErrTombstone), errors.Is(noTable, errHandedOver):
		return nil
	case noTable != nil:
		into.Refused = noTable
		return nil
	case r.layout.HasFields && t.Stored == nil:
		into.Rows = len(r.rows.List)
		return p.withoutColumns(t, rec, into)
	}
	r.chunk.Reset()
	r.chunk.AddAll(t.filler, r.rows.List)
	if into.Refused = r.chunk.FirstRefusal(); into.Refused == nil {
		if into.Refused, err = r.normalizeChunk(ctx, t); err != nil || r.isPrefetching {
			return err
		}
	}
	if into.Refused == nil {
		into.Rows = len(r.rows.List)
		t.noteSetColumns(r.chunk.Rows)
	}
	return p.withRows(t, rec, into)
}

// tableFor returns a record's table or the reason why it has none, and sets the outcome's Table and
// Stream.
func (r *tableSet) tableFor(ctx context.Context, p purpose, rec *record.Record, into *readback.Outcome) (t *readTable, noTable, err error) {
	name := r.layout.Target.Table
	if r.layout.Pattern != nil {
		named, refused, err := r.layout.Pattern.Fetching(ctx, rec)
		if refused != nil || err != nil {
			return nil, refused, err
		}
		name = string(named)
		if refused := r.layout.CheckTableName(name); refused != nil {
			return nil, refused, nil
		}
	}
	into.Table = name
	if t, noTable, err = p.bind(ctx, name); t != nil {
		into.Stream = t.at.StreamOf(rec)
	}
	return t, noTable, err
}

// writeOf returns the key, the version and the kind of a converted row. It reduces the row's values
// to the form in which the table stores them.
func (r *keyReader) writeOf(t *readTable, values []typed.Value, deletes bool) (readback.Write, error) {
	if err := t.reduce(values); err != nil {
		return readback.Write{}, err
	}
	w := readback.Write{Key: r.keyOf(t, values)}
	*readback.TableOf(&w) = r.idOf(t)
	if deletes {
		w.Flags = readback.DeleteFlag(r.layout.Target.SoftDelete != "")
	} else if t.IgnoreDuplicates {
		w.Flags = readback.Yields
	}
	i := t.versionColumn()
	if i < 0 || (deletes && values[i].IsNil()) {
		return w, nil
	}
	var unordered bool
	if w.Version, unordered = t.comparisons[i].version(values[i], r.layout.Traits.Server); unordered {
		w.Flags |= readback.Unordered
	}
	return w, nil
}

package reader

import (
	"context"
	"errors"

	"forebay/internal/readback"
	"forebay/internal/record/provenance"
	"forebay/internal/typed"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/truncation"
)

// evaluateTruncate completes the outcome of a truncate event. The topics and the foreign keys may
// have changed since a delivery, so they count only if the caller supplies the topics, in order to
// learn what the sink would do now. An audit does not, because the log tells it what was refused.
func (r *tableSet) evaluateTruncate(ctx context.Context, p purpose, judge *truncation.Judge, e *truncation.Event, into *readback.Outcome) error {
	into.Table = e.Table
	if e.Refusal != nil {
		into.Refused = readback.RefusedTruncateError{Reason: e.Refusal}
		return nil
	}
	t, unfit, err := p.bind(ctx, e.Table)
	switch {
	case err != nil, errors.Is(unfit, errHandedOver):
		return err
	case unfit != nil:
		e.Refuse(unfit.Error())
	case provenance.TopicFinder(ctx) != nil:
		if err := r.foreseeTruncate(ctx, judge, e, t); err != nil {
			return err
		}
	}
	if e.Refusal != nil {
		into.Refused = readback.RefusedTruncateError{Reason: e.Refusal}
		return nil
	}
	table := r.idOf(t)
	w := readback.Write{Key: readback.Key{Digest: uint64(table)}, Flags: readback.Truncates | readback.DeleteFlag(r.layout.Target.SoftDelete != "")}
	*readback.TableOf(&w) = table
	if err := p.withTruncate(t, &w); err != nil {
		return err
	}
	into.Writes = append(into.Writes, w)
	return nil
}

func (r *tableSet) foreseeTruncate(ctx context.Context, judge *truncation.Judge, e *truncation.Event, t *readTable) error {
	if err := judge.CheckTopics(ctx, e); err != nil || t.Stored == nil {
		return err
	}
	return r.access(ctx, func(db TableReader) error { return e.CheckTable(ctx, db, t.Stored) })
}

// idOf returns the ID by which a truncate finds the writes and the rows of its table.
func (r *tableSet) idOf(t *readTable) readback.TableID {
	if !r.layout.HasChanges {
		return 0
	}
	return readback.TableIDOf(t.Name)
}

// withTruncate implements [purpose]. A soft truncate sets only the flag of each row.
func (r *keyReader) withTruncate(t *readTable, w *readback.Write) error {
	flag := t.FlagColumn()
	if flag < 0 || t.Stored == nil {
		return nil
	}
	values := make([]typed.Value, len(t.Columns))
	if err := planning.MarkDeleted(r.layout, &t.Columns[flag], &values[flag]); err != nil {
		return err
	}
	if err := t.reduce(values); err != nil {
		return err
	}
	w.Cells = r.softDeleteCells(t, values)
	return nil
}

// withTruncate implements [purpose].
func (r *trial) withTruncate(t *readTable, w *readback.Write) error {
	if w.Is(readback.Deletes) {
		r.emptied[t] = true
	}
	return nil
}

// withTruncate implements [purpose]. A sink that appends refuses every truncate.
func (*rowReader) withTruncate(*readTable, *readback.Write) error { return nil }

package datafile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"

	"github.com/apache/iceberg-go"

	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/internal/kind/iceberg/datafile/output"
	"forebay/sinks/internal/kind/iceberg/datafile/partition"
	"forebay/sinks/internal/tabular"
)

const (
	// manyFiles is the number of files per batch above which the sink warns that partitions are too
	// fine.
	manyFiles = 1000
	coarser   = "use coarser partitions, for example with ALTER TABLE … REPLACE PARTITION FIELD in Spark. The sink picks up the change immediately"
)

// Writer writes the data files of one sink. Except for StandingNotices, its methods are not safe
// for concurrent use.
type Writer struct {
	layout *layout
	logger *slog.Logger
	// bound and files belong to the table of the last Write. Their buffers are reused until it
	// changes.
	bound *binding
	files *format.Table

	// ofColumns and ofProperties hold the standing notices about the table.
	ofColumns, ofProperties atomic.Pointer[[]notice.Notice]
	tooFine                 atomic.Bool
	findings                findings
}

// New checks that the settings fit the mapping. The error joins a [sinks.SettingError] for each
// problem.
func New(s *Settings, env sinks.Env) (*Writer, error) {
	l, err := newLayout(s, env.Mapper)
	if err != nil {
		return nil, err
	}
	return &Writer{layout: l, logger: cmp.Or(env.Logger, slog.New(slog.DiscardHandler)), findings: findings{set: new(notice.Set)}}, nil
}

// Warnings implements [sinks.Warner].
func (w *Writer) Warnings() []string { return w.layout.warnings }

// Plan returns the table to create, or the table with an extended schema, or nil if nothing must
// change. It fails if the table is incompatible with the settings. table and b may be nil. A batch
// needs a second plan only if another lane has added columns, if a field has two spellings, or if a
// new member occurs together with a misfit or a changed schema.
func (w *Writer) Plan(ctx context.Context, table *Table, b *record.Batch) (_ *Table, err error) {
	l := w.layout
	var bound *binding
	if table != nil {
		if bound, err = w.bind(table); err != nil || !l.AddColumns {
			return nil, err
		}
	}
	found := l.newPlanner(bound, false)
	switch {
	case b == nil && l.fields:
		return nil, nil
	case b != nil && (l.fields || table != nil):
		err = l.read(ctx, b, l.rowsFor(bound), func(_ *record.Record, rows []sinks.Row, _ error) error {
			for i := range rows {
				found.add(&rows[i])
			}
			return nil
		})
	}
	if err != nil {
		return nil, err
	}
	want, err := found.propose()
	if want != nil && found.survey.Envelope() != "" {
		w.logger.WarnContext(ctx, "sink created columns from what looks like an event envelope; the mapping may need unwrap", "setting", found.survey.Envelope())
	}
	return want, Unfit(err)
}

func (w *Writer) bind(table *Table) (*binding, error) {
	b, err := w.layout.bind(table)
	if err != nil {
		return nil, err
	}
	w.ofColumns.Store(new(b.notices(w.findings.table)))
	w.findings.review(b)
	w.ofProperties.Store(new(w.layout.propertyNotices(w.findings.table, table)))
	return b, nil
}

// read maps each record of a batch on the caller's goroutine.
func (l *layout) read(ctx context.Context, b *record.Batch, rows sinks.Rows, take func(rec *record.Record, rows []sinks.Row, refused error) error) error {
	return b.Read(ctx, func(rec *record.Record) error {
		refused, err := l.deleteVersion.ApplyAll(ctx, l.mapper, rec, &rows)
		if err != nil {
			return err
		}
		return take(rec, rows.List, refused)
	})
}

// Write writes the rows of a batch, and returns the refusals in record order. It may return
// [ErrOutgrown] after it has created some files. It calls create, and writes to the files, only on
// the caller's goroutine.
func (w *Writer) Write(ctx context.Context, table *Table, b *record.Batch, create output.Create) ([]iceberg.DataFile, []record.Refusal, error) {
	if table == nil {
		refusals, err := w.layout.refuseAll(ctx, b)
		return nil, refusals, err
	}
	if err := w.follow(table); err != nil {
		return nil, nil, err
	}
	created := w.bound.newCollector(table, create)
	partitions := w.bound.partitions
	refusals, err := w.files.Write(ctx, b, func(key string) (format.TableFile, error) {
		return created.Begin(partitions, key)
	})
	w.tooFine.Store(created.Begun() > manyFiles)
	if errors.Is(err, format.ErrPartitions) {
		err = Unfit(fmt.Errorf("%w: %s", err, coarser))
	}
	if err = cmp.Or(err, w.bound.checkRequired()); err != nil {
		return nil, nil, err
	}
	record.NoteFindings(ctx, &record.Findings{Table: namesOf(table.Schema.Fields())})
	return created.Files(), refusals, nil
}

// refuseAll implements Write for a table that does not exist. It returns ErrOutgrown at the first
// row from which the table could be created.
func (l *layout) refuseAll(ctx context.Context, b *record.Batch) ([]record.Refusal, error) {
	var refusals sinks.Refusals
	mapping := l.describeMapping()
	createsTable := func(row *sinks.Row) bool { return mapping.HasCellValue(row) || tabular.AnyNeedsColumn(row.Fields) }
	err := l.read(ctx, b, l.rowsFor(nil), func(rec *record.Record, rows []sinks.Row, refused error) error {
		for i := range rows {
			if rows[i].Delete { // there is no row to delete yet
				continue
			}
			if !l.fields || createsTable(&rows[i]) {
				return ErrOutgrown
			}
			refused = errors.New("cannot create the table from this record, because it has no usable fields")
		}
		if refused == nil {
			return nil
		}
		return refusals.Add(rec, refused)
	})
	return refusals.List(), err
}

// Keeps reports whether the mapping produces rows for a record or refuses it, rather than dropping
// it.
func (w *Writer) Keeps(ctx context.Context, rec *record.Record) (kept bool, _ error) {
	err := w.layout.read(ctx, BatchOf(rec), w.layout.rowsFor(nil), func(_ *record.Record, rows []sinks.Row, refused error) error {
		kept = len(rows) > 0 || refused != nil
		return nil
	})
	return kept, err
}

// Release frees the buffers of the last Write.
func (w *Writer) Release() { w.files = nil }

// follow creates a new binding if the table has changed.
func (w *Writer) follow(table *Table) error {
	if w.files != nil && w.bound.table.writesLike(table) {
		w.ofProperties.Store(new(w.layout.propertyNotices(w.findings.table, table)))
		return nil
	}
	own := *table
	b, err := w.bind(&own)
	switch {
	case err != nil:
		return err
	case b.incomplete(), b.AddColumns && b.lacksOffset():
		return ErrOutgrown
	case b.schema == nil:
		return Unfit(errors.New("the table has no columns; add a column, or drop the table"))
	case w.bound != nil:
		b.inherit(w.bound)
	}
	cfg := format.TableConfig{
		Mapper: b.mapper, Schema: b.schema, Watched: b.watched(),
		NewShaper:   func() format.Shaper { return b.newShaper() },
		Partitioned: len(b.partitions) > 0, Private: slices.ContainsFunc(b.partitions, partition.Field.RevealsData),
		Compression: cmp.Or(b.Compression, output.Compression(table.Properties)), RowGroupBytes: b.RowGroupBytes, FileBytes: output.FileBytes(table.Properties),
	}
	if b.leftover != nil {
		cfg.Unstored = func(field string) { w.findings.set.Raise(w.findings.unstored(b, field)) }
	}
	files, err := format.NewTable(cfg)
	if err == nil {
		w.bound = b
		w.files = files
	}
	return err
}

func (t *Table) writesLike(o *Table) bool {
	sameSchemas := t.Schema.Equals(o.Schema) && len(t.Schemas) == len(o.Schemas)
	sameLayout := t.UUID == o.UUID && sameSchemas && t.Spec.Equals(o.Spec)
	return sameLayout && output.SameEncoding(t.Properties, o.Properties)
}

package iceberg

import (
	"context"
	"errors"
	"strconv"
	"time"

	"forebay/internal/readback"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/rowview"
	"forebay/sinks/internal/kind/iceberg/state"
)

// viewer implements [readback.Viewer] for one table.
type viewer struct {
	sink *Sink
	// stored is the table as it was at the first record, and rows is nil if it had no columns.
	isLoaded bool
	stored   *state.View
	rows     *rowview.Table
}

func (r *viewer) load(ctx context.Context) error {
	if r.isLoaded {
		return nil
	}
	v, err := r.sink.table.load(ctx)
	if err != nil && !errors.Is(err, catalog.ErrNoTable) {
		return err
	}
	if r.isLoaded = true; err == nil && v.Shape() != nil {
		r.stored, r.rows = v, rowview.New(r.sink.rows, v, r.sink.settings.Upserts())
	}
	return nil
}

// View implements [readback.Viewer].
func (r *viewer) View(ctx context.Context, rec *sinks.Record) (view readback.View, err error) {
	view.Table = r.sink.table.name
	switch err = r.load(ctx); {
	case err != nil:
	case r.rows == nil:
		view.Rows = make([]readback.RowView, 1)
	default:
		view.Rows, view.Refused, err = r.rows.Of(ctx, rec)
	}
	if datafile.IsUnfit(err) {
		view.Refused, err = err, nil
	}
	return view, r.sink.table.wrap(err)
}

// Find implements [readback.Viewer].
func (r *viewer) Find(ctx context.Context, _ string, rows []*readback.RowView) (readback.Found, error) {
	if r.rows == nil || r.stored.Main() == nil {
		return readback.Found{IsEmpty: true}, nil
	}
	found, err := r.rows.Find(ctx, r.sink.table.files, rows)
	found.Lags, found.Through = true, validThrough(r.stored.Main().Summary)
	return found, r.sink.table.wrap(err)
}

// validThrough reads the time up to which Kafka Connect's connector has committed all records. Tabular's
// connector has used the second name.
func validThrough(summary map[string]string) time.Time {
	if millis, err := strconv.ParseInt(summary["kafka.connect.vtts"], 10, 64); err == nil {
		return time.UnixMilli(millis)
	}
	through, _ := time.Parse(time.RFC3339Nano, summary["kafka.connect.valid-through-ts"]) // zero if it is missing
	return through
}

// setViewer implements [readback.Viewer] for the tables of a pattern. It needs no ledger.
type setViewer struct {
	set    *TableSet
	router *router
	tables map[string]*viewer
}

func (s *TableSet) openViewer() (readback.Reader, error) {
	router, err := s.settings.newRouter(s.env.Mapper)
	v := &setViewer{set: s, router: router, tables: map[string]*viewer{}}
	return readback.ReaderOf(v, func() {
		for _, one := range v.tables {
			one.sink.table.close()
		}
	}), err
}

// View implements [readback.Viewer].
func (v *setViewer) View(ctx context.Context, rec *sinks.Record) (readback.View, error) {
	name, refused, err := v.router.route(ctx, rec)
	if name == "" {
		return readback.View{Refused: refused}, err
	}
	table := v.set.settings.tableName(name)
	if v.tables[table] == nil {
		sink, err := v.set.sinkOf(name, v.set.env)
		if err != nil {
			return readback.View{}, err
		}
		v.tables[table] = &viewer{sink: sink}
	}
	view, err := v.tables[table].View(ctx, rec)
	view.Table = table
	return view, err
}

// Find implements [readback.Viewer].
func (v *setViewer) Find(ctx context.Context, table string, rows []*readback.RowView) (readback.Found, error) {
	if v.tables[table] == nil {
		return readback.Found{}, nil
	}
	return v.tables[table].Find(ctx, table, rows)
}

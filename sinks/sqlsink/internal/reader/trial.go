package reader

import (
	"cmp"
	"context"
	"fmt"
	"hash/maphash"
	"slices"

	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/ledger"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// NewTrial returns a trial on the sink's tables. Closing the trial calls release.
func NewTrial(l *sqlmodel.Layout, access TableAccess, release func()) readback.Trial {
	own := *l
	own.Mapper = l.OwnMapper()
	own.Pattern = l.Pattern.Clone()
	tables := &tableSet{layout: &own, store: ledger.NewStore(&own), rows: l.NewRows(nil), access: access, release: release, tables: map[string]*readTable{}}
	return &trial{tableSet: tables, keys: &keyReader{tableSet: tables}, unfit: map[string]error{}, emptied: map[*readTable]bool{}}
}

// trial is the readback.Trial of all SQL sinks.
type trial struct {
	*tableSet
	// keys computes the keys of rows as an audit does.
	keys *keyReader
	// unfit holds the reason for each table that refuses all its records.
	unfit map[string]error
	// emptied has the tables whose rows a truncate event has deleted in the trial.
	emptied map[*readTable]bool
	exact   maphash.Hash
	// possible holds the results of foreseeWidening, by table and change.
	possible map[[2]string]bool
	// resetsOtherValues is true once ScanStored has found a value that an upsert would reset, and
	// that neither the sink nor the database has produced.
	resetsOtherValues bool
}

// Try implements [readback.Evaluator].
func (r *trial) Try(ctx context.Context, rec *record.Record, into *readback.Outcome) error {
	if err := r.evaluate(ctx, r, rec, into); err != nil {
		return err
	}
	return r.excuseByAlteration(ctx, into)
}

// bind implements [purpose]. It also clears what the table's filler has found in earlier records.
func (r *trial) bind(ctx context.Context, name string) (t *readTable, unfit, err error) {
	if err := r.bindOnce(ctx, name); err != nil {
		return nil, nil, fmt.Errorf("reading table %q in %s: %w", name, r.layout.Traits.Where, err)
	}
	if t = r.tables[name]; t != nil {
		t.filler.ClearOutgrown()
	}
	return t, r.unfit[name], nil
}

// bindOnce adds a table to r.tables or r.unfit, unless one of them already has it.
func (r *trial) bindOnce(ctx context.Context, name string) error {
	if r.tables[name] != nil || r.unfit[name] != nil {
		return nil
	}
	err := r.access(ctx, func(db TableReader) error {
		stored, err := db.Describe(ctx, name)
		if err != nil {
			return err
		}
		t, err := planning.ForeseenTable(r.layout, name, stored)
		if err != nil {
			return err
		}
		r.tables[name] = r.readable(t, db)
		if r.layout.Pattern == nil {
			r.rows = r.layout.NewRows(t)
		}
		return nil
	})
	if sqlmodel.Misfit.Is(err) && r.layout.Pattern != nil {
		r.unfit[name] = sqlmodel.ErrTable(name, err)
		return nil
	}
	return err
}

// readable adds the comparisons to a table. It uses db only for stored columns, so db may be nil if
// the table does not exist.
func (r *trial) readable(t *sqlmodel.Table, db TableReader) *readTable {
	read := &readTable{Table: t, filler: planning.NewFiller(r.layout, t), at: r.layout.OriginIn(t.Columns)}
	for i, c := range t.Columns {
		how := Comparison{Select: "NULL"}
		if sqlmodel.StoredOf(&c) != nil {
			how = db.Comparison(sqlmodel.StoredOf(&c))
			read.unfilled.Add(i, sqlmodel.StoredOf(&c).Name)
		}
		read.comparisons = append(read.comparisons, how)
	}
	return read
}

// withoutColumns implements [purpose]. The column types will be derived from the records, so no
// record is refused.
func (r *trial) withoutColumns(t *readTable, _ *record.Record, into *readback.Outcome) error {
	r.guessKey(t, &r.rows.List[0])
	return r.addKeys(t, into)
}

// withRows implements [purpose].
func (r *trial) withRows(t *readTable, _ *record.Record, into *readback.Outcome) error {
	if refused := cmp.Or(into.Refused, r.foreseeNull(t.Table)); refused != nil {
		into.Rows = 0
		into.Refused = refused
		return r.addKeys(t, into)
	}
	t.noteFilledColumns(r.chunk.Rows)
	if t.Mode == sqlmodel.Insert {
		return nil
	}
	for i := range r.rows.List {
		row := &r.chunk.Rows[i]
		w, err := r.exactWriteOf(t, row.Values, row.Delete)
		if err != nil {
			return err
		}
		r.describeValues(&w, row, &r.rows.List[i])
		if t.Mode == sqlmodel.Upsert && !w.Is(readback.Yields|readback.SoftDeletes) {
			w.Unique = r.uniqueValues(t, row.Values)
		}
		into.Writes = append(into.Writes, w)
	}
	return nil
}

func (t *readTable) noteFilledColumns(rows []sqlmodel.Row) {
	t.unfilled.NoteRecord(func(i int) bool {
		return slices.ContainsFunc(rows, func(row sqlmodel.Row) bool { return !row.Values[i].IsNil() })
	})
}

// FilledColumns implements [readback.Abilities.FilledColumns].
func (r *trial) FilledColumns() map[string][]string {
	filled := map[string][]string{}
	for name, t := range r.tables {
		filled[name] = t.unfilled.Set()
	}
	return filled
}

// guessKey gives a missing table the columns with which its first row would create it, so that the
// trial can compute keys.
func (r *trial) guessKey(t *readTable, first *sinks.Row) {
	if t.Mode == sqlmodel.Insert || first.Delete || len(sqlmodel.KeyNames(t.Table)) >= max(1, len(r.layout.Target.Key)) {
		return
	}
	if f, err := planning.PreviewFiller(r.layout, first); err == nil {
		guessed := f.Table()
		guessed.Name = t.Name
		*t = *r.readable(guessed, nil)
	}
}

// foreseeNull returns an error if the database would reject a NULL in the chunk. It returns nil if
// a trigger might supply the value.
func (r *trial) foreseeNull(t *sqlmodel.Table) error {
	if t.Stored == nil || sqlmodel.HasDependents(t.Stored) {
		return nil
	}
	for _, row := range r.chunk.Rows {
		if row.Delete {
			continue
		}
		for i, v := range row.Values {
			if c := &t.Columns[i]; v.Class == typed.Null && sqlmodel.StoredOf(c) != nil && sqlmodel.IsRequired(sqlmodel.StoredOf(c)) {
				return fmt.Errorf("column %q is NOT NULL, but the mapping returns nil for it", c.Name)
			}
		}
	}
	return nil
}

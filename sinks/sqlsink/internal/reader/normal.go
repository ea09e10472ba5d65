package reader

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"

	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// Normalizer is an optional part of a [TableReader], for types that only the server can parse.
type Normalizer interface {
	// Normalize returns, for each text, the value that Stream would read after the text had been
	// delivered to the column. It returns NULL for a text that the column rejects.
	Normalize(ctx context.Context, c *sqlmodel.StoredColumn, texts []string) ([]typed.Value, error)
}

const (
	// maxNormalBytes is the size above which a table's cache of normal forms is cleared.
	maxNormalBytes = 4 << 20
	// normalOverhead is the approximate size in bytes of a cache entry, without its texts.
	normalOverhead = 128
	// maxNormalized limits the number of values in one query.
	maxNormalized = 512
	// maxPostponedRows limits the number of rows that wait for the end of a scan.
	maxPostponedRows = 20_000
)

// normalForms caches the normal forms of the values in one table's columns. The normal form of a
// value is the spelling in which the server returns it.
type normalForms struct {
	columns []*normalColumn
	bytes   int
}

type normalColumn struct {
	index  int
	stored *sqlmodel.StoredColumn
	// known maps each text to its normal form, which is NULL if the column rejects the text. wanted
	// contains the texts that the server has yet to be asked about.
	known  map[string]typed.Value
	wanted map[string]bool
}

func (n *normalForms) addColumn(index int, stored *sqlmodel.StoredColumn) {
	n.columns = append(n.columns, &normalColumn{index: index, stored: stored, known: map[string]typed.Value{}, wanted: map[string]bool{}})
}

func (n *normalForms) column(index int) *normalColumn {
	if i := slices.IndexFunc(n.columns, func(c *normalColumn) bool { return c.index == index }); i >= 0 {
		return n.columns[i]
	}
	return nil
}

// form returns the normal form of a value. If the form is not cached, it queues the value for
// fetchForms and returns ok = false.
func (c *normalColumn) form(v *typed.Value) (_ typed.Value, ok bool) {
	text := v.AppendText(nil)
	form, ok := c.known[string(text)]
	if !ok {
		c.wanted[string(text)] = true
	}
	return form, ok
}

func (n *normalForms) hasWants() bool {
	return slices.ContainsFunc(n.columns, func(c *normalColumn) bool { return len(c.wanted) > 0 })
}

// eachValue calls each for every value that needs a normal form.
func (n *normalForms) eachValue(rows []sqlmodel.Row, each func(*normalColumn, *typed.Value)) {
	for _, row := range rows {
		for _, c := range n.columns {
			if v := &row.Values[c.index]; !v.IsNil() && v.Class != typed.Unchanged {
				each(c, v)
			}
		}
	}
}

// trim clears the cache if it is larger than limit.
func (n *normalForms) trim(limit int) {
	if n.bytes > limit {
		for _, c := range n.columns {
			clear(c.known)
		}
		n.bytes = 0
	}
}

// fetchForms asks the server about the queued values.
func (r *tableSet) fetchForms(ctx context.Context, t *readTable) error {
	if !t.normal.hasWants() {
		return nil
	}
	r.asksServer = true
	return r.access(ctx, func(db TableReader) error {
		for _, c := range t.normal.columns {
			for texts := range slices.Chunk(slices.Collect(maps.Keys(c.wanted)), maxNormalized) {
				forms, err := db.(Normalizer).Normalize(ctx, c.stored, texts)
				if err != nil {
					return fmt.Errorf("converting values for column %q of table %q in %s: %w", c.stored.Name, t.Name, r.layout.Traits.Where, err)
				}
				for i, text := range texts {
					c.known[text] = forms[i]
					t.normal.bytes += len(text) + len(forms[i].Bytes) + normalOverhead
				}
			}
			clear(c.wanted)
		}
		return nil
	})
}

// normalizeChunk replaces the chunk's values with their normal forms. refused is set if the server
// would reject one of the values. During a prefetch, normalizeChunk only queues the values.
func (r *tableSet) normalizeChunk(ctx context.Context, t *readTable) (refused, err error) {
	if len(t.normal.columns) == 0 {
		return nil, nil
	}
	if !r.isPrefetching {
		t.normal.trim(2 * maxNormalBytes) // normally the next prefetch trims the cache first
	}
	t.normal.eachValue(r.chunk.Rows, func(c *normalColumn, v *typed.Value) { c.form(v) })
	if r.isPrefetching {
		return nil, nil
	}
	if err := r.fetchForms(ctx, t); err != nil {
		return nil, err
	}
	t.normal.eachValue(r.chunk.Rows, func(c *normalColumn, v *typed.Value) {
		*v, _ = c.form(v)
		if v.IsNil() {
			refused = fmt.Errorf("column %q rejects the value", c.stored.Name)
		}
	})
	return refused, nil
}

// NeedsPrefetch implements [readback.Abilities.NeedsPrefetch].
func (r *tableSet) NeedsPrefetch() bool { return r.asksServer }

// prefetch implements [readback.Abilities.Prefetch] for the given purpose.
func (r *tableSet) prefetch(ctx context.Context, p purpose, records []*record.Record) error {
	for _, t := range r.tables {
		t.normal.trim(maxNormalBytes)
	}
	r.isPrefetching = true
	defer func() { r.isPrefetching = false }()
	var outcome readback.Outcome
	for _, rec := range records {
		if err := r.evaluate(ctx, p, rec, &outcome); err != nil {
			return err
		}
	}
	for _, t := range r.tables {
		if err := r.fetchForms(ctx, t); err != nil {
			return err
		}
	}
	return nil
}

// lacksForms reports whether a stored row cannot be compared without another query. That is the
// case if its rest column has a value that belongs in a column with normal forms, and the value's
// form is not cached.
func (r *tableSet) lacksForms(t *readTable, values []typed.Value) bool {
	if len(t.normal.columns) == 0 || t.folder == nil || values[t.folder.column].IsNil() {
		return false
	}
	trial := slices.Clone(values)
	r.parse(t, trial)
	t.folder.lacksForm = false
	t.folder.foldRow(trial)
	return t.folder.lacksForm
}

func cloneValues(values []typed.Value) []typed.Value {
	values = slices.Clone(values)
	for i := range values {
		values[i].Bytes = bytes.Clone(values[i].Bytes)
	}
	return values
}

package reader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/byname"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// viewer implements [readback.Viewer]. It evaluates and compares values as the audit does.
type viewer struct {
	*keyReader
	// keyed has the result of keyedTable for each table.
	keyed map[*readTable]*readTable
	// viewed collects the rows of the current record.
	viewed []readback.RowView
}

func (r *tableSet) openViewer(ctx context.Context) (readback.Reader, error) {
	if r.layout.Target.Mode == sqlmodel.Accumulate {
		return nil, errors.New("running totals depend on all earlier records")
	}
	r.isViewed = true
	if r.layout.Pattern == nil {
		t, err := r.table(ctx, r.layout.Target.Table)
		if err != nil {
			return nil, err
		}
		r.rows = r.layout.NewRows(t.Table)
	}
	v := &viewer{keyReader: &keyReader{tableSet: r}, keyed: map[*readTable]*readTable{}}
	v.UseLocators()
	return readback.ReaderOf(v, r.Close), nil
}

// View implements [readback.Viewer].
func (v *viewer) View(ctx context.Context, rec *record.Record) (readback.View, error) {
	var outcome readback.Outcome
	v.viewed = nil
	err := v.evaluate(ctx, v, rec, &outcome)
	view := readback.View{Table: outcome.Table, Rows: v.viewed, Refused: outcome.Refused, Truncates: readback.IsTruncate(&outcome)}
	if t := v.tables[view.Table]; t != nil {
		view.Table = t.Name
	}
	return view, err
}

// bind implements [purpose]. The ledger plays no part, because another program has written the rows.
func (v *viewer) bind(ctx context.Context, name string) (t *readTable, unfit, err error) {
	return v.tableSet.bind(ctx, name)
}

// withoutColumns implements [purpose].
func (v *viewer) withoutColumns(*readTable, *record.Record, *readback.Outcome) error {
	v.viewed = append(v.viewed, readback.RowView{})
	return nil
}

// withRows implements [purpose].
func (v *viewer) withRows(t *readTable, _ *record.Record, into *readback.Outcome) error {
	switch {
	case t.Stored == nil:
		return v.withoutColumns(t, nil, into)
	case into.Refused != nil:
		return v.addKeys(t)
	}
	for i, row := range v.chunk.Rows {
		view, err := v.identify(t, row.Values, row.Delete)
		if err != nil {
			return err
		}
		if !row.Delete {
			view.Values = append(v.valuesOf(t, row.Values), v.addedValues(t, &v.rows.List[i])...)
		}
		v.viewed = append(v.viewed, view)
	}
	return nil
}

// addKeys adds the keys of a refused record, if the table's key is known and they can be converted.
func (v *viewer) addKeys(t *readTable) error {
	known, err := v.eachKey(cmp.Or(v.keyed[t], t), func(values []typed.Value, deletes bool) error {
		view, err := v.identify(t, values, deletes)
		v.viewed = append(v.viewed, view)
		return err
	})
	if !known {
		v.viewed = nil
	}
	return err
}

// identify reduces the values of a row, and returns the row without them.
func (v *viewer) identify(t *readTable, values []typed.Value, deletes bool) (readback.RowView, error) {
	keyed := v.keyedTable(t, values)
	if keyed == nil {
		return readback.RowView{}, t.reduce(values)
	}
	w, err := v.writeOf(keyed, values, deletes)
	return readback.RowView{Key: w.Key, Version: w.Version, Flags: w.Flags, Locator: v.locatorOf(keyed, values).Key}, err
}

// keyedTable returns a copy of a table whose key identifies its rows, or nil. If the sink appends, the
// key is a unique index for which the first row has all values.
func (v *viewer) keyedTable(t *readTable, first []typed.Value) *readTable {
	if keyed, isKnown := v.keyed[t]; isKnown {
		return keyed
	}
	if t.Mode != sqlmodel.Insert {
		v.keyed[t] = t
		return t
	}
	isMissing := func(name string) bool {
		i := sqlmodel.LookUp(t.Table, name)
		return i < 0 || first[i].IsNil() || byname.IsOrigin(name)
	}
	v.keyed[t] = nil
	for _, index := range t.Stored.Unique {
		if index.Whole && !slices.ContainsFunc(index.Columns, isMissing) {
			v.keyed[t] = v.withKey(t, index.Columns)
			break
		}
	}
	return v.keyed[t]
}

func (v *viewer) withKey(t *readTable, names []string) *readTable {
	keyed, table := *t, *t.Table
	table.Columns = slices.Clone(table.Columns)
	for i := range table.Columns {
		table.Columns[i].Key = slices.Contains(names, table.Columns[i].Name)
	}
	keyed.Table, keyed.filler = &table, planning.NewFiller(v.layout, &table)
	return &keyed
}

// valuesOf returns the values that a delivery would store.
func (v *viewer) valuesOf(t *readTable, values []typed.Value) (all []readback.Value) {
	for i, value := range values {
		c := &t.Columns[i]
		isForebays := sqlmodel.IsRest(c) || c.MarksDeleted || byname.IsOrigin(c.Name)
		if c.Key || isForebays {
			continue
		}
		cell, shown := v.cellOf(t, i, value), v.valueOf(t, i, value)
		lacksField := t.Mode == sqlmodel.Insert && v.layout.HasFields && value.IsNil() && !t.filler.HasField(i)
		shown.Unset = !cell.Open && (cell.Unset || lacksField)
		shown.Open = cell.Open || shown.Unset || c.Preserved || t.comparisons[i].opaque
		all = append(all, shown)
	}
	return all
}

// addedValues returns the fields for which the sink would add a column.
func (v *viewer) addedValues(t *readTable, row *sinks.Row) (added []readback.Value) {
	if !v.layout.Target.AddColumns {
		return nil
	}
	unstored := slices.Collect(t.filler.Unstored())
	for _, f := range row.Fields {
		if name := string(f.Name); !f.IsNil() && slices.Contains(unstored, name) && !byname.IsOrigin(name) {
			v.digest.Bytes(0, f.AppendText(nil))
			added = append(added, readback.Value{Column: name, Digest: v.digest.Take(), Text: show(&f.Value)})
		}
	}
	return added
}

func (v *viewer) valueOf(t *readTable, column int, value typed.Value) readback.Value {
	shown := readback.Value{Column: t.Columns[column].Name, Text: "NULL"}
	if !value.IsNil() && value.Class != typed.Unchanged {
		shown.Digest, shown.Text = v.digestOf(t, column, value), show(&value)
	}
	return shown
}

func show(v *typed.Value) string {
	switch v.Class {
	case typed.Text:
		return strconv.Quote(string(v.Bytes))
	case typed.Bytes:
		return fmt.Sprintf("0x%x", v.Bytes)
	}
	return string(v.AppendText(nil))
}

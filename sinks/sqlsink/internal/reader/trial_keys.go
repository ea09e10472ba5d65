package reader

import (
	"context"
	"hash/maphash"
	"slices"

	"forebay/internal/readback"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/generated"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// addKeys adds writes of which only the keys and versions are known.
func (r *trial) addKeys(t *readTable, into *readback.Outcome) error {
	known, err := r.eachKey(t, func(values []typed.Value, deletes bool) error {
		w, err := r.exactWriteOf(t, values, deletes)
		into.Writes = append(into.Writes, w)
		return err
	})
	if !known {
		into.Writes = into.Writes[:0]
	}
	return err
}

// eachKey passes on the key and the version of each row of the current record. It converts each row
// as a delete, because a delete converts only those columns. known is false if one is refused.
func (r *tableSet) eachKey(t *readTable, each func(values []typed.Value, deletes bool) error) (known bool, _ error) {
	if len(sqlmodel.KeyNames(t.Table)) == 0 {
		return true, nil
	}
	for _, from := range r.rows.List {
		deletes := r.layout.Deletes(&from)
		from.Delete = true
		r.chunk.Reset()
		r.chunk.Add(t.filler, &from, 0)
		if r.chunk.Rows[0].Refused != nil {
			return false, nil
		}
		if err := each(r.chunk.Rows[0].Values, deletes); err != nil {
			return false, err
		}
	}
	return true, nil
}

// exactWriteOf is like [keyReader.writeOf], but also sets Exact, a digest of the key's exact
// spelling.
func (r *trial) exactWriteOf(t *readTable, values []typed.Value, deletes bool) (readback.Write, error) {
	w, err := r.keys.writeOf(t, values, deletes)
	if err != nil {
		return w, err
	}
	r.exact.Reset()
	for i := range values {
		if t.Columns[i].Key {
			maphash.WriteComparable(&r.exact, string(values[i].AppendText(nil)))
		}
	}
	w.Exact = r.exact.Sum64()
	// A write that keeps the stored version cannot be ordered among the others.
	if i := t.versionColumn(); i >= 0 && values[i].Class == typed.Unchanged {
		w.Flags |= readback.Unordered
	}
	return w, nil
}

// describeValues notes how much of the stored row a converted row replaces.
func (r *trial) describeValues(w *readback.Write, row *sqlmodel.Row, from *sinks.Row) {
	unchanged := func(v typed.Value) bool { return v.Class == typed.Unchanged }
	replacesAllColumns := r.layout.Target.Absent != sqlmodel.Keep && len(r.layout.Target.Preserve) == 0
	mayGetUnchangedColumn := slices.ContainsFunc(from.Fields, func(f typed.Field) bool { return unchanged(f.Value) })
	switch {
	case w.Is(readback.Yields | readback.SoftDeletes):
		return
	case row.Delete:
		w.Flags |= readback.Whole
		return
	case slices.ContainsFunc(row.Values, unchanged):
		w.Flags |= readback.NeedsRow
	case sqlmodel.KeepsVersion(row):
		w.Flags |= r.snapshotFlags()
	case replacesAllColumns && !mayGetUnchangedColumn:
		w.Flags |= readback.Whole
	}
	for i, bit := range sqlmodel.ColumnBits(sqlmodel.InfoOf(row).Table) {
		v := row.Values[i]
		c := &sqlmodel.InfoOf(row).Table.Columns[i]
		keepsAbsent := v.Class == typed.Absent && c.KeepsAbsent
		if !unchanged(v) && !c.Preserved && !keepsAbsent {
			w.Columns |= bit
		}
	}
}

// uniqueValues returns the row's value in each unique index other than the key. The values must
// already be reduced.
func (r *trial) uniqueValues(t *readTable, values []typed.Value) (all []readback.UniqueValue) {
	if t.Stored == nil {
		return nil
	}
	for i := range t.Stored.Unique {
		if x := &t.Stored.Unique[i]; x.Whole && !x.Covers(t.Table) {
			all = append(all, r.uniqueValue(t, x, values))
		}
	}
	return all
}

func (r *trial) uniqueValue(t *readTable, x *sqlmodel.Index, values []typed.Value) readback.UniqueValue {
	var digest readback.Digest
	digest.Bytes(0, []byte(t.Name))
	for _, name := range x.Columns {
		i := slices.IndexFunc(t.Columns, func(c sqlmodel.Column) bool { return sqlmodel.SameName(c.Name, name) })
		if i < 0 || t.comparisons[i].opaque || t.Columns[i].Preserved {
			return readback.UniqueKept
		}
		switch v := values[i]; v.Class {
		case typed.Null:
			return readback.UniqueNull
		case typed.Absent, typed.Unchanged:
			return readback.UniqueKept
		default:
			digest.Bytes(0, []byte(name))
			t.comparisons[i].add(&digest, &v)
		}
	}
	return readback.UniqueValue(digest.Take())
}

func (r *trial) ScanStored(ctx context.Context, each func(*readback.KeyedRow, []readback.UniqueValue) error) error {
	for _, t := range r.tables {
		if t.Stored == nil {
			continue
		}
		hasValue, hasNull := make([]bool, len(t.Columns)), make([]bool, len(t.Columns))
		err := r.scanTable(ctx, t, "", func(values []typed.Value) error {
			for i := range values {
				isNull := values[i].IsNil()
				hasValue[i] = hasValue[i] || !isNull
				hasNull[i] = hasNull[i] || isNull
			}
			foreign := t.unfilled.First(func(i int) bool { return !values[i].IsNil() && r.loses(t, &t.Columns[i]) })
			return r.keys.emitRow(t, values, func(row *readback.KeyedRow) error {
				row.Foreign = foreign
				return each(row, r.uniqueValues(t, values))
			})
		})
		if err == nil {
			err = r.noteResets(ctx, t, hasValue, hasNull)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// noteResets finds out whether the database has generated all values of a table that an upsert resets.
func (r *trial) noteResets(ctx context.Context, t *readTable, hasValue, hasNull []bool) error {
	isReset := func(i int) bool { return hasValue[i] && r.resets(&t.Columns[i]) }
	if t.unfilled.First(isReset) == "" {
		return nil
	}
	return r.access(ctx, func(reader TableReader) error {
		db, _ := reader.(generated.Source)
		generators, err := generated.Read(ctx, db, t.Stored)
		if t.unfilled.First(func(i int) bool {
			return isReset(i) && !generators.Explains(sqlmodel.StoredOf(&t.Columns[i]), !hasNull[i])
		}) != "" {
			r.resetsOtherValues = true
		}
		return err
	})
}

// ResetsOnlyGenerated implements [readback.Abilities.ResetsOnlyGenerated].
func (r *trial) ResetsOnlyGenerated() bool { return !r.resetsOtherValues }

// loses reports whether a redelivery removes the values of a column that no record fills.
func (r *trial) loses(t *readTable, c *sqlmodel.Column) bool {
	isDeleted := r.emptied[t] && !c.Key && !isFilledBySink(c)
	return isDeleted || r.resets(c)
}

// resets reports whether an upsert overwrites a column that the sink neither maps nor has created.
func (r *trial) resets(c *sqlmodel.Column) bool {
	upsertsFields := r.layout.HasFields && r.layout.Target.Mode == sqlmodel.Upsert
	isSpared := c.Key || c.Version || c.KeepsAbsent
	return upsertsFields && !isSpared && !isFilledBySink(c)
}

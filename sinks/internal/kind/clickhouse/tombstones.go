package clickhouse

import (
	"context"
	"slices"

	"forebay/sinks"
)

// AppliesDeletes says that the deletes of change events may remove rows. The table's engine decides
// that, and there is no deleteOnNil.
func (*Settings) AppliesDeletes() (onNil, ofEvents bool) { return false, true }

// apply is [bulk.Config.Apply]. It gives a row for Debezium's tombstone, if the table can delete by
// it. That matters once Kafka has compacted away the delete before it. Deletes keep all their fields,
// which they would not under [sinks.Rows.Keyed].
func (k *sink) apply(ctx context.Context, m sinks.Mapper, rec *sinks.Record, rows *sinks.Rows) (refused, err error) {
	t := k.table
	if rec.Value != nil || t.replacing == nil || !t.replacing.takesTombstones {
		return sinks.ApplyAll(ctx, m, rec, rows)
	}
	keyed := *rows
	keyed.Keyed = true
	keyed.Key = make([]bool, len(m.Columns()))
	for _, at := range t.replacing.keys {
		c := &t.columns[at]
		keyed.KeyNames = append(keyed.KeyNames, c.name)
		if c.cell >= 0 {
			keyed.Key[c.cell] = true
		}
	}
	refused, err = sinks.ApplyAll(ctx, m, rec, &keyed)
	if refused != nil || len(keyed.List) > 0 && !t.replacing.namesRow(&keyed.List[0]) {
		return sinks.ApplyAll(ctx, m, rec, rows)
	}
	rows.List = keyed.List
	return nil, err
}

// namesRow tells whether a row has a value for each column of the table's keys.
func (r *replacing) namesRow(row *sinks.Row) bool {
	_, err := r.table.place(row)
	return err == nil && !slices.ContainsFunc(r.keys, func(at int) bool { return r.table.values[at].IsNil() })
}

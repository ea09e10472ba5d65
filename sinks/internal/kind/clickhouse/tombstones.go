package clickhouse

import (
	"context"
	"errors"
	"slices"

	"forebay/sinks"
)

// DeleteRules implements [sinks.DeleteSettings]. The table's engine decides whether the deletes of
// change events remove rows.
func (*Settings) DeleteRules() sinks.DeleteRules { return sinks.DeleteRules{OfEvents: true} }

var errUnnamedRow = errors.New("the tombstone does not identify a row, because its key is missing a column of the table's keys or TTL; " +
	`order the table by the record's key, or filter out tombstones with when = 'op != "d"'`)

// apply is [bulk.Config.Apply].
func (k *sink) apply(ctx context.Context, m sinks.Mapper, rec *sinks.Record, rows *sinks.Rows) (refused, err error) {
	return k.table.apply(ctx, m, rec, rows)
}

// apply maps a record, and returns a row for a tombstone if the table can apply it as a delete. For
// Debezium, that matters once Kafka has compacted away the delete event that precedes the
// tombstone. Delete events keep all their fields, which they would not under [sinks.Rows.Keyed]. A
// decoded record always gets the fields of its key, as its tombstone will.
func (t *table) apply(ctx context.Context, m sinks.Mapper, rec *sinks.Record, rows *sinks.Rows) (refused, err error) {
	needsKey := rec.Value == nil || t.decodes
	if !needsKey || t.replacing == nil || !t.replacing.takesTombstones {
		return sinks.ApplyAll(ctx, m, rec, rows)
	}
	keyed := *rows
	keyed.Keyed = true
	keyed.DeleteOnNil = t.decodes
	keyed.Key = make([]bool, len(m.Columns()))
	for _, at := range t.replacing.keys {
		c := &t.columns[at]
		keyed.KeyNames = append(keyed.KeyNames, c.name)
		if c.cell >= 0 {
			keyed.Key[c.cell] = true
		}
	}
	refused, err = sinks.ApplyAll(ctx, m, rec, &keyed)
	if len(keyed.List) > 0 && keyed.List[0].Op == sinks.OpDelete && !t.replacing.namesRow(&keyed.List[0]) {
		keyed.List = keyed.List[:0]
		refused = errUnnamedRow
	}
	if refused != nil && !t.decodes { // the preceding delete event has already deleted the row
		return sinks.ApplyAll(ctx, m, rec, rows)
	}
	rows.List = keyed.List
	return refused, err
}

// namesRow reports whether a row has a value for each column of the table's keys.
func (r *replacing) namesRow(row *sinks.Row) bool {
	err := r.table.place(row)
	return err == nil && !slices.ContainsFunc(r.keys, func(at int) bool { return r.table.values[at].IsNil() })
}

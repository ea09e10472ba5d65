package writer

import (
	"cmp"
	"slices"

	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// rowOrder lets rows overtake a row that may be waiting for its parent, and can restore their
// original order. The zero value is ready to use.
type rowOrder struct {
	// positions has the original position of each row. It is nil until a row has failed.
	positions map[*sqlmodel.Row]int
	isChanged bool
}

// postpone moves the first row behind the rows of other tables and partitions, and reports whether
// there are any. Those rows may include the parent that its foreign key refers to. The order within
// each table and each partition is preserved.
//
// The row is not moved past a change event that updates or deletes a row, because the result of
// such an event can depend on the rows before it, and can affect the rows after it.
func (o *rowOrder) postpone(rows []*sqlmodel.Row) bool {
	if o.positions == nil {
		o.positions = make(map[*sqlmodel.Row]int, len(rows))
		for i, row := range rows {
			o.positions[row] = i
		}
	}
	type source struct {
		topic     string
		partition int32
	}
	first := sqlmodel.InfoOf(rows[0])
	tables, sources := map[*sqlmodel.Table]bool{first.Table: true}, map[source]bool{}
	var held []*sqlmodel.Row
	ahead := rows[:0]
	for _, row := range rows {
		info := sqlmodel.InfoOf(row)
		if info.KeepsPosition && info.ID != first.ID {
			break
		}
		if from := (source{info.ID.Topic, info.ID.Partition}); tables[info.Table] || sources[from] {
			tables[info.Table] = true
			sources[from] = true
			held = append(held, row)
		} else {
			ahead = append(ahead, row)
		}
	}
	copy(rows[len(ahead):], held)
	o.isChanged = o.isChanged || len(ahead) > 0
	return len(ahead) > 0
}

// restore returns the rows to their original order, and reports whether another row is now first.
func (o *rowOrder) restore(rows []*sqlmodel.Row) bool {
	if !o.isChanged {
		return false
	}
	first := rows[0]
	slices.SortFunc(rows, func(a, b *sqlmodel.Row) int { return cmp.Compare(o.positions[a], o.positions[b]) })
	o.isChanged = false
	return rows[0] != first
}

package sqlmodel

import (
	"forebay/sinks"
	"forebay/sinks/mapping"
)

// SharesMapper reports whether all sessions must use the same mapper, because it cannot be cloned.
func (l *Layout) SharesMapper() bool {
	return l.Mapper != nil && mapping.Cloner(l.Mapper) == nil
}

// OwnMapper returns a copy of the mapper for another goroutine. It returns the shared mapper if
// that cannot be cloned.
func (l *Layout) OwnMapper() sinks.Mapper {
	if clone := mapping.Cloner(l.Mapper); clone != nil {
		return clone()
	}
	return l.Mapper
}

// NewRows returns the value that tells the mapper which rows the sink needs, and receives them.
// only is the table to which all rows are written, or nil if there is no single known table.
func (l *Layout) NewRows(only *Table) *sinks.Rows {
	rows := &sinks.Rows{
		Keyed: l.Target.Mode == Upsert, DeleteOnNil: l.Target.DeleteOnNil, ColumnsOnly: l.IsMapped, FillsRest: true,
		KeyNames: l.Target.Key, Key: make([]bool, len(l.Columns)),
	}
	for i := range l.Columns {
		rows.Key[i] = l.Columns[i].Key
	}
	l.DeleteVersion.Request(rows)
	if only == nil || len(l.Target.Key) > 0 {
		return rows
	}
	for _, c := range only.Columns {
		if c.Key {
			rows.KeyNames = append(rows.KeyNames, FieldName(&c))
		}
		if c.Key && c.binding.Cell > 0 {
			rows.Key[c.binding.Cell-1] = true
		}
	}
	return rows
}

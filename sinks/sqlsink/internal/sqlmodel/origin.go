package sqlmodel

import (
	"slices"
	"strings"

	"forebay/sinks/internal/audited"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/mapped"
)

// OriginIn finds the columns of a table that identify the record from which a row came. The slice
// must begin with the mapping's columns.
func (l *Layout) OriginIn(columns []Column) audited.Origin {
	if !l.IsMapped {
		return audited.Origin{Receiver: -1, Topic: ColTopic, Partition: ColPartition, Offset: ColOffset, Prefixed: true}
	}
	names := NamesOf(columns)
	return audited.LocateOrigin(l.Mapping, func(name string) int {
		if i := slices.IndexFunc(l.Mapping.Columns, func(c mapped.Column) bool { return c.Name == name && c.Expression != "" }); i >= 0 {
			return i
		}
		// The name is _topic, _partition or _offset. A table that the user has created may lack these
		// columns, so a column that the mapping lists for the same purpose takes precedence.
		isListed := l.Mapping.ColumnOf(strings.TrimPrefix(name, "_")) >= 0
		if i := byname.LookUp(names, name); i >= 0 && !isListed && columns[i].binding.Expression == "" {
			return i
		}
		return -1
	})
}

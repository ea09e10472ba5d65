package sqlsink

import (
	"slices"
	"strings"

	"forebay/sinks/internal/audited"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/mapped"
)

// originIn finds the columns of a table that name a row's record. The columns must begin with those
// of the mapping.
func (l *layout) originIn(columns []Column) audited.Origin {
	if !l.mapped {
		return audited.Origin{Receiver: -1, Topic: colTopic, Partition: colPartition, Offset: colOffset, Prefixed: true}
	}
	names := namesOf(columns)
	return audited.LocateOrigin(l.described, func(name string) int {
		if i := slices.IndexFunc(l.described.Columns, func(c mapped.Column) bool { return c.Name == name && c.Expression != "" }); i >= 0 {
			return i
		}
		// The name is _topic, _partition or _offset. A table that the user has created may lack these
		// columns, so a column that the mapping lists for the same purpose takes precedence.
		isListed := l.described.ColumnOf(strings.TrimPrefix(name, "_")) >= 0
		if i := byname.LookUp(names, name); i >= 0 && !isListed && columns[i].expression == "" {
			return i
		}
		return -1
	})
}

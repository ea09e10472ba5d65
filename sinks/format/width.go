package format

import (
	"cmp"
	"fmt"
	"unsafe"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/mapping"
)

const valueBytes = int(unsafe.Sizeof(typed.Value{}))

// outgrowsRoom tells whether the rows of a record are too large for a job, once each has all
// columns of the table.
func (f *Format) outgrowsRoom(rows *sinks.Rows) bool {
	size := len(rows.List) * len(f.watched) * valueBytes
	return rows.Room > 0 && size > rows.Room
}

// countNestedParts counts the members, elements, keys and values in the types of all columns.
func (f *Format) countNestedParts() int {
	if f.schema == nil || f.watched == nil || f.followsAvro() {
		return 0
	}
	return len(f.schema.Types()) - f.schema.Width()
}

// checkNestedSize bounds the rows of a record as Parquet holds them. A member of a struct takes
// memory even if it is absent, which the mapping has not counted.
func (f *Format) checkNestedSize(rows *sinks.Rows) (refused error) {
	if f.nestedParts == 0 || len(rows.List) < 2 {
		return nil
	}
	// Each byte of a document begins at most one struct.
	structs := len(rows.List)
	for i := range rows.List {
		for k := range rows.List[i].Cells {
			structs += len(rows.List[i].Cells[k].Bytes)
		}
	}
	room := cmp.Or(rows.Room, mapping.MaxGrowth)
	if structs*f.nestedParts <= room {
		return nil
	}
	var packed []byte
	for i := 0; i < len(rows.List) && room >= 0; i++ {
		packed, refused = f.schema.Append(packed[:0], &rows.List[i])
		if refused != nil {
			return nil //nolint:nilerr // encoding stops at this row too, and gives the reason
		}
		room -= len(packed)
	}
	switch {
	case room >= 0:
		return nil
	case rows.Room > 0:
		return sinks.ErrNoRoom
	}
	return fmt.Errorf("%w: %d rows require more than %d MiB when all struct members are included: send fewer items per record",
		mapping.ErrBudget, len(rows.List), mapping.MaxGrowth>>20)
}

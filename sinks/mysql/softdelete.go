package mysql

import (
	"context"
	"slices"
	"strings"

	"forebay/internal/typed"
	"forebay/sinks/sqlsink"
)

// markDeleted is Write for the soft deletes at the front of rows.
func (c *conn) markDeleted(ctx context.Context, s *statements, rows []*sqlsink.Row) (n int, err error) {
	most := min(len(rows), maxDeletes)
	if detailOf(s.Stored).ordered { // one statement updates in the order of an index
		most = 1
	}
	room := min(statementBytes, c.maxPacket/2)
	var conditions, versions []string
	var lastVersion *sqlsink.Value
	for ; n < most && rows[n].Delete; n++ {
		row := rows[n]
		condition := string(s.appendRow(nil, row))
		room -= 3 * len(condition) // with a version, it appears twice
		versioned := s.version >= 0 && !row.Values[s.version].IsNil()
		if (n > 0 && room < 0) || (versioned && lastVersion != nil && !rises(lastVersion, &row.Values[s.version])) {
			break
		}
		conditions = append(conditions, condition)
		if versioned {
			lastVersion = &row.Values[s.version]
			versions = append(versions, " WHEN "+condition+" THEN "+string(s.appendCell(nil, row, s.version)))
		}
	}
	sets := quote(s.Columns[s.flag].Name) + "=TRUE"
	if len(versions) > 0 {
		slices.Reverse(versions) // the last delete of a key has its greatest version
		name := quote(s.Columns[s.version].Name)
		sets += "," + name + "=CASE" + strings.Join(versions, "") + " ELSE " + name + " END"
	}
	_, err = c.send(ctx, []byte("UPDATE "+s.name+" SET "+sets+" WHERE "+strings.Join(conditions, " OR ")))
	return n, err
}

// rises tells whether the version next is known to be at least the one before.
func rises(before, next *sqlsink.Value) bool {
	counts := next.Class == typed.Int || next.Class == typed.Time || next.Class == typed.Local
	return counts && next.Class == before.Class && next.Int >= before.Int
}

package postgres

import (
	"math/rand/v2"

	"forebay/sinks/sqlsink"
)

// truncateEvery is the average number of bytes that pass through a stage between two truncations.
// Nothing else reclaims the space of deleted rows, which each later statement has to read past. The
// planner assumes ten pages for any smaller stage, so this size rarely affects a plan.
const truncateEvery = 64 << 10

// emptyStageSQL returns the statement that removes rows from a stage after they have been applied.
func emptyStageSQL(stage string, rows []*sqlsink.Row) string {
	if truncationDue(rows) {
		return "TRUNCATE " + stage
	}
	return "DELETE FROM " + stage
}

// truncationDue decides at random, in proportion to the size of the rows. A counter could not track
// a stage, because each transaction may run in another session of the server.
func truncationDue(rows []*sqlsink.Row) bool {
	const rowOverhead, valueOverhead = 32, 8
	left := rand.IntN(truncateEvery)
	for _, row := range rows {
		left -= rowOverhead
		for i := range row.Values {
			left -= valueOverhead + len(row.Values[i].Bytes)
		}
		if left < 0 {
			return true
		}
	}
	return false
}

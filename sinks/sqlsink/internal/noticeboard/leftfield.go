package noticeboard

import (
	"time"

	"forebay/sinks/internal/fieldwatch"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// WarnOfLeftField raises a notice if a column keeps the values of a field that has left the events.
func (b *Board) WarnOfLeftField(t *sqlmodel.Table, field string) {
	if column := planning.StaleColumn(t, field); column != "" {
		b.raise(fieldwatch.Notice(t.Name, column, field), basis{}, time.Time{})
	}
}

package postgres

import "forebay/sinks/sqlsink"

// OwnRowsSQL names a table for a truncate event. A table that inherits from it has its own topic
// and its own event, and may already have newer rows. A partitioned table has no rows of its own.
func (c *conn) OwnRowsSQL(t *sqlsink.Table) string {
	if d, ok := t.Stored.Detail.(*detail); ok && d.partitioned {
		return c.Qualify(t.Name)
	}
	return "ONLY " + c.Qualify(t.Name)
}

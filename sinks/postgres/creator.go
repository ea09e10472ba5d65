package postgres

import "forebay/sinks/sqlsink"

// CreateSQL implements [sqlsink.Creator].
func (d *dialect) CreateSQL(t *sqlsink.Table) string { return (&conn{dialect: d}).CreateSQL(t) }

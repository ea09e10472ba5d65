package mysql

import "forebay/sinks/sqlsink"

// CreateSQL implements [sqlsink.Creator]. MySQL and MariaDB each read only their own collation.
func (*dialect) CreateSQL(t *sqlsink.Table) string {
	return (&conn{collation: "/*!80017 utf8mb4_0900_bin */ /*M! utf8mb4_nopad_bin */"}).CreateSQL(t)
}

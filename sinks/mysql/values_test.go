package mysql

import (
	"testing"

	"forebay/internal/test/typetable"
	"forebay/sinks"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

func typeTable(t *testing.T, d *sqltest.DB) {
	conn, err := d.SQL.Conn(t.Context())
	sqltest.Must(t, err)
	defer func() { _ = conn.Close() }()
	_, err = conn.ExecContext(t.Context(), "SET time_zone = '+00:00'")
	sqltest.Must(t, err)
	for _, b := range typetable.For("mysql") {
		target := sqlsink.Target{Table: b.Name, Mode: sqlsink.Insert, Create: true, Types: b.Own}
		sink, err := sqlsink.NewServer(d.Config(d.Addr, d.Space, target, sinks.Env{Mapper: b.Mapper(t)}))
		sqltest.Must(t, err)
		b.CheckSQL(t, sink, conn, "CAST(%s AS CHAR)")
	}
}

package postgres

import (
	"testing"

	"forebay/internal/test/typetable"
	"forebay/sinks"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

func typeTable(t *testing.T, d *sqltest.DB) {
	d.Exec(t, "CREATE TYPE public.mood AS ENUM ('sad', 'glad')", "CREATE DOMAIN public.price AS numeric(12,2) CHECK (VALUE > 0)")
	conn, err := d.SQL.Conn(t.Context())
	sqltest.Must(t, err)
	defer func() { _ = conn.Close() }()
	_, err = conn.ExecContext(t.Context(), "SET TimeZone = 'UTC'")
	sqltest.Must(t, err)
	for _, b := range typetable.For("postgres") {
		target := sqlsink.Target{Table: b.Name, Mode: sqlsink.Insert, Create: true, Types: b.Own}
		sink, err := sqlsink.NewServer(d.Config(d.Addr, d.Space, target, sinks.Env{Mapper: b.Mapper(t)}))
		sqltest.Must(t, err)
		b.CheckSQL(t, sink, conn, "%s::text")
	}
}

package sqlite

import (
	"database/sql"
	"strings"
	"testing"

	"forebay/sinks"
	"forebay/sinks/sqlsink/sqltest"
)

func TestTwoGatewaysShareAPattern(t *testing.T) {
	for name, test := range sqltest.GatewayCases() {
		t.Run(name, func(t *testing.T) {
			path := dbPath(t)
			test(sqltest.Gateways{
				New: func(t *testing.T, table string, n *sinks.Neighbours) sinks.Sink {
					return newSink(t, Config{Path: path, Table: table, Create: true, Shared: true, Neighbours: n})
				},
				Exec: func(t *testing.T, statement string) {
					db, err := sql.Open("sqlite", path)
					sqltest.Must(t, err)
					defer db.Close()
					_, err = db.ExecContext(t.Context(), statement)
					sqltest.Must(t, err)
				},
				Expect: func(t *testing.T, query, want string) {
					t.Helper()
					expect(t, path, query, strings.ReplaceAll(want, " ", "\n"))
				},
			}, t)
		})
	}
}

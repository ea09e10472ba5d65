package sqlite

import (
	"testing"

	"forebay/internal/test/debezium"
	"forebay/sinks/mapping"
)

func TestRecordedChangeEvents(t *testing.T) {
	for _, connector := range []string{"schemas", "bare"} {
		t.Run(connector, func(t *testing.T) {
			path := dbPath(t)
			// SQLite has no NaN.
			source := mapping.Config{Unwrap: "debezium", Columns: []mapping.Column{{Name: "ratio", Type: "string"}}}
			if connector == "bare" {
				source.Columns = []mapping.Column{{Name: "price", Type: "decimal(12,2)"}, {Name: "day", Type: "date"}}
				run(t, path, "CREATE TABLE things (id INTEGER PRIMARY KEY, qty INTEGER, price TEXT, day TEXT, body TEXT, data BLOB)")
			}
			program, err := mapping.Compile(source)
			if err != nil {
				t.Fatal(err)
			}
			sink := newSink(t, Config{Path: path, Table: "things", Mode: Upsert, Create: true, Mapper: program})
			open(t, sink, identity(1, 1))
			if refused := deliver(t, sink, batch(1, 1, debezium.Recorded(t, connector, "usual")...)); len(refused) > 0 {
				t.Errorf("refused %v", refused)
			}
			expect(t, path, "SELECT concat_ws('|', id, qty, price, day, length(body), length(data)) FROM things ORDER BY id",
				"1|7|20.00|2026-03-01|9|3\n2|-2147483648|-9999999999.99|0001-01-01|0|0\n5|2|2400|2400\n6|0\n7|0|9999-12-31")
		})
	}
}

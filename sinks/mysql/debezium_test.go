package mysql

import (
	"testing"

	"forebay/internal/record"
	"forebay/internal/test/debezium"
	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

// changeEvents replays what a real Debezium has written, into tables that the sink makes.
func changeEvents(t *testing.T, d *sqltest.DB) {
	open := func(target sqlsink.Target, value string) sinks.Sink {
		program, err := mapping.Compile(mapping.Config{Unwrap: "debezium", Value: value})
		sqltest.Must(t, err)
		target.Mode, target.Create = sqlsink.Upsert, true
		sink, err := sqlsink.NewServer(d.Config(d.Addr, d.Space, target, sinks.Env{Mapper: program}))
		sqltest.Must(t, err)
		t.Cleanup(func() { _ = sink.Close() })
		return sqltest.Open(t, sink, 1, 1)
	}
	events := debezium.Recorded(t, "schemas", "usual")
	sink := open(sqlsink.Target{Table: "{topic}", Version: "_offset"}, "")
	sqltest.Deliver(t, sink, 1, 1, events, 1, 4) // MySQL has no NaN and no infinite times

	// Row 3 is made again. Then its delete, its tombstone and the old row 1 are redriven.
	again := events[2]
	again.Offset = 99
	sqltest.Deliver(t, sink, 1, 2, []record.Record{again, events[8], events[9], events[0]})
	d.Expect(t, `SELECT id, price, JSON_EXTRACT(prices, '$[1]'), LENGTH(body) FROM "schemas.public.usual" ORDER BY 1`,
		"1|20.00|-0.01|9 3|NULL|NULL|NULL 5|NULL|NULL|2400 6|NULL|NULL|NULL")

	// An update takes row 5 out of the filter, and row 4 is deleted.
	sqltest.Deliver(t, open(sqlsink.Target{Table: "filtered", DeleteOnNil: true}, "row.qty in [1, 4, 7] ? value : nil"), 1, 1, events)
	d.Expect(t, "SELECT id FROM filtered", "1")
}

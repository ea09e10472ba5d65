package postgres

import (
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/internal/test/debezium"
	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

// changeEvents replays what a real Debezium has written, and runs the statements that caused it.
func changeEvents(t *testing.T, d *sqltest.DB) {
	d.Exec(t, debezium.SQL(t, "source", debezium.Table, debezium.First, debezium.Changes))
	open := func(t *testing.T, target sqlsink.Target, columns ...mapping.Column) sinks.Sink {
		program, err := mapping.Compile(mapping.Config{Unwrap: "debezium", Columns: columns})
		sqltest.Must(t, err)
		sink, err := settingsFor(d.Addr, d.Space, target).New(sinks.Env{Mapper: program})
		sqltest.Must(t, err)
		t.Cleanup(func() { _ = sink.Close() })
		return sqltest.Open(t, sink, 1, 1)
	}
	upsert := func(table string) sqlsink.Target {
		return sqlsink.Target{Table: table, Mode: sqlsink.Upsert, Create: true}
	}
	// A cut at 6 parts the values in TOAST from the update that leaves them out.
	for name, cut := range map[string]int{"schemas_whole": 1, "schemas_usual": 1, "bare_whole": 6, "bare_usual": 6, "texts_usual": 9} {
		t.Run(name, func(t *testing.T) {
			connector, table, _ := strings.Cut(name, "_")
			d.Exec(t, debezium.SQL(t, name, debezium.Table))
			sink, events := open(t, upsert(name)), debezium.Recorded(t, connector, table)
			sqltest.Deliver(t, sink, 1, 1, events[:cut])
			sqltest.Deliver(t, sink, 1, 2, events[cut:])
			d.Expect(t, debezium.Differences("source", name), "")
		})
	}
	usual := debezium.Recorded(t, "schemas", "usual")
	t.Run("NewTable", func(t *testing.T) {
		sqltest.Deliver(t, open(t, upsert("made")), 1, 1, usual)
		d.Expect(t, `SELECT count(*), count(s.id) FROM made m LEFT JOIN source s ON (m.id, m.price, m.wall, m.span, m.days, m.body, m.ref)
			IS NOT DISTINCT FROM (s.id, s.price, s.wall, s.span, s.days, s.body, s.ref)`, "5|5")
	})
	t.Run("NoStoredValue", func(t *testing.T) {
		sqltest.Deliver(t, open(t, upsert("late")), 1, 1, usual[6:], 6)
		d.Expect(t, "SELECT id FROM late ORDER BY 1", "1 6")
	})
	t.Run("Version", func(t *testing.T) {
		target := upsert("newer")
		target.Version = "lsn"
		sqltest.Deliver(t, open(t, target, mapping.Column{Name: "lsn", Value: "source.lsn"}), 1, 1, []record.Record{usual[7], usual[0], usual[2], usual[8], usual[9]})
		d.Expect(t, "SELECT id, price::text FROM newer", "1|20.00")
	})
	t.Run("Append", func(t *testing.T) {
		sqltest.Deliver(t, open(t, sqlsink.Target{Table: "history", Mode: sqlsink.Insert, Create: true}), 1, 1, usual, 6)
		d.Expect(t, "SELECT _op || id FROM history ORDER BY _offset", "r1 c2 c3 c4 c7 c5 u1 d3 c6 d4")
	})
	t.Run("Rare", func(t *testing.T) {
		target := upsert("rare")
		target.Types = map[string]string{"bits": "bit(10)"}
		sqltest.Deliver(t, open(t, target), 1, 1, debezium.Recorded(t, "schemas", "rare"), 1)
		d.Expect(t, "SELECT concat_ws('|', id, bits, blobs[1], docs[1]->'a', clocks, ever, midnight) FROM rare",
			`1.5|0100000011|\x01|1|{13:14:15.123}|-infinity|24:00:00`)
	})
}

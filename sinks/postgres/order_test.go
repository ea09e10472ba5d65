package postgres

import (
	"fmt"
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/internal/test/testserver"
	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

// openCopy opens a sink that applies Debezium's events to the tables of a pattern.
func openCopy(t *testing.T, d *sqltest.DB, target sqlsink.Target, id sinks.Identity) sinks.Sink {
	t.Helper()
	program, err := mapping.Compile(mapping.Config{Unwrap: "debezium"})
	sqltest.Must(t, err)
	target.Mode, target.Create, target.AddColumns = sqlsink.Upsert, true, true
	sink, err := sqlsink.NewServer(d.Config(d.Addr, d.Space, target, sinks.Env{Mapper: program}))
	sqltest.Must(t, err)
	t.Cleanup(func() { _ = sink.Close() })
	sqltest.Must(t, sink.Open(t.Context(), id))
	return sink
}

// changesOf returns a change event for each line of the form "SCHEMA.TABLE OP ID UP".
func changesOf(lines ...string) []record.Record {
	const row = `"type":"struct","optional":true,"fields":[{"field":"id","type":"int32"},{"field":"up","type":"int32"}]`
	const schema = `{"type":"struct","fields":[{` + row + `,"field":"before"},{` + row + `,"field":"after"},{"field":"op","type":"string"}]}`
	recs := make([]record.Record, len(lines))
	for i, line := range lines {
		words := strings.Fields(line)
		from, table, _ := strings.Cut(words[0], ".")
		values := fmt.Sprintf(`{"id":%s,"up":%s}`, words[2], words[3])
		recs[i] = record.Record{
			Topic: words[0], Offset: int64(i), Key: fmt.Appendf(nil, `{"id":%s}`, words[2]),
			Value: fmt.Appendf(nil, `{"schema":%s,"payload":{"before":%s,"after":%[2]s,"source":{"db":"d","schema":%q,"table":%q},"op":%q}}`,
				schema, values, from, table, words[1]),
		}
	}
	return recs
}

func TestTheSearchForARefusedRowKeepsTheOrderOfChanges(t *testing.T) {
	f := flavor(testserver.Postgres(t, quick()))
	for name, c := range map[string]struct {
		events  []string
		refused []int64
		want    string
	}{
		"children before their parents are inserted": {
			events: []string{"s.items c 500 50", "s.orders c 50 5", "s.customers c 5 0"},
			want:   "5|50|500",
		},
		"a delete does not overtake an insert": {
			events: []string{
				"s.items c 500 50", "s.orders c 50 5", "s.customers c 5 0", "s.items d 500 50", "s.orders d 50 5", "s.customers d 5 0",
				"s.customers c 6 0", "s.orders c 60 6", "s.items c 600 60",
			},
			want: "6|60|600",
		},
		"orphans do not displace the rows that arrive in order": {
			events:  []string{"s.customers c 6 0", "s.items c 500 50", "s.orders c 50 5", "s.orders c 60 6", "s.items c 600 60"},
			refused: []int64{1, 2},
			want:    "6|60|600",
		},
		"a cascade does not overtake the update that moves its row": {
			events: []string{
				"s.customers c 1 0", "s.customers c 2 0", "s.orders c 10 1", "s.items c 100 10",
				"s.orders c 90 9", "s.orders u 10 2", "s.customers d 1 0",
			},
			refused: []int64{4},
			want:    "2|10|100",
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := f.New(t)
			d.Exec(t, "CREATE TABLE customers (id int PRIMARY KEY, up int)",
				"CREATE TABLE orders (id int PRIMARY KEY, up int REFERENCES customers ON DELETE CASCADE)",
				"CREATE TABLE items (id int PRIMARY KEY, up int REFERENCES orders ON DELETE CASCADE)")
			sink := openCopy(t, d, sqlsink.Target{Table: "{source.table}"}, sqltest.Identity(1, 1))
			sqltest.Deliver(t, sink, 1, 1, changesOf(c.events...), c.refused...)
			d.Expect(t, "SELECT c.id, o.id, i.id FROM customers c FULL JOIN orders o ON o.up = c.id FULL JOIN items i ON i.up = o.id", c.want)
		})
	}
}

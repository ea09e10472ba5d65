package sqltest

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"forebay/internal/readback"
	"forebay/internal/readback/readbacktest"
	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/sinktest"
	"forebay/sinks/sqlsink"
)

// readBack finds rows that were deleted, repeated and changed by hand.
func readBack(t *testing.T, d *DB) {
	recs := append(Lines("a", "b", "c", "", "\x00\xff"), sinktest.Records(5, 20)...)
	Deliver(t, Open(t, d.Sink(t, Raw()), 1, 1), 1, 1, recs)
	const columns = `topic, "partition", "offset", "timestamp", "key", "value", headers`
	d.Exec(t, `DELETE FROM raw WHERE "offset" = 0`, `UPDATE raw SET "key" = '' WHERE "offset" = 2`,
		`INSERT INTO raw (`+columns+`) SELECT `+columns+` FROM raw WHERE "offset" = 1`)
	if got := readbacktest.Unmatched(t, d.Sink(t, Raw()).(readback.Source), recs); !slices.Equal(got, []int64{0, 1, 2}) {
		t.Errorf("offsets %v differ, want 0, 1 and 2", got)
	}
}

// rewritten lists values that a column stores in another form. The first two of a type differ.
func rewritten(kind string) map[string][]string {
	times := []string{"2024-02-29T23:59:59.9996+02:00", "1999-01-01T00:00:00.5Z", "2024-01-01T00:00:00.5Z", "1960-01-01T13:00:00.1235Z"}
	numbers := []string{"1.005", "-2.5", "-0.001", "12e3", "0.30000000000000004", "-0", "1234567.891"}
	documents := []string{`{"b": 1.50, "a":"\u00e9", "b":1e2}`, `[9007199254740993, 0.1234567890123456789, -0, -0.0, 1e30, 1.0, 18446744073709551615]`, `null`}
	types := map[string][]string{
		"decimal(12,2)": numbers, "decimal(12)": numbers, "numeric": numbers, "real": numbers, "float": numbers, "double precision": numbers,
		"char(5)": {"a", " a", "b ", ""}, "varchar(5)": {"a", "a ", ""}, "date": times, "json": documents, "boolean": {"1", "0"},
	}
	maps.Copy(types, map[string]map[string][]string{
		"postgres": {
			"timestamptz": times, "timestamp(0)": times, "timestamptz(3)": times, "jsonb": documents,
			"time(3)": {"8:05", "08:05:00.12345", "23:59:59.9996"}, "interval": {"90 minutes", "P1Y2M"}, "inet": {"192.0.2.1/32", "2001:DB8:0::1"},
			"int[]": {"{ 1, 02 }", "{}"}, "timetz": {"8:05+1", "08:06"},
			"uuid": {"A0EEBC999C0B4EF8BB6D6BB9BD380A11", "{a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a12}"},
		},
		"mysql": {
			"time(3)": {"08:05:00", "08:05:00.120000"}, "year": {"26", "1999"}, "enum('a','b')": {"b ", "a"}, "set('a','b')": {"b,a", "b,b", ""},
			"datetime": times, "datetime(3)": times, "binary(4)": {"a", "b"}, "bit(9)": {"300", "1"}, "bigint unsigned": {"1", "2"},
		},
	}[kind])
	return types
}

// readBackTypes: a column's type raises no false alarm, and hides no other value.
func readBackTypes(t *testing.T, d *DB) {
	types := rewritten(d.Kind.Name)
	for i, typ := range slices.Sorted(maps.Keys(types)) {
		target, recs := Raw(), Lines(types[typ]...)
		target.Table, target.Types = fmt.Sprint("t", i), map[string]string{"v": typ}
		sink := Open(t, d.Sink(t, target, "p=partition", "o=offset", "v=value"), 1, 1)
		Deliver(t, sink, 1, 1, recs)
		Must(t, sink.Close())
		if got := readbacktest.Unmatched(t, sink.(readback.Source), recs); got != nil {
			t.Errorf("%s: offsets %v differ", typ, got)
		}
		recs[0].Value = recs[1].Value
		if readbacktest.Unmatched(t, sink.(readback.Source), recs[:1]) == nil {
			t.Errorf("%s: another value passes as equal", typ)
		}
	}
}

// FindsKeys checks that a lookup finds the row of a key in each column type, alone and as a part of the
// key, although the column may store the key in another form. A float or a padded binary may need a scan.
func FindsKeys(t *testing.T, types map[string][]string, newSink func(sqlsink.Target, sinks.Env) (sinks.Sink, error)) {
	program, err := mapping.Compile(mapping.Config{Columns: []mapping.Column{{Name: "p", Value: "partition"}, {Name: "o", Value: "offset"}, {Name: "v", Value: "string(value)"}}})
	Must(t, err)
	for i, typ := range slices.Sorted(maps.Keys(types)) {
		for _, key := range [][]string{{"v"}, {"p", "v"}} {
			t.Run(fmt.Sprint(typ, key), func(t *testing.T) {
				target := sqlsink.Target{Table: fmt.Sprint("keys", i, "_", len(key)), Mode: sqlsink.Upsert, Key: key, Create: true, Types: map[string]string{"v": typ}}
				recs := Lines(types[typ]...)
				sink, err := newSink(target, sinks.Env{Mapper: program})
				Must(t, err)
				t.Cleanup(func() { _ = sink.Close() })
				Deliver(t, Open(t, sink, 1, 1), 1, 1, recs)
				source, batch := sink.(readback.Source), sinktest.NewBatch(1, 1, recs)
				readbacktest.Finds(t, source, "equal", batch)
				if mayScan := slices.Contains([]string{"real", "float", "double precision", "binary(4)"}, typ); !mayScan && !readbacktest.FindsByKey(t, source, batch) {
					t.Error("a key has no locator")
				}
			})
		}
	}
}

func readBackKeys(t *testing.T, d *DB) {
	types := rewritten(d.Kind.Name)
	delete(types, "json") // it cannot be a key
	FindsKeys(t, types, func(target sqlsink.Target, env sinks.Env) (sinks.Sink, error) {
		return sqlsink.NewServer(d.Config(d.Addr, d.Space, target, env))
	})
}

// Package dumptest tests the SQL sinks with tables that have the schema of their source, as after a dump
// without rows. The source's tables decide whether a copy is correct.
package dumptest

import (
	"database/sql"
	"fmt"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"forebay/internal/readback"
	"forebay/internal/readback/readbacktest"
	"forebay/internal/record"
	"forebay/internal/test/debezium"
	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/registry/registrytest"
	"forebay/sinks/sinktest"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

// Copy is a database that receives change events.
type Copy struct {
	// DB needs only its SQL.
	*sqltest.DB
	New func(sqlsink.Target, sinks.Env) (sinks.Sink, error)
}

// OnServer returns a copy in an empty schema or database.
func OnServer(t *testing.T, f *sqltest.Flavor) Copy {
	d := f.New(t)
	return Copy{d, func(target sqlsink.Target, env sinks.Env) (sinks.Sink, error) {
		return sqlsink.NewServer(d.Config(d.Addr, d.Space, target, env))
	}}
}

// Upsert returns the settings of a sink that follows its source's changes.
func Upsert(table string) sqlsink.Target {
	return sqlsink.Target{Table: table, Mode: sqlsink.Upsert, Create: true, AddColumns: true, Absent: sqlsink.Keep}
}

// Events returns the mapping of Debezium's events, with a rest column.
func Events() mapping.Config { return mapping.Config{Unwrap: "debezium", Rest: "_rest"} }

// Build returns a sink that is not open yet.
func (c Copy) Build(t *testing.T, target sqlsink.Target, config mapping.Config) sinks.Sink {
	t.Helper()
	program, err := mapping.Compile(config)
	sqltest.Must(t, err)
	sink, err := c.New(target, sinks.Env{Mapper: program})
	sqltest.Must(t, err)
	t.Cleanup(func() { _ = sink.Close() })
	return sink
}

// Open returns an open sink.
func (c Copy) Open(t *testing.T, target sqlsink.Target, config mapping.Config) sinks.Sink {
	t.Helper()
	return sqltest.Open(t, c.Build(t, target, config), 1, 1)
}

// Audit checks the result of an audit, which must have compared all columns.
func Audit(t *testing.T, sink sinks.Sink, events []record.Record, want string) {
	t.Helper()
	if traits := readbacktest.Finds(t, sink.(readback.Source), want, sinktest.NewBatch(1, 1, events)); traits.Unproved != nil {
		t.Errorf("the audit has not verified %v", traits.Unproved)
	}
}

// EachEncoding runs a subtest for each form in which the events of a table are recorded.
func EachEncoding(t *testing.T, types debezium.Types, table string, test func(*testing.T, mapping.Config, []record.Record)) {
	for _, e := range []debezium.Encoding{debezium.Defaults, debezium.Tuned, debezium.Bare} {
		t.Run(table+"/"+string(e), func(t *testing.T) { test(t, Events(), types.Recorded(t, e, table)) })
		if e == debezium.Bare {
			continue
		}
		t.Run(table+"/"+string(e)+"_avro", func(t *testing.T) {
			var registry registrytest.Registry
			server := httptest.NewServer(&registry)
			defer server.Close()
			config := Events()
			config.Registries = map[string]sinks.Registry{"main": {URLs: []string{server.URL}, Timeout: sinks.Duration(time.Minute)}}
			test(t, config, types.RecordedAvro(t, e, table, func(schema string) int { return registry.Add("any", registrytest.Schema{Text: schema}) }))
		})
	}
}

// Equals compares the values of a table, as the two databases print them, in all columns but some.
func (c Copy) Equals(t *testing.T, source *sqltest.DB, table string, except ...string) {
	t.Helper()
	want, got := rowsOf(t, source, table), rowsOf(t, c.DB, table)
	if len(got) != len(want) || len(want) == 0 {
		t.Fatalf("the copy has %d rows, and the source has %d", len(got), len(want))
	}
	for i, row := range want {
		for column, value := range row {
			if got[i][column] != value && !slices.Contains(except, column) {
				t.Errorf("%s of row %s is %#v, want %#v", column, row["id"].String, got[i][column], value)
			}
		}
		if rest := got[i]["_rest"]; rest.Valid {
			t.Errorf("row %s has %s in its rest column", row["id"].String, rest.String)
		}
	}
}

func rowsOf(t *testing.T, d *sqltest.DB, table string) (all []map[string]sql.NullString) {
	t.Helper()
	rows, err := d.SQL.QueryContext(t.Context(), "SELECT * FROM "+table+" ORDER BY id")
	sqltest.Must(t, err)
	defer rows.Close()
	names, err := rows.Columns()
	sqltest.Must(t, err)
	values, into := make([]sql.NullString, len(names)), make([]any, len(names))
	for i := range values {
		into[i] = &values[i]
	}
	for rows.Next() {
		sqltest.Must(t, rows.Scan(into...))
		row := map[string]sql.NullString{}
		for i, name := range names {
			row[name] = values[i]
		}
		all = append(all, row)
	}
	sqltest.Must(t, rows.Err())
	return all
}

// Change returns an event without a schema. An empty key stands for none. Its topic is its table.
func Change(table string, offset int64, op, key, row string) record.Record {
	image := `"before":null,"after":`
	if op == "d" {
		image = `"after":null,"before":`
	}
	rec := record.Record{Topic: table, Offset: offset, Value: []byte(`{` + image + row + `,"source":{},"op":"` + op + `"}`)}
	if key != "" {
		rec.Key = []byte(key)
	}
	return rec
}

// RefusesValues delivers values in JSON to the existing table single (id, v). It checks that each bad
// value causes the refusal of only its own record.
func (c Copy) RefusesValues(t *testing.T, good string, bad ...string) {
	t.Helper()
	var events []record.Record
	var refused []int64
	for i, value := range slices.Concat(bad, []string{good}) {
		key := fmt.Sprintf(`{"id":%d`, i)
		events = append(events, Change("single", int64(i), "c", key+"}", key+`,"v":`+value+"}"))
		refused = append(refused, int64(i))
	}
	sqltest.Deliver(t, c.Open(t, Upsert("single"), mapping.Config{Unwrap: "debezium"}), 1, 1, events, refused[:len(bad)]...)
	c.Expect(t, "SELECT count(v) FROM single", "1")
}

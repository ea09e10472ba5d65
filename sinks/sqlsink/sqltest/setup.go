package sqltest

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/sqlsink"
)

// Restricted checks that a user without any rights delivers after the script of Setup. as returns
// settings that log in as that user. generated defines the columns a and b, which count from 1.
func (d *DB) Restricted(t *testing.T, user, generated string, as func(sqlsink.Target) sinks.Settings) {
	d.Exec(t, "CREATE TABLE theirs (id bigint UNIQUE, "+generated+")", "CREATE TABLE growing (id bigint PRIMARY KEY)")
	fields := sinks.Mapping{Fields: "json"}
	columns := sinks.Mapping{Columns: []sinks.Column{{Name: "id", Value: "int(key)"}, {Name: "n", Value: "int(json(value).n)"}}}
	records := Lines(`{"id":1,"n":1}`, `{"id":2,"n":2}`, `{"id":1,"n":3}`, "")
	records[3].Value = nil
	for i := range records {
		records[i].Topic, records[i].Key = "clicks", fmt.Append(nil, i%2+1)
	}
	insert := func(table string) sqlsink.Target {
		return sqlsink.Target{Table: table, Mode: sqlsink.Insert, Create: true}
	}
	for _, c := range []struct {
		target      sqlsink.Target
		mapping     sinks.Mapping
		records     int
		query, want string
	}{
		{insert("it's, ($$)"), columns, 3, `n FROM "it's, ($$)"`, "1 2 3"},
		{insert("of_{topic}"), columns, 3, "n FROM of_clicks", "1 2 3"},
		{ByID("newest"), columns, 4, "id, n FROM newest", "1|3"},
		{sqlsink.Target{Table: "theirs", Mode: sqlsink.Upsert, Key: []string{"id"}}, fields, 1, "id, a, b FROM theirs", "1|1|1"},
		{sqlsink.Target{Table: "growing", Mode: sqlsink.Upsert, AddColumns: true}, fields, 3, "id, n FROM growing", "1|3 2|2"},
	} {
		var log bytes.Buffer
		mapper, err := mapping.Compile(c.mapping)
		Must(t, err)
		sink, err := as(c.target).New(sinks.Env{Mapper: mapper, Logger: slog.New(slog.NewTextHandler(&log, nil))})
		Must(t, err)
		id := Identity(1, 1)
		id.Positions = "before 1"
		if !strings.Contains(c.target.Table, "{") && c.target.Create {
			if err := sink.Open(t.Context(), id); !strings.Contains(fmt.Sprint(err), "forebay sinks ddl") {
				t.Fatalf("without rights: %v, want the command's name", err)
			}
		}
		script, err := sink.(sqlsink.ServerSink).Setup(sqlsink.SetupOptions{User: user, Topics: []string{"clicks"}})
		Must(t, err)
		for _, step := range script {
			if step.SQL != "" {
				d.Exec(t, step.SQL)
			}
		}
		Must(t, sink.Open(t.Context(), id))
		d.Expect(t, "SELECT positions FROM forebay_positions WHERE target = '"+strings.ReplaceAll(c.target.Table, "'", "''")+"'", "before 1")
		Deliver(t, sink, 1, 1, records[:c.records])
		Must(t, sink.Close())
		d.Expect(t, "SELECT "+c.query+" ORDER BY 1", c.want)
		if strings.Contains(log.String(), "privilege") {
			t.Errorf("table %s: the sink logs\n%s", c.target.Table, &log)
		}
	}
}

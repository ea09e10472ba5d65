package postgres

import (
	"strings"
	"testing"

	"forebay/sinks/sqlsink/sqltest"
)

// stageSpace: a stage neither repeats the rows of earlier batches nor keeps their space. The default
// of the column pages reports the size of the sink's temporary tables.
func stageSpace(t *testing.T, d *sqltest.DB) {
	d.Exec(t, `CREATE FUNCTION stage_pages() RETURNS bigint LANGUAGE sql AS
			'SELECT sum(pg_relation_size(oid))::bigint / 8192 FROM pg_class WHERE relnamespace = pg_my_temp_schema()'`,
		"CREATE TABLE t (id int PRIMARY KEY, v text, pages bigint DEFAULT stage_pages())")
	feed := &sqltest.Feed{Sink: d.Scripted(t, sqltest.ByID("t"), "id", "v")}
	feed.Next(t, strings.Repeat("1,"+strings.Repeat("x", 100)+" ", 2000))
	feed.Next(t, "2,a")
	d.Exec(t, "DELETE FROM t WHERE id = 2 AND pages = 1")
	feed.Next(t, "3,a")
	d.Expect(t, "SELECT id FROM t ORDER BY 1", "1 3")
}

package sqlite

import (
	"path/filepath"
	"testing"

	"forebay/sinks"
	"forebay/sinks/internal/dumptest"
	"forebay/sinks/mapping"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

func newDumpCopy(t *testing.T) dumptest.Copy {
	path := filepath.Join(t.TempDir(), "copy.db")
	db, err := openDB("file:" + path + "?_pragma=busy_timeout(60000)")
	sqltest.Must(t, err)
	t.Cleanup(func() { _ = db.Close() })
	return dumptest.Copy{DB: &sqltest.DB{SQL: db}, New: func(target sqlsink.Target, env sinks.Env) (sinks.Sink, error) {
		return (&Settings{Path: path, Target: target}).New(env)
	}}
}

func TestTablesWithoutPrimaryKeys(t *testing.T) { newDumpCopy(t).Keys(t) }

// The second change, which fails, must not keep undoing the first one.
func TestAddedColumnOutlastsARejectedWidening(t *testing.T) {
	c := newDumpCopy(t)
	c.Exec(t, "CREATE TABLE own (id INTEGER PRIMARY KEY, n INTEGER)")
	target := dumptest.Upsert("own")
	target.SoftDelete, target.DeleteOnNil = "removed", true
	sink := c.Open(t, target, mapping.Config{Fields: "json"})
	sqltest.Deliver(t, sink, 1, 1, sqltest.Lines(`{"id":1,"n":1.5}`, `{"id":2,"n":2,"note":"a"}`), 0)
	c.Expect(t, "SELECT id, n, note, removed FROM own", "2|2|a|0")
}

package mysql

import (
	"fmt"
	"strings"
	"testing"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

func regrouping(t *testing.T, f *sqltest.Flavor) {
	t.Run("Statements", func(t *testing.T) { deletesShareStatements(t, f.New(t)) })
	t.Run("Spellings", func(t *testing.T) { equalKeysKeepTheirOrder(t, f.New(t)) })
	t.Run("Observers", func(t *testing.T) { observedRowsKeepTheirOrder(t, f.New(t)) })
}

// deletesShareStatements: each statement costs a round trip, and change events mix deletes with upserts.
func deletesShareStatements(t *testing.T, d *sqltest.DB) {
	d.Exec(t, "CREATE TABLE t (id INT PRIMARY KEY, n INT)")
	sink := d.Scripted(t, sqltest.ByID("t"), "id", "n")
	var records strings.Builder
	for id := range 400 {
		fmt.Fprintf(&records, "%d,1 ", id)
		if id%2 == 0 {
			fmt.Fprintf(&records, "-%d ", id)
		}
		if id%4 == 0 {
			fmt.Fprintf(&records, "%d,2 ", id)
		}
	}
	before := serverCount(t, d, "Com_delete")
	sqltest.Play(t, sink, 1, records.String())
	if statements := serverCount(t, d, "Com_delete") - before; statements > 5 {
		t.Errorf("200 deletes took %d statements", statements)
	}
	d.Expect(t, "SELECT id % 4, n, COUNT(*) FROM t GROUP BY 1, 2 ORDER BY 1", "0|2|100 1|1|100 3|1|100")
}

// equalKeysKeepTheirOrder: each key is written under one spelling, and then deleted under another.
func equalKeysKeepTheirOrder(t *testing.T, d *sqltest.DB) {
	for i, c := range []struct{ typ, written, deleted string }{
		{"VARCHAR(9) COLLATE utf8mb4_general_ci", "a", "A"},
		{"BINARY(2)", "a", "a\x00"},
		{"YEAR", "5", "2005"},
	} {
		table := fmt.Sprint("t", i)
		d.Exec(t, "CREATE TABLE "+table+" (id "+c.typ+" PRIMARY KEY, n INT)")
		sink := d.Scripted(t, sqltest.ByID(table), "id", "n")
		sqltest.Play(t, sink, 1, fmt.Sprintf("%[1]s,1 -%[2]s %[1]s,2 -%[2]s %[1]s,3", c.written, c.deleted))
		d.Expect(t, "SELECT n FROM "+table, "3")
	}
}

// observedRowsKeepTheirOrder: a trigger sees the order of the records, also if the sink's user cannot see the trigger.
func observedRowsKeepTheirOrder(t *testing.T, d *sqltest.DB) {
	d.Exec(t, "CREATE TABLE t (id INT PRIMARY KEY, n INT)", "CREATE TABLE seen (at SERIAL, id INT)",
		"CREATE TRIGGER sees AFTER INSERT ON t FOR EACH ROW INSERT INTO seen (id) VALUES (NEW.id)",
		"CREATE USER mixer@'127.0.0.1'", "GRANT SELECT, INSERT, UPDATE, DELETE, CREATE ON "+d.Space+".* TO mixer@'127.0.0.1'")
	settings := &Settings{DSN: setting.Secret("mixer@tcp(" + d.Addr + ")/" + d.Space), Target: sqltest.ByID("t")}
	sink, err := sqlsink.NewServer(settings.config(sinks.Env{Mapper: sqltest.Script{"id", "n"}}))
	sqltest.Must(t, err)
	defer func() { _ = sink.Close() }()
	sqltest.Play(t, sqltest.Open(t, sink, 1, 1), 1, "3,1 -3 2,1 -2 1,1")
	d.Expect(t, "SELECT id FROM seen ORDER BY at", "3 2 1")
}

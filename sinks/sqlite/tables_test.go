package sqlite

import (
	"testing"

	"forebay/sinks"
)

func TestTablesByExpressionDeletesAndNewColumns(t *testing.T) {
	path := dbPath(t)
	cfg := Config{
		Path: path, Table: "of_{topic}", Mode: Upsert, Key: []string{"k"}, Create: true, DeleteOnNil: true,
		Mapper: program(t, `k=offset % 2`, `v=int(value)`),
	}
	s := newSink(t, cfg)
	open(t, s, identity(1, 1))
	recs := lines(0, "1", "2", "", "4")
	recs[2].Value, recs[3].Topic = nil, "u"
	if refused := deliver(t, s, batch(1, 1, recs...)); refused != nil {
		t.Fatal(refused)
	}
	expect(t, path, `SELECT * FROM of_t, of_u`, "1|2|1|4")
	cfg.AddColumns, cfg.Mapper = true, program(t, `k=offset % 2`, `v=int(value)`, `n=7`)
	s = newSink(t, cfg)
	open(t, s, identity(2, 2))
	deliver(t, s, batch(2, 2, lines(4, "5")...))
	expect(t, path, `SELECT * FROM of_t ORDER BY k`, "0|5|7\n1|2|<nil>")
}

// For version 0.2, braces are a part of the name.
func TestAnExistingTableWithBracesStays(t *testing.T) {
	path := dbPath(t)
	run(t, path, `CREATE TABLE "of_{topic}" (v)`)
	s := newSink(t, Config{Path: path, Table: "of_{topic}", Create: true, Mapper: program(t, `v=value`)})
	open(t, s, identity(1, 1))
	deliver(t, s, batch(1, 1, lines(0, "a")...))
	expect(t, path, `SELECT * FROM "of_{topic}"`, "a")
}

// Refusing the record would lose it under refused = "drop", although its own batch has few tables.
func TestATentativeRunWithTooManyTablesFails(t *testing.T) {
	path := dbPath(t)
	s := newSink(t, Config{Path: path, Table: "t{offset}", Mode: Insert, Create: true, Mapper: program(t, "v=offset")})
	open(t, s, identity(1, 1))
	run := batch(1, 2, lines(0, make([]string, 1001)...)...)
	run.Tentative = true
	var r recorder
	if err := s.Deliver(t.Context(), run, r.settle); err == nil || sinks.IsPermanent(err) || r.calls > 0 {
		t.Fatalf("got %v and %d calls of settle, want a temporary error and none", err, r.calls)
	}
	deliver(t, s, batch(1, 1, lines(0, "")...))
	deliver(t, s, batch(1, 2, lines(1000, "")...))
	expect(t, path, "SELECT * FROM t0, t1000", "0|1000")
}

package sqlite

import "testing"

// The attempt that rebuilds a large table fails, as it would at the sink's timeout, and keeps its work.
func TestTheRebuildOfALargeTableOutlastsItsAttempt(t *testing.T) {
	path := dbPath(t)
	s := newSink(t, totals(t, path))
	open(t, s, identity(1, 1))
	deliver(t, s, batch(1, 1, lines(0, "a|1")...))
	run(t, path, `CREATE TABLE ballast AS SELECT zeroblob(34000000)`)
	s = newSink(t, scores(t, path, "float", ""))
	open(t, s, identity(2, 2))
	decimals := batch(2, 2, lines(1, "b|1", "a|1.5")...)
	if err := s.Deliver(t.Context(), decimals, new(recorder).settle); err == nil {
		t.Fatal("the batch was committed together with the rebuild")
	}
	expect(t, path, `SELECT type FROM pragma_table_info('pages') WHERE name = 'score'`, "REAL")
	expect(t, path, `SELECT page FROM pages`, "a")
	if refused := deliver(t, s, decimals); refused != nil {
		t.Fatal(refused)
	}
	expect(t, path, `SELECT page, score FROM pages ORDER BY 1`, "a|2.5\nb|1")
}

package sqlite

import (
	"testing"

	"forebay/internal/record"
	"forebay/sinks/sqlsink/sqltest"
)

func TestFingerprintsFollowDefinitions(t *testing.T) {
	ses, err := dial(&Config{Path: dbPath(t)}, true)
	sqltest.Must(t, err)
	defer ses.close()
	fingerprints := func() (ofTable, ofOther string) {
		_, alone, err := ses.DescribeWithFingerprint(t.Context(), "T")
		sqltest.Must(t, err)
		both, err := ses.Fingerprints(t.Context(), []string{"t", "other"})
		sqltest.Must(t, err)
		if both[0] != alone {
			t.Fatal("a table's fingerprint depends on which other tables are requested")
		}
		return both[0], both[1]
	}
	sqltest.Must(t, ses.exec("CREATE TABLE other (id INT)"))
	before, other := fingerprints()
	for _, change := range []string{
		"CREATE TABLE t (id INT)",
		"ALTER TABLE t ADD COLUMN v TEXT",
		"ALTER TABLE t RENAME COLUMN v TO w",
		"CREATE UNIQUE INDEX by_w ON T (w)",
		"DROP INDEX by_w; CREATE UNIQUE INDEX by_w ON t (w COLLATE NOCASE)",
		"CREATE TRIGGER quiet AFTER INSERT ON T BEGIN SELECT 1; END",
		"DROP TABLE t; CREATE TABLE t (id INT) STRICT",
	} {
		sqltest.Must(t, ses.exec(change))
		after, otherAfter := fingerprints()
		if after == "" || after == before || otherAfter != other {
			t.Errorf("%s: this must change the fingerprint of t, and no other", change)
		}
		before = after
	}
	sqltest.Must(t, ses.exec("DROP TABLE t; CREATE VIEW t AS SELECT * FROM other"))
	if ofView, _ := fingerprints(); ofView != "" {
		t.Error("a view has a fingerprint, although its columns follow another table")
	}
}

func TestATableThatIsReplacedBetweenBatches(t *testing.T) {
	path := dbPath(t)
	s := newSink(t, Config{Path: path, Table: "{topic}", Mode: Insert, Create: true, Mapper: program(t, "v=string(value)")})
	open(t, s, identity(1, 1))
	both := func(value string) []record.Record {
		recs := lines(0, value, value)
		recs[1].Topic = "u"
		return recs
	}
	deliver(t, s, batch(1, 1, both("a")...))
	deliver(t, s, batch(1, 2, both("b")...))
	run(t, path, "DROP TABLE u", "CREATE TABLE u (other TEXT)")
	if refused := deliver(t, s, batch(1, 3, both("c")...)); len(refused) != 1 {
		t.Errorf("got the refusals %v, want one for the table without the column", refused)
	}
	run(t, path, "ALTER TABLE u ADD COLUMN v TEXT")
	deliver(t, s, batch(1, 4, both("d")...))
	expect(t, path, "SELECT (SELECT group_concat(v) FROM t), (SELECT group_concat(v) FROM u)", "a,b,c,d|d")
}

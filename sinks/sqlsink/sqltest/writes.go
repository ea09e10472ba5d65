package sqltest

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"forebay/sinks"
	"forebay/sinks/sinktest"
	"forebay/sinks/sqlsink"
)

// Writable is a database for [Writes]. A [DB] is one.
type Writable interface {
	Exec(t testing.TB, statements ...string)
	Expect(t testing.TB, query, want string)
	Scripted(t testing.TB, target sqlsink.Target, columns ...string) sinks.Sink
}

// Writes checks that a batch has the effect of its records, one by one. The cases share d.
func Writes(t *testing.T, d Writable) {
	cases := map[string]func(*testing.T, Writable){
		"Absent": writeAbsent, "Unchanged": writeUnchanged, "Version": writeVersion, "IgnoreDuplicates": writeFirst,
		"SecondUnique": writeSecondUnique, "SelfReference": writeSelfReference, "LinkedTables": writeLinked, "Together": writeTogether,
	}
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		t.Run(name, func(t *testing.T) { cases[name](t, d) })
	}
}

// Play delivers the records of a [Script], which spaces separate. See [Deliver].
func Play(t testing.TB, sink sinks.Sink, seq uint64, records string, refused ...int64) []sinks.Refusal {
	t.Helper()
	return Deliver(t, sink, 1, seq, Lines(strings.Fields(records)...), refused...)
}

func writeAbsent(t *testing.T, d Writable) {
	const columns = " (id INT PRIMARY KEY, a INT NOT NULL DEFAULT 7, b VARCHAR(9) DEFAULT 'it''s', c INT)"
	d.Exec(t, "CREATE TABLE added"+columns, "CREATE TABLE replaced"+columns)
	sink := d.Scripted(t, sqlsink.Target{Table: "added", Mode: sqlsink.Insert}, "id", "a", "b", "c")
	Play(t, sink, 1, "1,?,x,1 2,2,?,? 3,?,,3")
	Play(t, sink, 2, "4,?,?,?")
	d.Expect(t, "SELECT * FROM added ORDER BY 1", "1|7|x|1 2|2|it's|NULL 3|7|NULL|3 4|7|it's|NULL")
	sink = d.Scripted(t, ByID("replaced"), "id", "a", "b", "c")
	Play(t, sink, 1, "1,1,x,1 2,2,y,2 2,?,z,2")
	Play(t, sink, 2, "1,?,?,?")
	d.Expect(t, "SELECT * FROM replaced ORDER BY 1", "1|7|it's|NULL 2|7|z|2")
}

func writeUnchanged(t *testing.T, d Writable) {
	d.Exec(t, "CREATE TABLE toasted (id INT PRIMARY KEY, big VARCHAR(9) NOT NULL, n INT DEFAULT 7)")
	sink := d.Scripted(t, ByID("toasted"), "id", "big", "n")
	Play(t, sink, 1, "1,a,1 2,b,1 2,=,2 2,c,3 2,=,4 2,=,5 3,d,1")
	for _, r := range Play(t, sink, 2, "1,=,? 4,=,1 4,e,2 -3 3,=,2 2,=,= 2,=,5", 1, 4) {
		if !strings.Contains(r.Reason, "REPLICA IDENTITY FULL") || !strings.Contains(r.Reason, `"big"`) {
			t.Errorf("the reason lacks the column or the advice: %s", r.Reason)
		}
	}
	d.Expect(t, "SELECT * FROM toasted ORDER BY 1", "1|a|7 2|c|5 4|e|2")
}

func writeVersion(t *testing.T, d Writable) {
	d.Exec(t, "CREATE TABLE versioned (id INT PRIMARY KEY, v INT, s VARCHAR(9))")
	target := ByID("versioned")
	target.Version = "v"
	sink := d.Scripted(t, target, "id", "v", "s")
	Play(t, sink, 1, "1,5,a 1,4,old 2,5,a 2,5,tie 3,,a 3,,tie 4,5,a 4,,old")
	d.Expect(t, "SELECT * FROM versioned ORDER BY 1", "1|5|a 2|5|tie 3|NULL|tie 4|5|a")
	Play(t, sink, 2, "1,4,old 2,5,again 3,1,new 4,,old")
	d.Expect(t, "SELECT * FROM versioned ORDER BY 1", "1|5|a 2|5|again 3|1|new 4|5|a")
	Play(t, sink, 3, "-1,4 1,6,= 1,2,= -2,5 -3 -4,9 4,1,back")
	d.Expect(t, "SELECT * FROM versioned ORDER BY 1", "1|6|a 4|1|back")
}

func writeFirst(t *testing.T, d Writable) {
	d.Exec(t, "CREATE TABLE firsts (id INT PRIMARY KEY, s VARCHAR(9) CHECK (s <> 'bad'))")
	target := ByID("firsts")
	target.IgnoreDuplicates = true
	sink := d.Scripted(t, target, "id", "s")
	Play(t, sink, 1, "1,a 1,b 2,bad 2,c 2,d", 2)
	Play(t, sink, 2, "1,e 1,= 2,f -2 2,g 2,h")
	d.Expect(t, "SELECT * FROM firsts ORDER BY 1", "1|a 2|g")
}

func writeSecondUnique(t *testing.T, d Writable) {
	d.Exec(t, "CREATE TABLE accounts (id INT PRIMARY KEY, mail VARCHAR(9) UNIQUE)")
	sink := d.Scripted(t, ByID("accounts"), "id", "mail")
	Play(t, sink, 1, "1,a 2,b")
	Play(t, sink, 2, "1,spare 2,a 1,b")
	Play(t, sink, 3, "3,a -2 4,c", 0)
	d.Expect(t, "SELECT * FROM accounts ORDER BY 1", "1|b 4|c")
}

func writeSelfReference(t *testing.T, d Writable) {
	d.Exec(t, "CREATE TABLE tree (id INT PRIMARY KEY, up INT, FOREIGN KEY (up) REFERENCES tree (id) ON DELETE CASCADE)")
	sink := d.Scripted(t, ByID("tree"), "id", "up")
	Play(t, sink, 1, "9 8 2,9 1,2")
	Play(t, sink, 2, "2,8 3,9 -9 9") // 2 moves away in time, with its child
	d.Expect(t, "SELECT * FROM tree ORDER BY 1", "1|2 2|8 8|NULL 9|NULL")
}

func writeLinked(t *testing.T, d Writable) {
	d.Exec(t, "CREATE TABLE p (id INT PRIMARY KEY, up INT)", "CREATE TABLE x (id INT PRIMARY KEY, up INT)",
		"CREATE TABLE c (id INT PRIMARY KEY, up INT, FOREIGN KEY (up) REFERENCES p (id) ON DELETE CASCADE)")
	sink := d.Scripted(t, ByID(ScriptTable), "id", "up")
	Play(t, sink, 1, "c:1 x:1 p:1 c:2,1 p:2 x:2 c:3,2 p:-2 p:2 c:4,2")
	d.Expect(t, "SELECT * FROM c ORDER BY 1", "1|NULL 2|1 4|2")
	Play(t, sink, 2, "p:3 c:5,4 p:4 c:6,4 p:-1 p:1", 1)
	d.Expect(t, "SELECT * FROM c ORDER BY 1", "1|NULL 4|2 6|4")
	d.Expect(t, "SELECT id FROM x ORDER BY 1", "1 2")
}

func writeTogether(t *testing.T, d Writable) {
	d.Exec(t, "CREATE TABLE items (id INT PRIMARY KEY, n INT CHECK (n <> 13))")
	sink := d.Scripted(t, ByID("items"), "id", "n")
	Play(t, sink, 1, "8,13;9,1 1,1;2,1 3,1;-1;4,13;5,13 6,13 7,1 2,2;9,= -7;8,2", 0, 2, 3, 5)
	d.Expect(t, "SELECT * FROM items ORDER BY 1", "1|1 2|1 8|2")
}

// MissingPartition needs a table parted (id) with a partition for 1 and none for 11. The statement
// add makes that one.
func (d *DB) MissingPartition(t *testing.T, add string) {
	sink := d.Scripted(t, sqlsink.Target{Table: "parted", Mode: sqlsink.Insert}, "id")
	Play(t, sink, 1, "1 11", 1)
	b := sinktest.NewBatch(1, 2, Lines("1", "11"))
	b.DropsRefused = true
	Temporary(t, sink.Deliver(t.Context(), b, sinktest.Accept))
	d.Exec(t, add)
	Must(t, sink.Deliver(t.Context(), b, sinktest.Accept))
	d.Expect(t, "SELECT id FROM parted ORDER BY 1", "1 1 11")
}

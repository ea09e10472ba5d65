package sqltest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"forebay/sinks"
	"forebay/sinks/sinktest"
)

// Feed delivers consecutive batches to a sink with a [Script], as the batcher would.
type Feed struct {
	Sink sinks.Sink
	// Seq is the number of the last batch.
	Seq uint64
}

// Next delivers a batch with positions, whose records are separated by spaces. It accepts any
// refusals, and then lets the sink prune the batch.
func (f *Feed) Next(t testing.TB, records string) {
	t.Helper()
	f.Seq++
	b := sinktest.NewBatch(1, f.Seq, Lines(strings.Fields(records)...))
	b.Positions = func() string { return fmt.Sprint("after ", f.Seq) }
	Must(t, f.Sink.Deliver(t.Context(), b, sinktest.Accept))
	next := sinks.BatchID{Seq: f.Seq + 1}
	Must(t, f.Sink.(sinks.Advancer).Advanced(t.Context(), next, next))
}

// ManyTables creates the tables t0, t1 and so on with the columns id and v. It returns a batch with
// two records for each, for [ScriptTable].
func (d *DB) ManyTables(t testing.TB, n int) (records string) {
	t.Helper()
	client, err := d.SQL.Conn(t.Context())
	Must(t, err)
	defer func() { _ = client.Close() }()
	var first, second []string
	for i := range n {
		_, err := client.ExecContext(t.Context(), fmt.Sprintf("CREATE TABLE t%d (id INT PRIMARY KEY, v INT)", i))
		Must(t, err)
		first, second = append(first, fmt.Sprintf("t%d:1,%[1]d", i)), append(second, fmt.Sprintf("t%d:2,%[1]d", i))
	}
	return strings.Join(append(first, second...), " ")
}

// CachedDefinitions checks that batches for several tables have the same outcome whether or not
// the sink has seen those tables before.
func (f *Flavor) CachedDefinitions(t *testing.T) {
	for name, test := range map[string]func(*testing.T, *DB, sinks.Sink){
		"Retyped": retypedTable, "Dropped": droppedTable, "BadRow": badRowAmongTables, "Widened": widenedTable,
		"Deposed": deposedBetweenBatches, "Restored": restoredBetweenBatches,
	} {
		t.Run(name, func(t *testing.T) {
			d := f.New(t)
			records := d.ManyTables(t, 3)
			sink := d.Scripted(t, ByID(ScriptTable), "id", "v")
			Play(t, sink, 1, records)
			test(t, d, sink)
		})
	}
}

// retypedTable: in a binary format, an integer would pass as a float of the same size.
func retypedTable(t *testing.T, d *DB, sink sinks.Sink) {
	d.Exec(t, "DROP TABLE t1", "CREATE TABLE t1 (id INT PRIMARY KEY, v FLOAT(10))")
	Play(t, sink, 2, "t0:1,7 t1:1,1.5 t2:1,9")
	d.Expect(t, "SELECT a.v, b.v, c.v FROM t0 a JOIN t1 b USING (id) JOIN t2 c USING (id)", "7|1.5|9")
}

func droppedTable(t *testing.T, d *DB, sink sinks.Sink) {
	d.Exec(t, "DROP TABLE t1")
	Play(t, sink, 2, "t0:1,6 t2:1,6")
	if reason := Play(t, sink, 3, "t0:1,7 t1:1,8 t2:1,9", 1)[0].Reason; !strings.Contains(reason, "does not exist and create = false") {
		t.Errorf("the reason is %q", reason)
	}
	d.Expect(t, "SELECT a.v, c.v FROM t0 a JOIN t2 c USING (id) ORDER BY id", "7|9 0|2")
}

func badRowAmongTables(t *testing.T, d *DB, sink sinks.Sink) {
	d.Exec(t, "ALTER TABLE t1 ADD CHECK (v <> 13)")
	Play(t, sink, 2, "t1:1,1")
	Play(t, sink, 3, "t0:3,3 t1:3,3 t1:4,13 t1:5,5 t2:3,3", 2)
	Play(t, sink, 4, "t0:4,4 t1:6,6 t2:4,4")
	Play(t, sink, 5, "t0:5,5 t1:7,7 t2:5,5")
	d.Expect(t, "SELECT (SELECT sum(id) FROM t0), (SELECT sum(id) FROM t1), (SELECT sum(id) FROM t2)", "15|24|15")
}

// widenedTable: the cached definition would refuse the batch's only record, so no row is written.
func widenedTable(t *testing.T, d *DB, sink sinks.Sink) {
	d.Exec(t, "DROP TABLE t1", "CREATE TABLE t1 (id INT PRIMARY KEY, v TEXT)")
	Play(t, sink, 2, "t1:1,word")
	d.Expect(t, "SELECT v FROM t1", "word")
}

// deposedBetweenBatches: a sink that expects its next batch to be new still checks the term first.
func deposedBetweenBatches(t *testing.T, d *DB, sink sinks.Sink) {
	d.Exec(t, "UPDATE forebay_lanes SET term = 2")
	if err := deliverUnsettled(t, sink, 2, "t0:3,3"); !errors.Is(err, sinks.ErrFenced) {
		t.Errorf("got %v, want %v", err, sinks.ErrFenced)
	}
}

// restoredBetweenBatches: the backup lacks a table, which must not cause a refusal.
func restoredBetweenBatches(t *testing.T, d *DB, sink sinks.Sink) {
	d.Exec(t, "UPDATE forebay_lanes SET had = 0", "DROP TABLE t0")
	if err := deliverUnsettled(t, sink, 2, "t0:3,3"); !strings.Contains(fmt.Sprint(err), "restored from a backup") {
		t.Errorf("got %v, want the restore to be reported", err)
	}
}

// deliverUnsettled delivers one record, and expects the attempt to end before it settles.
func deliverUnsettled(t *testing.T, sink sinks.Sink, seq uint64, line string) error {
	return sink.Deliver(t.Context(), sinktest.NewBatch(1, seq, Lines(line)), func(context.Context, []sinks.Refusal) error {
		t.Error("the batch was settled")
		return nil
	})
}

package sqltest

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"forebay/internal/notice"
	"forebay/internal/readback"
	"forebay/internal/readback/readbacktest"
	"forebay/internal/record"
	"forebay/internal/test/await"
	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/sinktest"
	"forebay/sinks/sqlsink"
)

// liveTables has the cases of changes to tables that are large or in use. They run in parallel, because
// they mostly wait for lock timeouts.
func (f *Flavor) liveTables(t *testing.T) {
	for name, test := range map[string]func(liveCases, *testing.T){
		"Large": liveCases.largeTable, "LockedInsert": liveCases.lockedInsert, "LockedUpsert": liveCases.lockedUpsert,
		"LockedWithoutRest": liveCases.lockedWithoutRest, "LockedListed": liveCases.lockedListed, "LateColumns": liveCases.lateColumns,
		"LockedDuringRewind": liveCases.lockedDuringRewind,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := f.New(t)
			test(liveCases{FieldCases{d, func(target sqlsink.Target, env sinks.Env) (sinks.Sink, error) {
				return sqlsink.NewServer(d.Config(d.Addr, d.Space, target, env))
			}}}, t)
		})
	}
}

// persist retries a batch as the batcher does, until it is delivered without a refusal.
func (l *leaders) persist(values ...string) record.Batch {
	l.t.Helper()
	recs := Lines(values...)
	for i := range recs {
		recs[i].Offset = l.offset
		l.offset++
	}
	l.seq++
	b := sinktest.NewBatch(l.term, l.seq, recs)
	await.Success(l.t, "the delivery", func() error { return l.sink.Deliver(l.t.Context(), b, refuseNone) })
	return b
}

// advisedStatement returns the statement with which the sink's only notice ends.
func advisedStatement(t *testing.T, sink sinks.Sink) string {
	t.Helper()
	notices := sink.(sinks.Notifier).Notices()
	if len(notices) != 1 || !strings.Contains(notices[0], "run ALTER TABLE") {
		t.Fatalf("the notices are %q, want one with a statement", notices)
	}
	return notices[0][strings.Index(notices[0], "ALTER TABLE"):]
}

// inflate makes a table large with rows that name no record.
func (d *DB) inflate(t *testing.T, table string) {
	const digits = "(SELECT 0 n UNION SELECT 1 UNION SELECT 2 UNION SELECT 3 UNION SELECT 4 UNION SELECT 5)"
	insert := "INSERT INTO " + table + " (pad) SELECT repeat('x', 1000000) FROM " + digits + " a, " + digits + " b"
	if d.Kind.Name == "postgres" {
		d.Exec(t, "ALTER TABLE "+table+" ALTER pad SET STORAGE EXTERNAL", insert)
	} else {
		d.Exec(t, insert, "ANALYZE TABLE "+table)
	}
}

// holdReadLock begins a long reader of a table, like a backup, and returns the function that ends it.
func (d *DB) holdReadLock(t *testing.T, table string) (release func()) {
	tx, err := d.SQL.BeginTx(t.Context(), nil)
	Must(t, err)
	Must(t, tx.QueryRowContext(t.Context(), "SELECT count(*) FROM "+table).Scan(new(int)))
	return func() { Must(t, tx.Rollback()) }
}

// skipPause ends the pause after a lock timeout for the sinks that are opened next.
func (d *DB) skipPause(t *testing.T) {
	d.Exec(t, "DELETE FROM forebay_ledger WHERE sink LIKE 'alterations %'")
}

func trialRefuses(t *testing.T, sink sinks.Sink, value string) bool {
	t.Helper()
	trial, err := sink.(interface {
		Trial(context.Context) (readback.Trial, error)
	}).Trial(t.Context())
	Must(t, err)
	defer trial.Close()
	var outcome readback.Outcome
	Must(t, trial.Try(t.Context(), &Lines(value)[0], &outcome))
	return outcome.Refused != nil
}

// liveCases are the cases for alterations of a table that is in use.
type liveCases struct{ FieldCases }

func (c liveCases) largeTable(t *testing.T) {
	const large = "would rewrite a large table"
	l := c.leaders(t, growing("big"), withRest())
	first := l.persist(`{"price":10,"a":1,"b":1,"pad":"x"}`)
	c.DB.inflate(t, "big")
	second, _ := l.deliver(Lines(`{"price":10.75,"coupon":"new"}`)...)
	c.DB.Expect(t, "SELECT price, coupon FROM big WHERE _offset = 1", "NULL|new")
	l.restartWarns(large)
	readbacktest.Finds(t, l.sink.(readback.Source), "equal", first, second)

	l.alterWarns([]string{advisedStatement(t, l.sink)})
	readbacktest.Finds(t, l.sink.(readback.Source), "equal", first, second)
	c.DB.Exec(t, "UPDATE big SET price = 3 WHERE _offset = 1")
	readbacktest.Finds(t, l.sink.(readback.Source), "1 changed", first, second)

	const fractions = `{"a":1.5,"b":2.5}`
	l.source = ofJSON()
	l.reopen()
	dropping := sinktest.NewBatch(l.term, l.seq+1, Lines(fractions))
	dropping.DropsRefused = true
	holdsBackBatch(t, l.sink, dropping, "run ALTER TABLE")
	holdsBackBatch(t, l.sink, dropping, large) // the sink now remembers the obstacle
	_, refused := l.deliver(Lines(fractions)...)
	reasonsHave(t, refused, "run ALTER TABLE")
	noticesHave(t, l.sink, large, large)
	if !trialRefuses(t, l.sink, fractions) {
		t.Error("a rewind counts on a rewrite that the sink would not start")
	}

	l.target.RewriteTables = true
	l.restartWarns()
	if trialRefuses(t, l.sink, fractions) {
		t.Error("a rewind does not count on a rewrite that the settings allow")
	}
	l.persist(fractions)
	c.DB.Expect(t, "SELECT count(*) FROM big WHERE a = 1.5 AND b = 2.5", "1")
	c.DB.Expect(t, "SELECT count(*) FROM forebay_ledger WHERE sink LIKE 'alterations %'", "0")
	noticesHave(t, l.sink)
}

func (c liveCases) lockedInsert(t *testing.T) {
	l := c.leaders(t, growing("dumped"), withRest())
	batches := []record.Batch{l.persist(`{"id":1,"price":10}`)}
	release := c.DB.holdReadLock(t, "dumped")
	batches = append(batches, l.persist(`{"id":2,"price":10.75,"coupon":"a"}`), l.persist(`{"id":3,"coupon":"b"}`))
	c.expectRest(t, "dumped", "id", `{} {"coupon":"a","price":10.75} {"coupon":"b"}`)
	const rewind = "`forebay sinks rewind "
	l.restartWarns(rewind, rewind)

	release()
	c.DB.skipPause(t)
	batches = append(batches, l.persist(`{"id":4,"price":0.5,"coupon":"c"}`))
	c.DB.Expect(t, "SELECT id FROM dumped WHERE coupon = 'c' AND price = 0.5", "4")
	l.restartWarns(rewind, rewind)
	readbacktest.Finds(t, l.sink.(readback.Source), "equal", batches...)

	l.rewind(3)
	noticesHave(t, l.sink, rewind, rewind) // the first affected batch is not delivered again

	c.DB.Exec(t, "DELETE FROM dumped WHERE id > 1")
	l.rewind(2)
	for _, b := range batches[1:] {
		b.Term = l.term
		Must(t, l.sink.Deliver(t.Context(), b, refuseNone))
	}
	c.DB.Expect(t, "SELECT coupon FROM dumped WHERE _rest IS NULL AND id > 1 ORDER BY id", "a b c")
	noticesHave(t, l.sink)
}

// lockedDuringRewind rewinds a sink that still remembers both the lock and its warning.
func (c liveCases) lockedDuringRewind(t *testing.T) {
	l := c.leaders(t, growing("held"), withRest())
	l.persist(`{"id":1}`)
	release := c.DB.holdReadLock(t, "held")
	l.persist(`{"id":2,"coupon":"a"}`)
	l.rewind(2)
	l.persist(`{"id":2,"coupon":"a"}`)
	codesAre(t, l.sink, notice.ValuesDiverted)

	release()
	c.DB.skipPause(t)
	l.rewind(2)
	l.persist(`{"id":2,"coupon":"a"}`)
	c.DB.Expect(t, "SELECT id FROM held WHERE coupon = 'a'", "2")
	codesAre(t, l.sink)
}

func (c liveCases) lockedUpsert(t *testing.T) {
	target := copyOf("kept")
	target.Key, target.Absent = []string{"id"}, sqlsink.Keep
	l := c.leaders(t, target, withRest(mapping.Column{Name: "listed"}))
	batches := []record.Batch{l.persist(`{"id":1,"price":10}`)}
	release := c.DB.holdReadLock(t, "kept")
	batches = append(batches, l.persist(`{"id":1,"price":1.5,"coupon":"a"}`, `{"id":2,"price":2.5,"coupon":"b","listed":1}`))
	readbacktest.Finds(t, l.sink.(readback.Source), "equal", batches...)

	release()
	c.DB.skipPause(t)
	l.reopen()
	batches = append(batches, l.persist(`{"id":1,"price":3.5,"listed":2}`, `{"id":2,"coupon":"c"}`))
	c.expectRest(t, "kept", "id", `{"coupon":"a"} {"listed":1,"price":2.5}`)
	c.DB.Expect(t, "SELECT id, coupon FROM kept WHERE price = 3.5 OR price IS NULL ORDER BY id", "1|NULL 2|c")
	readbacktest.Finds(t, l.sink.(readback.Source), "equal", batches...)
}

// lockedWithoutRest: a lock is no reason to refuse a record.
func (c liveCases) lockedWithoutRest(t *testing.T) {
	l := c.leaders(t, growing("exact"), ofJSON())
	l.persist(`{"price":10}`)
	release := c.DB.holdReadLock(t, "exact")
	b := sinktest.NewBatch(1, 2, Lines(`{"price":10.75}`))
	b.DropsRefused = true
	for range 3 {
		holdsBackBatch(t, l.sink, b, "holds a lock on the table")
	}

	// Another lane knows of the pause, and leaves the table alone.
	const attempts = "SELECT count(*) FROM forebay_ledger WHERE sink LIKE '%\"lockTimeouts\":2,%'"
	other, id := c.sink(t, l.target, l.source), Identity(1, 1)
	id.Lane, id.Next.Lane = 1, 1
	Must(t, other.Open(t.Context(), id))
	c.DB.Expect(t, attempts, "1")
	b.ID = id.Next
	c.DB.Exec(t, "UPDATE forebay_ledger SET sink = replace(sink, '\"lockTimeouts\":2,', '\"lockTimeouts\":9,')") // the longest pause
	release()
	holdsBackBatch(t, other, b, "holds a lock on the table")

	c.DB.skipPause(t)
	l.persist(`{"price":10.75}`)
	c.DB.Expect(t, "SELECT count(*) FROM exact WHERE price = 10.75", "1")
}

// lockedListed adds a column of the mapping, which happens in Open.
func (c liveCases) lockedListed(t *testing.T) {
	c.DB.Exec(t, "CREATE TABLE listed (a int)")
	release := c.DB.holdReadLock(t, "listed")
	sink := c.DB.Sink(t, growing("listed"), "a=int(value)", "b=int(value)")
	if err := sink.Open(t.Context(), Identity(1, 1)); sinks.IsPermanent(err) || !strings.Contains(fmt.Sprint(err), "ADD COLUMN") {
		t.Fatalf("got %v, want a temporary error with the statement", err)
	}
	release()
	c.DB.skipPause(t)
	Deliver(t, Open(t, sink, 1, 1), 1, 1, Lines("7"))
	c.DB.Expect(t, "SELECT * FROM listed", "7|7")
}

// lateColumns audits values of all types that went into the rest column before their columns existed.
func (c liveCases) lateColumns(t *testing.T) {
	event := func(id int) record.Record {
		return inserted(1, intColumn("id", id), textColumn("note", "007"), intColumn("n", 5),
			sourceColumn{"raw", `"type":"bytes"`, `"AAEC"`}, sourceColumn{"ok", `"type":"boolean"`, "true"},
			sourceColumn{"ratio", `"type":"double"`, "0.1"}, sourceColumn{"none", `"type":"string","optional":true`, "null"},
			sourceColumn{"at", `"type":"int64","name":"io.debezium.time.MicroTimestamp"`, "1700000000123456"},
			sourceColumn{"day", `"type":"int32","name":"io.debezium.time.Date"`, "19000"},
			sourceColumn{"sum", `"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}`, `"BDM="`})
	}
	target := copyOf("late")
	target.Absent, target.AddColumns = sqlsink.Reset, false
	l := c.leaders(t, target, mapping.Config{Unwrap: "debezium", Rest: "_rest"})
	first, _ := l.deliver(inserted(1, intColumn("id", 0)))
	second, _ := l.deliver(event(1))
	l.target.AddColumns = true
	l.reopen()
	third, _ := l.deliver(event(2))
	c.DB.Expect(t, "SELECT id FROM late WHERE note IS NULL AND _rest IS NOT NULL", "1")
	readbacktest.Finds(t, l.sink.(readback.Source), "equal", first, second, third)
}

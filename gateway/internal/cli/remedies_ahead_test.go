package cli

import (
	"database/sql"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"forebay/internal/test/await"
)

// pagesSink is a SQLite sink that appends each value as a row.
func (d *harness) pagesSink() string {
	return fmt.Sprintf(`[sinks.pages.mapping]
columns = [{ name = "page", value = 'value' }]
[sinks.pages.sqlite]
path = %q
table = "pages"
mode = "insert"
`, d.path("pages.db"))
}

// pages runs statements in the database of pagesSink, and returns the rows that it then has.
func (d *harness) pages(statements ...string) (rows string) {
	d.t.Helper()
	db, err := sql.Open("sqlite", "file:"+d.path("pages.db")+"?_pragma=busy_timeout(30000)")
	if err != nil {
		d.t.Fatal(err)
	}
	for _, statement := range statements {
		_, failed := db.ExecContext(d.t.Context(), statement)
		err = errors.Join(err, failed)
	}
	row := db.QueryRowContext(d.t.Context(), `SELECT group_concat(page, ' ' ORDER BY rowid) FROM pages`)
	if err := errors.Join(err, row.Scan(&rows), db.Close()); err != nil {
		d.t.Fatal(err)
	}
	return rows
}

// TestRemediesForASinkAheadOfTheLog: the data directory is a copy from before two deliveries.
// After the repair, the sink gets neither of them again.
func TestRemediesForASinkAheadOfTheLog(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	stop := d.run(d.pagesSink())
	d.types("forebay sinks pause pages --addr " + d.address)
	for i, value := range []string{"one", "two"} {
		d.produce(0, value)
		d.await("the batch to be cut", func() bool {
			status, err := d.client.Status(t.Context())
			return err == nil && int(status.Lanes[0].Sinks[0].Behind) == i+1
		})
	}
	stop()
	older := copyData(t, d.path("data"))
	d.move()
	stop = d.run(d.pagesSink())
	d.types("forebay sinks resume pages --addr " + d.address)
	d.awaitSinks("idle", 3, "pages")
	fence := d.term(0)
	stop()
	if err := errors.Join(os.RemoveAll(d.path("data")), os.Rename(older, d.path("data"))); err != nil {
		t.Fatal(err)
	}
	stop = d.startAtTerm(0, fence, func() func() { d.move(); return d.run(d.pagesSink()) })
	d.types("forebay sinks resume pages --addr " + d.address) // the copy has it paused
	repair := d.statusNames("forebay wal repair")
	if status, _, _ := d.command("status"); !strings.Contains(status, "To record that the sink has already received the batches in between") {
		t.Fatal(status)
	}
	if batches, _, _ := d.command("batches"); !strings.Contains(batches, "`"+repair+"`") {
		t.Errorf("the list of batches does not name `%s`:\n%s", repair, batches)
	}
	stop()
	wants(t, exitOK, "echo forebay | "+repair)
	d.move()
	stop = d.run(d.pagesSink())
	d.produce(0, "three")
	d.awaitSinks("idle", 4, "pages")
	stop()
	if rows := d.pages(); rows != "one two three" {
		t.Errorf("the table has %q", rows)
	}
}

// TestRemediesForADestinationOfAHigherTerm: the destination has a higher term and no newer batch,
// as after several starts of a newer copy. The status names the cause, and its remedy works.
func TestRemediesForADestinationOfAHigherTerm(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	stop := d.run(d.pagesSink())
	d.produce(0, "one")
	d.awaitSinks("idle", 2, "pages")
	fence := d.term(0) + 10 // more than the elections of a slow start
	stop()
	d.pages(fmt.Sprintf(`UPDATE forebay_lanes SET term = %d`, fence))
	restart := func() func() { d.move(); return d.run(d.pagesSink()) }
	stop = restart()
	d.produce(0, "two")
	d.awaitSinks("failed", 2, "pages")
	status, _, _ := d.command("status")
	if !strings.Contains(strings.Join(strings.Fields(status), " "), "an outdated copy") {
		t.Errorf("the status names no cause:\n%s", status)
	}
	stop()
	wants(t, exitOK, only(t, status, "forebay operator adopt"))
	stop = restart()
	await.That(t, "the second record", func() bool { return d.pages() != "one" })
	stop()
	if rows := d.pages(); rows != "one two" {
		t.Errorf("the table has %q", rows)
	}
}

// TestRestartsDoNotHideABatchOfANewerCopy: the sink got batch 2 after the backup. The restored
// node cuts another batch 2 while the destination fences it. It must not count as delivered.
func TestRestartsDoNotHideABatchOfANewerCopy(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	restart := func() func() { d.move(); return d.run(d.pagesSink()) }
	stop := d.run(d.pagesSink())
	d.produce(0, "one")
	d.awaitSinks("idle", 2, "pages")
	stop()
	older := copyData(t, d.path("data"))
	stop = restart()
	d.produce(0, "two")
	d.awaitSinks("idle", 3, "pages")
	fence := d.term(0) + 10 // more than the elections of a slow start
	stop()
	d.pages(fmt.Sprintf(`UPDATE forebay_lanes SET term = %d`, fence))
	if err := errors.Join(os.RemoveAll(d.path("data")), os.Rename(older, d.path("data"))); err != nil {
		t.Fatal(err)
	}
	d.produce(0, "three")
	stop = restart()
	d.await("another batch 2", func() bool {
		status, err := d.client.Status(t.Context())
		return err == nil && len(status.Lanes[0].Sinks) == 1 && status.Lanes[0].Sinks[0].Behind > 0
	})
	stop()
	stop = d.startAtTerm(0, fence, restart)
	d.awaitSinks("failed", 2, "pages")
	if status, _, _ := d.command("status"); !strings.Contains(status, "the data directory is older than the delivered data") {
		t.Errorf("the status does not say that the sink is ahead:\n%s", status)
	}
	stop()
}

// TestRemediesForAPrunedLedger: the database changes under an open sink. It has the next batch,
// and has pruned its ledger beyond it.
func TestRemediesForAPrunedLedger(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	stop := d.run(d.pagesSink())
	d.produce(0, "one")
	d.awaitSinks("idle", 2, "pages")
	d.pages(`INSERT INTO pages (page) VALUES ('two')`, `DELETE FROM forebay_ledger`,
		`UPDATE forebay_lanes SET had = 2, next = 3, pruned_below = 3`)
	d.produce(0, "two")
	repair := d.statusNames("forebay wal repair")
	if status, _, _ := d.command("status"); !strings.Contains(status, "the ledger has been pruned") {
		t.Fatal(status)
	}
	stop()
	wants(t, exitOK, "echo forebay | "+repair)
	d.move()
	stop = d.run(d.pagesSink())
	d.produce(0, "three")
	d.awaitSinks("idle", 4, "pages")
	stop()
	if rows := d.pages(); rows != "one two three" {
		t.Errorf("the table has %q", rows)
	}
}

// term waits until the node leads a lane, and returns its Raft term.
func (d *harness) term(lane int) (term uint64) {
	d.t.Helper()
	d.await("the lead", func() bool {
		status, err := d.client.Status(d.t.Context())
		if err != nil || len(status.Lanes) <= lane {
			return false
		}
		term = status.Lanes[lane].Term
		return status.Lanes[lane].Role == "leader"
	})
	return term
}

// startAtTerm starts an older copy of the data until a lane has reached a term. A slow start may
// take several elections, and the destination fences a copy that had fewer.
func (d *harness) startAtTerm(lane int, term uint64, start func() (stop func())) (stop func()) {
	d.t.Helper()
	for stop = start(); d.term(lane) < term; stop = start() {
		stop()
	}
	return stop
}

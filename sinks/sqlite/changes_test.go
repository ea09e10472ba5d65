package sqlite

import (
	"errors"
	"os"
	"testing"

	"forebay/sinks"
)

// deliveredBelow returns the identity of a log that has delivered all batches below next.
func deliveredBelow(term, next uint64) sinks.Identity {
	id := identity(term, next)
	id.Claimed, id.Held = next > 1, next
	return id
}

// of02 are the sink's own tables as 0.2 made them.
var of02 = []string{
	`CREATE TABLE forebay_sinks (target TEXT NOT NULL COLLATE NOCASE PRIMARY KEY,
		format INTEGER NOT NULL, gateway TEXT NOT NULL, log_id TEXT NOT NULL, sink TEXT NOT NULL, node TEXT) STRICT`,
	`CREATE TABLE forebay_lanes (target TEXT NOT NULL COLLATE NOCASE, log_id TEXT NOT NULL, lane INTEGER NOT NULL,
		term INTEGER NOT NULL, next INTEGER NOT NULL, pruned_below INTEGER NOT NULL, PRIMARY KEY (target, log_id, lane)) STRICT, WITHOUT ROWID`,
	`CREATE TABLE forebay_ledger (target TEXT NOT NULL COLLATE NOCASE, log_id TEXT NOT NULL, lane INTEGER NOT NULL, seq INTEGER NOT NULL,
		gateway TEXT NOT NULL, sink TEXT NOT NULL, term INTEGER NOT NULL, at INTEGER NOT NULL, rows INTEGER NOT NULL,
		PRIMARY KEY (target, log_id, lane, seq)) STRICT, WITHOUT ROWID`,
	`INSERT INTO forebay_sinks VALUES ('pages', 1, 'gw', 'log-a', 'pages', 'n1')`,
	`INSERT INTO forebay_lanes VALUES ('pages', 'log-a', 0, 7, 5, 1)`,
	`INSERT INTO forebay_ledger VALUES ('pages', 'log-a', 0, 5, 'gw', 'pages', 7, 0, 1)`,
	`CREATE TABLE pages (page TEXT NOT NULL, score INTEGER NOT NULL, n INTEGER NOT NULL, PRIMARY KEY (page)) STRICT`,
	`INSERT INTO pages VALUES ('a', 1, 1)`,
}

// A database written by version 0.2 has no marks of empty batches. The sink opens it, and compares
// it with the log from then on. Version 0.2 can still use it.
func TestADatabaseOf02(t *testing.T) {
	path := dbPath(t)
	run(t, path, of02...)
	s := newSink(t, totals(t, path))
	if c, err := s.Claim(t.Context()); err != nil || c != (sinks.Claim{Gateway: "gw", LogID: "log-a", Sink: "pages", Node: "n1"}) {
		t.Errorf("it is %+v, %v", c, err)
	}
	id := deliveredBelow(8, 9) // 6 to 8 were empty
	id.Held = 0
	open(t, s, id)
	deliver(t, s, batch(8, 9))
	if err := closeAndWait(s); err != nil {
		t.Fatal(err)
	}
	open(t, newSink(t, totals(t, path)), deliveredBelow(9, 10))
	// These are statements of 0.2.
	expect(t, path, `SELECT format, gateway, log_id, sink, node FROM forebay_sinks WHERE target = 'PAGES'`, "1|gw|log-a|pages|n1")
	run(t, path, `INSERT INTO forebay_sinks (target, format, gateway, log_id, sink, node) VALUES ('other', 1, 'gw', 'log-a', 'others', NULL)`)
}

// A backup is copied over the database file while the sink has it open.
func TestPutBackInPlace(t *testing.T) {
	path := dbPath(t)
	s := newSink(t, totals(t, path))
	open(t, s, deliveredBelow(1, 1))
	deliver(t, s, batch(1, 1, lines(1, "a|1")...))
	if err := closeAndWait(s); err != nil {
		t.Fatal(err)
	}
	night, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	s = newSink(t, totals(t, path))
	open(t, s, deliveredBelow(2, 2))
	deliver(t, s, batch(2, 2, lines(2, "a|1")...))
	s.drop(t.Context()) // close the connection, as after an error
	if err := os.WriteFile(path, night, 0o600); err != nil {
		t.Fatal(err)
	}
	var r recorder
	var again interface{ Reopens() bool }
	if err := s.Deliver(t.Context(), batch(2, 3, lines(3, "a|1")...), r.settle); !errors.As(err, &again) || r.calls != 0 {
		t.Errorf("got %v, want the database to be opened again", err)
	}
	if err := closeAndWait(s); err != nil {
		t.Fatal(err)
	}
	var lacks *sinks.LacksError
	if err := s.Open(t.Context(), deliveredBelow(2, 3)); !errors.As(err, &lacks) || lacks.From.Seq != 2 || lacks.To.Seq != 2 {
		t.Errorf("got %v, want batch 2 to be missing", err)
	}
	expect(t, path, `SELECT score FROM pages`, "1")
}

// Somebody clears the ledger to free space. No batch is applied twice.
func TestALedgerThatWasCleared(t *testing.T) {
	path := dbPath(t)
	s := newSink(t, totals(t, path))
	open(t, s, deliveredBelow(1, 1))
	deliver(t, s, batch(1, 1, lines(1, "a|1")...))
	run(t, path, `DELETE FROM forebay_ledger`)
	deliver(t, s, batch(1, 2, lines(2, "a|1")...))
	run(t, path, `DELETE FROM forebay_ledger`)
	if err := closeAndWait(s); err != nil {
		t.Fatal(err)
	}
	s = newSink(t, totals(t, path))
	open(t, s, deliveredBelow(2, 2)) // killed before the done entry
	deliver(t, s, batch(2, 2, lines(2, "a|1")...))
	deliver(t, s, batch(2, 3, lines(3, "a|1")...))
	expect(t, path, `SELECT score FROM pages`, "3")
}

// An operator may begin an empty table. The sink then forgets the ledger of the old one.
func TestATableThatIsGone(t *testing.T) {
	path := dbPath(t)
	s := newSink(t, totals(t, path))
	open(t, s, deliveredBelow(1, 1))
	deliver(t, s, batch(1, 1, lines(1, "a|1")...))
	run(t, path, `DROP TABLE pages`)
	var again interface{ Reopens() bool }
	if err := s.Deliver(t.Context(), batch(1, 2, lines(2, "a|1")...), new(recorder).settle); !errors.As(err, &again) {
		t.Errorf("got %v, want the database to be opened again", err)
	}
	if err := closeAndWait(s); err != nil {
		t.Fatal(err)
	}
	if err := s.Open(t.Context(), deliveredBelow(1, 1)); !errors.Is(err, sinks.ErrAbsent) {
		t.Errorf("got %v, want %v", err, sinks.ErrAbsent)
	}
	id := deliveredBelow(1, 1) // killed before the done entry of batch 1
	id.Accepted = true
	open(t, s, id)
	deliver(t, s, batch(1, 1, lines(1, "a|1")...))
	expect(t, path, `SELECT score FROM pages`, "1")
}

package dumptest

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"forebay/internal/notice"
	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/internal/test/await"
	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/sinktest"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

// Keys runs the cases for tables without a primary key.
func (c Copy) Keys(t *testing.T) {
	t.Run("UniqueIndex", c.uniqueIndex)
	t.Run("CreatedIndex", c.createdIndex)
	t.Run("PrintedIndex", c.printedIndex)
	t.Run("OtherIndex", c.otherIndex)
	t.Run("FlatEvents", c.flatEvents)
	t.Run("Duplicates", c.duplicates)
	t.Run("UnusableKeys", c.unusableKeys)
}

// CreateKeyless creates a table for [History]. more adds to the definition.
func (c Copy) CreateKeyless(t *testing.T, table, more string) {
	t.Helper()
	c.Exec(t, "CREATE TABLE "+table+" (shop INT NOT NULL, id INT NOT NULL, code INT NOT NULL"+more+")")
}

// History returns events with the key (shop, id). [Copy.HasHistory] checks their result.
func History(table string) []record.Record {
	var events []record.Record
	for i, e := range []struct {
		op             string
		shop, id, code int
	}{{"c", 1, 1, 10}, {"c", 2, 1, 20}, {"c", 1, 2, 30}, {"u", 1, 1, 11}, {"d", 1, 2, 30}} {
		key := fmt.Sprintf(`{"shop":%d,"id":%d`, e.shop, e.id)
		events = append(events, Change(table, int64(i), e.op, key+"}", fmt.Sprintf(`%s,"code":%d}`, key, e.code)))
	}
	return events
}

// HasHistory checks that a table has the result of [History].
func (c Copy) HasHistory(t *testing.T, table string) {
	t.Helper()
	c.Expect(t, "SELECT shop, id, code FROM "+table+" ORDER BY 1, 2", "1|1|11 2|1|20")
}

// openUnaltering opens a sink that may not alter its tables.
func (c Copy) openUnaltering(t *testing.T, table string) sinks.Sink {
	return c.Open(t, sqlsink.Target{Table: table, Mode: sqlsink.Upsert}, mapping.Config{Unwrap: "debezium"})
}

// Try delivers a batch, and ignores its refusals.
func Try(t *testing.T, sink sinks.Sink, seq uint64, events []record.Record) error {
	return sink.Deliver(t.Context(), sinktest.NewBatch(1, seq, events), func(context.Context, []record.Refusal) error { return nil })
}

// Says fails the test unless a text has all parts.
func Says(t *testing.T, text any, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(fmt.Sprint(text), part) {
			t.Fatalf("%q is missing from: %v", part, text)
		}
	}
}

func (c Copy) runPrinted(t *testing.T, text any) {
	t.Helper()
	Says(t, text, "run CREATE UNIQUE INDEX")
	_, statement, _ := strings.Cut(fmt.Sprint(text), "run CREATE")
	c.Exec(t, "CREATE"+statement)
}

func (c Copy) uniqueIndex(t *testing.T) {
	c.CreateKeyless(t, "indexed", ", note INT, UNIQUE (note), UNIQUE (id, shop)")
	sink := c.openUnaltering(t, "indexed")
	sqltest.Deliver(t, sink, 1, 1, History("indexed"))
	c.HasHistory(t, "indexed")
	Audit(t, sink, History("indexed"), "equal")
	rewindFindsKeys(t, sink, History("indexed"))
}

// rewindFindsKeys checks that the dry run of a rewind distinguishes the three keys of [History].
func rewindFindsKeys(t *testing.T, sink sinks.Sink, events []record.Record) {
	t.Helper()
	trial, err := sink.(readback.TrialSource).Trial(t.Context())
	sqltest.Must(t, err)
	defer trial.Close()
	keys := map[readback.Key]bool{}
	for i := range events {
		var outcome readback.Outcome
		sqltest.Must(t, trial.Try(t.Context(), &events[i], &outcome))
		sqltest.Must(t, outcome.Refused)
		keys[outcome.Writes[0].Key] = true
	}
	if len(keys) != 3 {
		t.Errorf("the rewind finds %d keys, want 3", len(keys))
	}
}

// createdIndex starts with a batch that has only a delete.
func (c Copy) createdIndex(t *testing.T) {
	c.CreateKeyless(t, "created", "")
	c.Exec(t, "INSERT INTO created VALUES (1, 2, 30)")
	sink, events := c.Open(t, Upsert("created"), Events()), History("created")
	sqltest.Deliver(t, sink, 1, 1, events[4:])
	c.Expect(t, "SELECT count(*) FROM created", "0")
	sqltest.Deliver(t, sink, 1, 2, events)
	c.HasHistory(t, "created")
	Audit(t, sink, events, "equal")
	c.Exec(t, "UPDATE created SET code = 0 WHERE shop = 2")
	Audit(t, sink, events, "1 changed")
}

func (c Copy) flatEvents(t *testing.T) {
	c.CreateKeyless(t, "flat", "")
	events := sqltest.Lines(`{"shop":1,"id":1,"code":1}`, `{"shop":2,"id":1,"code":2}`, "")
	for i, shop := range []int{1, 2, 1} {
		events[i].Key = fmt.Appendf(nil, `{"shop":%d,"id":1}`, shop)
	}
	events[2].Value = nil
	sqltest.Deliver(t, c.Open(t, Upsert("flat"), mapping.Config{Unwrap: "debezium-flat"}), 1, 1, events)
	c.Expect(t, "SELECT shop FROM flat", "2")
}

func (c Copy) printedIndex(t *testing.T) {
	c.CreateKeyless(t, "printed", "")
	sink := c.openUnaltering(t, "printed")
	c.runPrinted(t, Try(t, sink, 1, History("printed")))
	sqltest.Deliver(t, sink, 1, 1, History("printed"))
	c.HasHistory(t, "printed")
}

// otherIndex: an index on other or further columns never serves as the key.
func (c Copy) otherIndex(t *testing.T) {
	for i, columns := range []string{"code", "shop, id, code", "id, code"} {
		table := fmt.Sprint("other", i)
		c.CreateKeyless(t, table, ", UNIQUE ("+columns+")")
		sink := c.openUnaltering(t, table)
		c.runPrinted(t, sqltest.Deliver(t, sink, 1, 1, History(table), 0, 1, 2, 3, 4)[4].Reason)
		sqltest.Deliver(t, sink, 1, 2, History(table))
		c.HasHistory(t, table)

		table += "_altered"
		c.CreateKeyless(t, table, ", UNIQUE ("+columns+")")
		sink = c.Open(t, Upsert(table), mapping.Config{Unwrap: "debezium"})
		sqltest.Deliver(t, sink, 1, 1, History(table))
		c.HasHistory(t, table)
		Audit(t, sink, History(table), "equal")
		rewindFindsKeys(t, sink, History(table))
	}
}

// duplicates: a table that cannot get its index stops no other table.
func (c Copy) duplicates(t *testing.T) {
	c.CreateKeyless(t, "many_twice", "")
	c.CreateKeyless(t, "many_once", "")
	c.Exec(t, "INSERT INTO many_twice VALUES (7, 7, 1), (7, 7, 2)")
	sink := c.Open(t, Upsert("many_{topic}"), Events())
	refused := sqltest.Deliver(t, sink, 1, 1, append(History("twice")[:1], History("once")...), 0)
	Says(t, refused[0].Reason, "several rows have the same key")
	c.HasHistory(t, "many_once")
	c.Exec(t, "DELETE FROM many_twice")
	warnings := sink.(notice.Reporter).NoticeSet().List()
	if len(warnings) != 1 {
		t.Fatalf("got the warnings %v, want one", warnings)
	}
	c.runPrinted(t, warnings[0].Message)
	sqltest.Deliver(t, sink, 1, 2, History("twice"))
	c.HasHistory(t, "many_twice")
}

func (c Copy) unusableKeys(t *testing.T) {
	c.CreateKeyless(t, "odd_bare", "")
	c.CreateKeyless(t, "odd_indexed", ", UNIQUE (id)")
	sink := c.Open(t, Upsert("odd_{topic}"), Events())
	const row = `{"shop":1,"id":1,"code":1}`
	for i, test := range []struct{ key, want string }{{"", "message.key.columns"}, {`{"ref":1}`, "no column that stores key field"}} {
		events := []record.Record{Change("bare", 0, "c", test.key, row), Change("indexed", 1, "d", test.key, row)}
		for _, refusal := range sqltest.Deliver(t, sink, 1, uint64(i+1), events, 0, 1) {
			Says(t, refusal.Reason, test.want)
		}
	}
}

// Lanes lets several lanes need the same index at once. It needs a server.
func (c Copy) Lanes(t *testing.T) {
	c.CreateKeyless(t, "shared", "")
	var lanes sync.WaitGroup
	for lane := range uint32(3) {
		sink, id := c.Build(t, Upsert("shared"), Events()), sqltest.Identity(1, 1)
		id.Lane = lane
		sqltest.Must(t, sink.Open(t.Context(), id))
		key := fmt.Sprintf(`{"shop":%d,"id":1`, lane)
		batch := sinktest.NewBatch(1, 1, []record.Record{Change("shared", 0, "c", key+"}", key+`,"code":1}`)})
		batch.ID.Lane = lane
		lanes.Go(func() {
			await.Success(t, "the delivery", func() error {
				return sink.Deliver(t.Context(), batch, func(context.Context, []record.Refusal) error { return nil })
			})
		})
	}
	lanes.Wait()
	c.Expect(t, "SELECT count(*) FROM shared", "3")
}

// LargeTable needs a server, and the table "large" of [Copy.CreateKeyless] with more than 32 MiB of rows
// whose shop is 0.
func (c Copy) LargeTable(t *testing.T) {
	target := Upsert("large")
	sink := c.Open(t, target, Events())
	Says(t, Try(t, sink, 1, History("large")), "set rewriteTables = true, or run CREATE UNIQUE INDEX")
	sqltest.Must(t, sink.Close())
	target.RewriteTables = true
	sink = c.Open(t, target, Events())
	await.Success(t, "the index", func() error { return Try(t, sink, 1, History("large")) })
	c.Exec(t, "DELETE FROM large WHERE shop = 0")
	c.HasHistory(t, "large")
}

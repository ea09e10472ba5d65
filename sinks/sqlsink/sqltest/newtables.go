package sqltest

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/sinktest"
	"forebay/sinks/sqlsink"
)

// awaited: a table that is not there yet is no loss, and one that was dropped is.
func (c FieldCases) awaited(t *testing.T) {
	build := func() sinks.Sink { return c.sink(t, insertInto("late"), ofJSON()) }
	openNew := func(term uint64, lane uint32) sinks.Sink {
		sink, id := build(), Identity(term, 1)
		id.New, id.Lane = true, id.Lane+lane
		id.Next.Lane = id.Lane
		Must(t, sink.Open(t.Context(), id))
		return sink
	}
	Deliver(t, openNew(1, 0), 1, 1, nil)
	sink := openNew(2, 0) // removed and added again
	openNew(2, 1)
	Deliver(t, sink, 2, 1, Lines(`no JSON`, `{}`), 0, 1)
	Must(t, sink.(sinks.Watcher).Watch(t.Context()))
	if marks, err := build().(sinks.Adoptable).Marks(t.Context()); len(marks) != 2 || marks[0].Next != 2 {
		t.Errorf("the marks are %v: %v", marks, err)
	}

	recs := Lines(`{"id":1}`)
	crash := func(context.Context, []record.Refusal) error { return sinktest.ErrCrashed }
	if err := Open(t, build(), 3, 2).Deliver(t.Context(), sinktest.NewBatch(3, 2, recs), crash); !errors.Is(err, sinktest.ErrCrashed) {
		t.Fatal(err)
	}
	Deliver(t, Open(t, build(), 4, 2), 4, 2, recs)
	for term := uint64(5); term < 7; term++ {
		c.DB.Expect(t, "SELECT id FROM late", "1")
		c.DB.Exec(t, "DROP TABLE late")
		if err := build().Open(t.Context(), Identity(term, 2)); !errors.Is(err, sinks.ErrAbsent) {
			t.Errorf("a dropped table gives %v", err)
		}
		Deliver(t, openNew(term, 0), term, 1, recs)
	}
}

// lostRace: another lane makes the table while this one surveys its batch.
func (c FieldCases) lostRace(t *testing.T) {
	target := insertInto("race")
	target.AddColumns = true
	batch := sinktest.NewBatch(1, 1, Lines(`{"userId":1,"price":1.5,"mine":2}`))
	read := batch.Read
	batch.Read = func(ctx context.Context, each func(*record.Record) error) error {
		defer c.DB.Exec(t, "CREATE TABLE IF NOT EXISTS race (user_id bigint, price bigint, theirs text)")
		return read(ctx, each)
	}
	Must(t, Open(t, c.sink(t, target, ofJSON()), 1, 1).Deliver(t.Context(), batch, func(context.Context, []record.Refusal) error { return nil }))
	c.DB.Expect(t, "SELECT user_id, mine FROM race WHERE price = 1.5", "1|2")
}

// changeEvents makes one event of Debezium for each operation. The key is a and b, and b counts
// 0, 1, 0, 1.
func changeEvents(schemas bool, ops string) []record.Record {
	const key = `{"field":"a","type":"int32"},{"field":"b","type":"int32"}`
	const row = `"type":"struct","optional":true,"fields":[` + key + `,{"field":"v","type":"int64","optional":true}]`
	wrap := func(fields, payload string) []byte {
		if !schemas {
			return []byte(payload)
		}
		return []byte(`{"schema":{"type":"struct","fields":[` + fields + `]},"payload":` + payload + `}`)
	}
	recs := Lines(make([]string, len(ops))...)
	for i, op := range ops {
		before, after := "null", fmt.Sprintf(`{"a":7,"b":%d,"v":%d}`, i%2, i)
		if op == 'd' {
			before, after = after, before
		}
		recs[i].Key = wrap(key, fmt.Sprintf(`{"a":7,"b":%d}`, i%2))
		recs[i].Value = wrap(`{"field":"before",`+row+`},{"field":"after",`+row+`},{"field":"op","type":"string"}`,
			fmt.Sprintf(`{"before":%s,"after":%s,"op":"%c"}`, before, after, op))
	}
	return recs
}

func (c FieldCases) changes(t *testing.T) {
	source := mapping.Config{Unwrap: "debezium", Columns: []mapping.Column{{Name: "b", Type: "int"}}}
	target := sqlsink.Target{Table: "copy_{topic}", Mode: sqlsink.Upsert, Create: true}
	sink := Open(t, c.sink(t, target, source), 1, 1)
	Deliver(t, sink, 1, 1, changeEvents(true, "d"))
	refusesUnlessDropped(t, sink, 2, changeEvents(false, "c"), "cannot create the table automatically")
	Deliver(t, sink, 1, 3, changeEvents(true, "ccud"))
	noticesHave(t, sink)
	c.DB.Expect(t, "SELECT * FROM copy_t", "0|7|2|t|0|2")

	Deliver(t, Open(t, c.sink(t, insertInto("events"), source), 1, 1), 1, 1, changeEvents(true, "cd"))
	c.DB.Expect(t, "SELECT _op FROM events ORDER BY 1", "c d")
	c.DB.Exec(t, "CREATE TABLE no_op (a int, b int)")
	sink = Open(t, c.sink(t, insertInto("no_op"), source), 1, 1)
	reasonsHave(t, Deliver(t, sink, 1, 1, changeEvents(true, "cd"), 1), `mode = "upsert"`)
}

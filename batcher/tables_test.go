package batcher

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"forebay/internal/record"
)

// routing stands before a sink. It reports a table "orders", and 400 tables that are new in each batch.
type routing struct{ Sink }

func (r routing) Deliver(ctx context.Context, b record.Batch, settle func(context.Context, []record.Refusal) error) error {
	counts := []record.TableCount{{Table: "orders", Written: 2, Refused: 1}, {Table: "filtered"}}
	for i := range 400 {
		counts = append(counts, record.TableCount{Table: fmt.Sprint(b.ID.Seq, "_", i), Written: 1})
	}
	record.NoteTables(ctx, counts)
	return r.Sink.Deliver(ctx, b, settle)
}

func TestTablesAreCountedOnceAndBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink, cfg := refusing(Park)
		sink.write = failing(1, errDown)
		cfg.Sink = routing{sink}
		var totals record.TableTotals
		r := runIn(totals.Attach(t.Context()), t, testConfig(cfg), l)
		for offset := range int64(3) {
			l.batch("t", 2*offset)
			pass(time.Minute)
		}
		tables := map[string]record.TableCount{}
		for _, c := range totals.BySink()["a"] {
			tables[c.Table] = c
		}
		expect(t, "tables", len(tables), record.MaxCountedTables)
		expect(t, "written and refused", [2]int64{tables["orders"].Written, tables["orders"].Refused}, [2]int64{6, 3})
		expect(t, "a table without records", tables["filtered"].Table, "")
		for i := range 400 {
			expect(t, "a table of the second batch", tables[fmt.Sprint("2_", i)].Written, 1)
		}
		r.end()
		expect(t, "sinks after the end", len(totals.BySink()), 0)
	})
}

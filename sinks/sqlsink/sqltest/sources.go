package sqltest

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/hex"
	"slices"
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/internal/test/debezium"
	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/sinktest"
	"forebay/sinks/sqlsink"
)

func copyOf(table string) sqlsink.Target {
	return sqlsink.Target{Table: table, Mode: sqlsink.Upsert, Create: true, AddColumns: true}
}

func ofEvents() mapping.Config { return mapping.Config{Unwrap: "debezium"} }

// feed delivers batch after batch in term 1.
type feed struct {
	sink sinks.Sink
	seq  uint64
}

func (c FieldCases) feed(t *testing.T, target sqlsink.Target, source mapping.Config) *feed {
	t.Helper()
	return &feed{sink: Open(t, c.sink(t, target, source), 1, 1)}
}

// deliver cuts records into batches of a size, and returns all refusals.
func (f *feed) deliver(t *testing.T, recs []record.Record, size int) (all []record.Refusal) {
	t.Helper()
	for some := range slices.Chunk(recs, size) {
		f.seq++
		Must(t, f.sink.Deliver(t.Context(), sinktest.NewBatch(1, f.seq, some), func(_ context.Context, r []record.Refusal) error {
			all = append(all, r...)
			return nil
		}))
	}
	return all
}

func (c FieldCases) expectCopy(t *testing.T, table string, source debezium.SourceTable) {
	t.Helper()
	_, rows := c.DB.query(t, "SELECT "+strings.Join(source.Columns, ", ")+" FROM "+table+" ORDER BY 1, 2")
	isText := strings.HasSuffix(source.Name, "varchar")
	sameValue := func(got sql.NullString, want string) bool {
		if !got.Valid {
			return want == debezium.Null
		}
		if want == "0.10000000149011612" { // the source's ALTER made this of a FLOAT, and sent no event
			want = "0.1"
		}
		return got.String == want || hex.EncodeToString([]byte(got.String)) == want ||
			(!isText && sameNumber(got.String, want)) || sameTime(got.String, want)
	}
	if !slices.EqualFunc(rows, source.Rows, func(got []sql.NullString, want []string) bool { return slices.EqualFunc(got, want, sameValue) }) {
		t.Errorf("%s has\n%v\nand its source\n%v", table, rows, source.Rows)
	}
}

// database copies all tables of a source through its changes. Each is equal, or a notice names it.
func (c FieldCases) database(t *testing.T) {
	shop := debezium.RecordedShop(t)
	var recs []record.Record
	for _, table := range shop.Tables {
		recs = append(recs, table.Events[debezium.Envelopes]...)
	}
	slices.SortStableFunc(recs, func(a, b record.Record) int { return cmp.Compare(a.Offset, b.Offset) })

	f := c.feed(t, copyOf("db_{source.table}"), ofEvents())
	refused := f.deliver(t, recs, 30)
	noticesHave(t, f.sink,
		`"db_no_key" is causing records to be refused: a new table needs a key`,
		`"db_wider_key" is causing records to be refused: the event has more key columns`)
	for _, r := range refused {
		if !strings.HasSuffix(r.Topic, "_key") {
			t.Errorf("refused %v", r)
		}
	}
	c.feed(t, copyOf("once_{source.table}"), ofEvents()).deliver(t, recs, len(recs))
	for _, table := range shop.Tables {
		if !strings.HasSuffix(table.Name, "_key") {
			c.expectCopy(t, "db_"+table.Name, table)
			c.expectCopy(t, "once_"+table.Name, table)
		}
	}
}

// mend runs the statement of the first refusal, and delivers the events from there on again. A
// file has no such statement.
func (c FieldCases) mend(t *testing.T, f *feed, table string, source debezium.SourceTable, first record.Refusal) {
	t.Helper()
	noticesHave(t, f.sink, table)
	if _, server := f.sink.(sqlsink.ServerSink); !server {
		return
	}
	_, statement, found := strings.Cut(record.Reveal(first.Reason), ": run ")
	if !found {
		t.Fatalf("no statement in %q", first.Reason)
	}
	c.DB.Exec(t, statement)
	Must(t, refuseNone(t.Context(), f.deliver(t, source.Events[debezium.Envelopes][first.Offset:], 100)))
	c.expectCopy(t, table, source)
	noticesHave(t, f.sink)
}

func (c FieldCases) narrowColumns(t *testing.T) {
	shop := debezium.RecordedShop(t)
	for name, typ := range map[string]string{"int_to_varchar": "int", "date_to_datetime": "date", "wider_decimal": "decimal(8,2)"} {
		source, target := shop.Table(t, name), copyOf("narrow_"+name)
		target.AddColumns = false
		if name == "wider_decimal" { // the other changes of type are refused by default
			target.PrecisionLoss = "refuse"
		}
		c.DB.Exec(t, "CREATE TABLE "+target.Table+" (id int PRIMARY KEY, v "+typ+")")
		f := c.feed(t, target, ofEvents())
		refused := f.deliver(t, source.Events[debezium.Envelopes], 100)
		if len(refused) != 2 {
			t.Fatalf("%s refused %v", name, refused)
		}
		c.mend(t, f, target.Table, source, refused[0])
	}
}

func (c FieldCases) eventKeys(t *testing.T) {
	source := debezium.RecordedShop(t).Table(t, "wider_key")
	events := source.Events[debezium.Envelopes]
	f := c.feed(t, copyOf("keyed"), ofEvents())
	refused := f.deliver(t, events, 4)
	c.DB.Expect(t, "SELECT id, region FROM keyed ORDER BY 1", "1|eu 2|eu 4|eu 5|eu 6|eu")
	c.mend(t, f, "keyed", source, refused[0])

	target := copyOf("merged")
	target.IgnoreEventKey = true
	Must(t, refuseNone(t.Context(), c.feed(t, target, ofEvents()).deliver(t, events, 4)))

	target = copyOf("by_region")
	target.Key = []string{"region"}
	f = c.feed(t, target, ofEvents())
	f.deliver(t, events[:2], 2)
	noticesHave(t, f.sink, "a different key than its events")

	target = copyOf("renamed_key")
	target.Key = []string{"number"}
	f = c.feed(t, target, mapping.Config{Unwrap: "debezium", Columns: []mapping.Column{{Name: "number", Value: "row.id"}}})
	if again := f.deliver(t, events, 4); len(again) != len(refused) {
		t.Errorf("with a renamed key, refused %v", again)
	}
}

func (c FieldCases) flattened(t *testing.T) {
	source := debezium.RecordedShop(t).Table(t, debezium.Products)
	flat := mapping.Config{Unwrap: "debezium-flat", Columns: []mapping.Column{
		{Name: "id", Type: "int"},
		{Name: "price", Type: "decimal(10,2)"},
		{Name: "released", Type: "date"},
		{Name: "updated", Type: "datetime", Unit: "ms"},
		{Name: "photo", Type: "bytes"},
		{Name: "name", Type: "string"},
	}}
	for _, format := range []debezium.Format{debezium.FlatTombstone, debezium.FlatRewrite, debezium.FlatNull} {
		table, events := string(format), source.Events[format]
		Must(t, refuseNone(t.Context(), c.feed(t, copyOf(table), flat).deliver(t, events, 3)))
		c.expectCopy(t, table, source)

		Must(t, refuseNone(t.Context(), c.feed(t, insertInto(table+"_log"), flat).deliver(t, events, 3)))
		c.DB.Expect(t, "SELECT id FROM "+table+"_log WHERE _op = 'd'", "2")
	}

	// An existing table stands in for the schema.
	c.DB.Exec(t, "CREATE TABLE prices (id int PRIMARY KEY, price decimal(10,2))")
	target := sqlsink.Target{Table: "prices", Mode: sqlsink.Upsert}
	c.feed(t, target, mapping.Config{Unwrap: "debezium-flat"}).deliver(t, source.Events[debezium.FlatNull], 3)
	c.DB.Expect(t, "SELECT * FROM prices WHERE id < 4 ORDER BY 1", "1|19.99 3|-0.05")
}

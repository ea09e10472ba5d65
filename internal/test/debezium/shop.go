package debezium

import (
	"slices"
	"testing"

	"forebay/internal/record"
)

// Shop is a MySQL database whose tables were altered while Debezium read them. Each table is named
// after its change. testdata/shop.sql makes what the snapshot reads, and testdata/shop_changes.sql
// has the later statements.
type Shop struct {
	// Tables are sorted by name.
	Tables []SourceTable
}

// SourceTable is a table after its last change, with its events.
type SourceTable struct {
	Name    string
	Columns []string
	// Rows are sorted by the first two columns. A value is the driver's text, hexadecimal for a
	// BLOB, or [Null].
	Rows [][]string
	// Events holds the topics FORMAT.shop.TABLE, which have one partition. Only [Products] has
	// other formats than [Envelopes].
	Events map[Format][]record.Record `json:"-"`
}

// Null stands for NULL in [SourceTable.Rows].
const Null = "NULL"

// Products is the table with a DECIMAL, a DATE, a DATETIME, a BLOB and a TEXT. It is not altered.
const Products = "products"

// Format names a connector by the JSON that it writes.
type Format string

// The flat formats come from ExtractNewRecordState, have no schemas, and differ in their deletes.
const (
	// Envelopes are whole change events with schemas. A tombstone follows each delete.
	Envelopes Format = "envelopes"
	// FlatTombstone deletes by a tombstone.
	FlatTombstone Format = "flat_tombstone"
	// FlatRewrite deletes by the old row with "__deleted":"true".
	FlatRewrite Format = "flat_rewrite"
	// FlatNull deletes by a value of the four bytes "null". It is the transform's default.
	FlatNull Format = "flat_null"
)

const (
	shopTables = "testdata/shop.tables.jsonl.gz"
	shopEvents = "testdata/shop.events.jsonl.gz"
)

// RecordedShop returns a recorded result of [LiveShop]. It needs no server.
func RecordedShop(tb testing.TB) Shop {
	tb.Helper()
	return newShop(decodeLines[SourceTable](tb, shopTables), decodeLines[event](tb, shopEvents))
}

// Table returns the table of this name.
func (s Shop) Table(tb testing.TB, name string) SourceTable {
	tb.Helper()
	at := slices.IndexFunc(s.Tables, func(t SourceTable) bool { return t.Name == name })
	if at < 0 {
		tb.Fatalf("the shop has no table %s", name)
	}
	return s.Tables[at]
}

func newShop(tables []SourceTable, events []event) Shop {
	topics := map[string][]record.Record{}
	for _, e := range events {
		offset := int64(len(topics[e.Topic]))
		topics[e.Topic] = append(topics[e.Topic], record.Record{Topic: e.Topic, Offset: offset, Key: e.Key, Value: e.Value})
	}
	for i := range tables {
		t := &tables[i]
		t.Events = map[Format][]record.Record{}
		for _, format := range t.formats() {
			t.Events[format] = topics[t.topic(format)]
		}
	}
	return Shop{Tables: tables}
}

func (t SourceTable) formats() []Format {
	if t.Name == Products {
		return []Format{Envelopes, FlatTombstone, FlatRewrite, FlatNull}
	}
	return []Format{Envelopes}
}

func (t SourceTable) topic(format Format) string { return string(format) + ".shop." + t.Name }

func decodeLines[T any](tb testing.TB, path string) (all []T) {
	tb.Helper()
	lines := open(tb, path)
	for lines.More() {
		var line T
		check(tb, lines.Decode(&line))
		all = append(all, line)
	}
	return all
}

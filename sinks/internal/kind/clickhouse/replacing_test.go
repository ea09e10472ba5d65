package clickhouse

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"forebay/internal/notice"
	"forebay/internal/readback/readbacktest"
	"forebay/internal/test/debezium"
	"forebay/sinks"
	"forebay/sinks/internal/bulk/bulktest"
	"forebay/sinks/sinktest"
)

const (
	marks     = ", _version UInt64, is_deleted UInt8"
	byVersion = "ReplacingMergeTree(_version, is_deleted) ORDER BY "
	window    = " SETTINGS non_replicated_deduplication_window = 1000"
)

func unwrapped() *sinks.Mapping { return &sinks.Mapping{Unwrap: "debezium"} }

// tombstone returns one for the key n. All records have the same time.
func tombstone(offset int64, n int) sinks.Record {
	return sinks.Record{Topic: "t", Offset: offset, Timestamp: 1_700_000_000_000, Key: fmt.Appendf(nil, `{"n":%d}`, n)}
}

// change returns an event without a schema.
func change(offset int64, op sinks.Op, n int, fields string) sinks.Record {
	side := "after"
	if op == sinks.OpDelete {
		side = "before"
	}
	rec := tombstone(offset, n)
	rec.Value = fmt.Appendf(nil, `{"op":%q,"source":{},%q:{"n":%d,%s}}`, op, side, n, fields)
	return rec
}

func batchOf(seq uint64, records ...sinks.Record) sinks.Batch {
	return sinktest.NewBatch(1, seq, records)
}

func (d *database) final(t *testing.T, s *Settings, columns, want string) {
	t.Helper()
	got := d.sql(t, "SELECT %s FROM %s FINAL ORDER BY 1 FORMAT TSVRaw", columns, s.Table)
	bulktest.Equal(t, columns, strings.Join(strings.Fields(got), " "), want)
}

func (d *database) changes(t *testing.T) {
	t.Run("WithoutSchemas", d.withoutSchemas)
	t.Run("Order", d.changeOrder)
	t.Run("Engines", d.changeEngines)
	t.Run("KeptDeletes", d.keptDeletes)
	t.Run("Warnings", d.changeWarnings)
	t.Run("Recorded", d.recordedChanges)
	t.Run("Proposed", d.proposedTable)
}

func (d *database) withoutSchemas(t *testing.T) {
	for _, c := range []struct{ sql, value, want string }{
		{"DateTime64(6, 'UTC')", "1772370855123456", "2026-03-01 13:14:15.123456"},
		{"DateTime64(3, 'UTC')", "1772370855123", "2026-03-01 13:14:15.123"},
		{"DateTime64(3, 'UTC')", "-1", "1969-12-31 23:59:59.999"},
		{"DateTime64(3, 'UTC')", "1772370855123456", "2026-03-01 13:14:15.123"},
		{"DateTime('UTC')", "1772370855000", "2026-03-01 13:14:15"},
		{"Time64(6)", "47655123456", "13:14:15.123456"},
		{"JSON", `"{\"a\":\"b\"}"`, `{"a":"b"}`},
	} {
		s := d.create(t, "n UInt8, v "+c.sql, plain)
		bulktest.Deliver(t, bulktest.Open(t, s, unwrapped()), batchOf(1, change(0, "c", 1, `"v":`+c.value)), nil)
		d.holds(t, s, "1 "+c.want)
	}
}

func (d *database) changeOrder(t *testing.T) {
	s := d.create(t, origin+"n UInt8, v String"+marks, byVersion+"n"+window)
	events := []sinks.Record{
		change(0, "c", 1, `"v":"old","version":9`), change(1, "c", 2, `"v":"x"`), change(2, "c", 3, `"v":"x"`),
		change(3, "u", 1, `"v":"new","version":1`), change(4, "d", 2, `"v":null`), tombstone(5, 3),
	}
	sink := bulktest.Open(t, s, unwrapped())
	bulktest.Deliver(t, sink, batchOf(1, events[:3]...), nil)
	readbacktest.Finds(t, bulktest.Make(t, s, unwrapped()).(sinks.Auditable), "equal", batchOf(1, events[:3]...))
	bulktest.Deliver(t, sink, batchOf(2, events[3:]...), nil)
	d.sql(t, "OPTIMIZE TABLE %s FINAL", s.Table)
	bulktest.Deliver(t, sink, batchOf(3, events[:3]...), nil) // as after a redrive
	d.final(t, s, "n, v", "1 new")

	corrected := unwrapped()
	corrected.Columns = []sinks.Column{{Name: "v", Value: "upper(row.v ?? '')"}}
	bulktest.Deliver(t, bulktest.Rewind(t, bulktest.Open(t, s, corrected)), batchOf(1, events...), nil)
	d.final(t, s, "n, v", "1 NEW")

	inNewTopic := change(0, "c", 2, `"v":"back"`)
	inNewTopic.Timestamp += 1000
	bulktest.Deliver(t, sink, batchOf(4, inNewTopic), nil)
	d.final(t, s, "n, v", "1 NEW 2 back")
	hasCodes(t, sink, notice.UnstoredField)
	loses(t, sink, "version")
}

// keptDeletes follows the advice that takes the place of softDelete.
func (d *database) keptDeletes(t *testing.T) {
	s := d.create(t, "n UInt8, v String"+marks, "ReplacingMergeTree(_version) ORDER BY n"+window)
	m := unwrapped()
	m.When = "value != nil"
	events := batchOf(1, change(0, "c", 1, `"v":"a"`), change(1, "c", 2, `"v":"b"`), change(2, "d", 1, `"v":"a"`), tombstone(3, 1))
	bulktest.Deliver(t, bulktest.Open(t, s, m), events, nil)
	d.final(t, s, "n, v, is_deleted", "1 a 1 2 b 0")

	s.SoftDelete = "is_deleted"
	if got := bulktest.Problems(t, s, m); !strings.Contains(got, "softDelete: is not supported") {
		t.Errorf("got %q", got)
	}
}

func (d *database) changeEngines(t *testing.T) {
	b := batchOf(1, change(0, "c", 1, `"v":1`), change(1, "c", 2, `"v":1`), change(2, "d", 1, `"v":1`), tombstone(3, 1),
		change(4, "d", 2, `"v":1`), tombstone(5, 2), change(6, "c", 2, `"v":2`))
	for _, c := range []struct{ columns, arguments string }{
		{"_offset UInt64, is_deleted UInt8", "_offset, is_deleted"},
		{"`the ver` UInt32, gone UInt8 DEFAULT 0", "`the ver`, gone"},
		{"at DateTime64(3), gone Bool", "at, gone"},
		{"_offset UInt64, _op String, gone UInt8 DEFAULT _op = 'd'", "_offset, gone"},
		{"gone UInt8", "v, gone"},
	} {
		s := d.create(t, "n UInt8, v UInt64, "+c.columns, "ReplacingMergeTree("+c.arguments+") ORDER BY n"+window)
		sink := bulktest.Open(t, s, unwrapped())
		bulktest.Deliver(t, sink, b, nil)
		d.final(t, s, "n, v", "2 2")
		warns(t, sink, "")
	}
	s := d.create(t, "n UInt8, is_deleted UInt8", "ReplacingMergeTree ORDER BY n")
	bulktest.Deliver(t, bulktest.Open(t, s, unwrapped()), b, nil)
	d.final(t, s, "*", "1 1 2 0")

	s = d.create(t, "n UInt8, v UInt8"+marks, byVersion+"v"+window)
	s.IgnoreEventKey = true
	sink := bulktest.Open(t, s, unwrapped())
	bulktest.Deliver(t, sink, batchOf(1, change(0, "c", 1, `"v":0`), tombstone(1, 2)), nil)
	d.final(t, s, "n, v", "1 0")
	warns(t, sink, "")
}

func (d *database) changeWarnings(t *testing.T) {
	early := change(1, "u", 1, `"v":2`)
	early.Timestamp--
	const byField = "ReplacingMergeTree(v, is_deleted) ORDER BY n"
	for _, c := range []struct {
		engine, words string
		second        sinks.Record
	}{
		{byVersion + "n", "go backward", early},
		{byVersion + "(n, v)", "differs from the events' key (‹n›)", change(1, "u", 1, `"v":2`)},
		{byField, "REPLICA IDENTITY FULL", change(1, "d", 1, `"v":0`)},
		{byField, "only some events", change(1, "u", 1, `"w":0`)},
	} {
		sink := bulktest.Open(t, d.create(t, "n UInt8, v UInt64"+marks, c.engine), unwrapped())
		bulktest.Deliver(t, sink, batchOf(1, change(0, "c", 1, `"v":1`), c.second), nil)
		warns(t, sink, c.words)
	}
}

// things has String for the source's dates and times that are infinite, or beyond 1900 to 2299.
const things = `id Int64, qty Int32, small Nullable(Int16), flag Nullable(Bool), ratio Nullable(Float32), score Nullable(Float64),
	price Nullable(Decimal(12, 2)), amount Nullable(Decimal(76, 30)), name Nullable(String), code Nullable(String),
	body Nullable(String), data Nullable(String), day Nullable(String), clock Nullable(Time64(6)), clock3 Nullable(Time64(3)),
	zoned Nullable(String), wall Nullable(String), wall3 Nullable(String), moment Nullable(String), span Nullable(String),
	doc Nullable(String), docb Nullable(String), ref Nullable(UUID), mood Nullable(Enum8('sad' = 1, 'glad' = 2)), addr Nullable(String),
	tags Array(Nullable(String)), counts Array(Int32), prices Array(Nullable(Decimal(8, 2))), days Array(Date32), refs Array(UUID)`

func (d *database) recordedChanges(t *testing.T) {
	m := unwrapped()
	m.Columns = []sinks.Column{
		{Name: "data", Type: "bytes"},
		{Name: "day", Type: "date"},
		{Name: "wall", Type: "datetime"},
		{Name: "wall3", Type: "datetime", Unit: "ms"},
		{Name: "span", Type: "interval"},
	}
	var copies []string
	for _, connector := range []string{"schemas", "bare"} {
		s := d.create(t, things+marks, byVersion+"id"+window)
		sink := bulktest.Open(t, s, m)
		events := debezium.Recorded(t, connector, "whole")
		bulktest.Deliver(t, sink, batchOf(1, events...), nil)
		slices.Reverse(events)
		bulktest.Deliver(t, sink, batchOf(2, events...), nil)
		warns(t, sink, "")
		d.final(t, s, "id, qty, price, length(data), day, wall3",
			`1 7 20 3 2026-03-01 2026-03-01T13:14:15.123 2 -2147483648 -9999999999.99 0 0001-01-01 1969-12-31T23:59:59.999 `+
				`5 2 \N 2400 \N \N 6 0 \N \N \N \N 7 0 \N \N 9999-12-31 infinity`)
		copies = append(copies, d.sql(t, "SELECT * FROM %s FINAL ORDER BY id", s.Table))

		s = d.create(t, things+marks, byVersion+"id")
		bulktest.Deliver(t, bulktest.Open(t, s, m), batchOf(1, debezium.Recorded(t, connector, "usual")...), bulktest.Refused{6: "REPLICA IDENTITY FULL"})
		d.final(t, s, "id", "1 2 5 6 7")
	}
	bulktest.Equal(t, "the copy without schemas", copies[1], copies[0])
}

func (d *database) proposedTable(t *testing.T) {
	s, m := defaults(), unwrapped()
	s.URL, s.Table, s.AddColumns = "http://"+d.Addr, "proposed", true
	m.Columns = []sinks.Column{{Name: "id"}, {Name: "price"}}
	events := debezium.Recorded(t, "schemas", "whole")
	k := bulktest.Make(t, s, m).(*sink)
	var rows sinks.Rows
	bulktest.Check(t, errors.Join(sinks.ApplyAll(t.Context(), k.mapper, &events[0], &rows)))
	create, err := k.ProposeTable(s.Table, slices.Values([]*sinks.Row{&rows.List[0]}))
	bulktest.Check(t, err)
	d.sql(t, "%s", create)

	sink := bulktest.Open(t, s, m)
	bulktest.Deliver(t, sink, batchOf(1, events...), bulktest.Refused{1: "Date32", 4: "Date32"})
	warns(t, sink, "")
	d.final(t, s, "id, price, wall3, prices", `1 20 2026-03-01 13:14:15.123000 [1.5,-0.01] 5 \N \N [] 6 \N \N []`)
}

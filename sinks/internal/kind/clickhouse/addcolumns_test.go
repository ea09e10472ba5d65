package clickhouse

import (
	"strings"
	"testing"

	"forebay/sinks"
	"forebay/sinks/internal/bulk/bulktest"
)

func (d *database) growing(t *testing.T, columns string) *Settings {
	t.Helper()
	s := d.create(t, columns, heeding)
	s.AddColumns = true
	return s
}

func (d *database) hasColumns(t *testing.T, s *Settings, want ...string) {
	t.Helper()
	got := d.sql(t, "SELECT name || ' ' || type FROM system.columns WHERE database = 'default' AND table = '%s' FORMAT TSVRaw",
		parseTableName(s.Table).name)
	bulktest.Equal(t, "columns", strings.Split(got, "\n"), want)
}

func (d *database) addColumns(t *testing.T) {
	t.Run("Fields", d.addsFields)
	t.Run("Mapping", d.addsMappedColumns)
	t.Run("Repeats", d.addsWithoutRepeats)
	t.Run("Limits", d.addsWithinLimits)
}

func (d *database) addsFields(t *testing.T) {
	s := d.growing(t, "n UInt8, m UInt8 MATERIALIZED n")
	sink := bulktest.Open(t, s, fields())
	bulktest.Deliver(t, sink, bulktest.Batch(1, `{"n":1,"m":1,"U":10,"none":null,"at":"2026-03-01T10:00:00Z","_offset":true}`), nil)
	bulktest.Deliver(t, sink, bulktest.Batch(2, `{"n":2,"u":[1]}`, `{"n":3,"U":10.75}`, `{"n":1.5}`), bulktest.Refused{2: "UInt8"})
	d.hasColumns(t, s, "n UInt8", "m UInt8", "U Nullable(Decimal(76, 30))", "at Nullable(DateTime64(6, 'UTC'))",
		"_offset_ Nullable(Bool)", "u Nullable(String)")
	d.holds(t, s, `1 10 2026-03-01 10:00:00.000000 true \N 2 \N \N \N [1] 3 10.75 \N \N \N`)
}

func (d *database) addsMappedColumns(t *testing.T) {
	s, m := d.growing(t, "n UInt8"), withRest()
	m.Columns = []sinks.Column{{Name: "price", Type: "decimal(9,2)"}, {Name: "later"}, {Name: "_partition"}, {Name: "_offset"}}
	table := deliver(t, s, m, `{"n":1,"v":1,"none":null}`, `{"n":2,"v":"x"}`)
	d.hasColumns(t, s, "n UInt8", "_rest Nullable(String)", "price Nullable(Decimal(9, 2))",
		"_partition Nullable(Int64)", "_offset Nullable(Int64)", "v Nullable(Int64)")
	d.holds(t, s, `1 \N \N 3 1000 1 2 {"v":"x"} \N 3 1001 \N`)
	table.finds("equal")
}

func (d *database) addsWithoutRepeats(t *testing.T) {
	s := d.growing(t, "n UInt8")
	s.MaxRecords = 1
	first := bulktest.Batch(1, `{"n":1,"a":null,"b":null}`, `{"n":2,"a":1}`)
	for _, b := range []sinks.Batch{first, bulktest.Batch(2, `{"n":3,"a":0.5,"b":1}`), first} {
		bulktest.Deliver(t, bulktest.Open(t, s, fields()), b, nil)
	}
	d.holds(t, s, `1 \N \N 2 1 \N 3 0.5 1`)
}

func (d *database) addsWithinLimits(t *testing.T) {
	s := d.growing(t, "n UInt8")
	sink := bulktest.Open(t, s, fields())
	odd := `{"n":1,"":1,"a":1,"a.null":2,"_row_exists":3,"_part":4,"` + "`'" + `\\\n":5,"x.y":6,"x":7}`
	bulktest.Deliver(t, sink, bulktest.Batch(1, odd), nil)
	warns(t, sink, `has no column for "", so`)
	d.holds(t, s, "1 1 2 3 4 5 6 7")

	bulktest.Waits(t, bulktest.Open(t, s, unwrapped()), batchOf(2, change(0, "c", 1, `"day":20513`)), `cannot add column "day" automatically`)
	b := bulktest.Batch(2, `{"z":1}`)
	s.User, s.Password = "writer", "secret"
	bulktest.Waits(t, bulktest.Open(t, s, fields()), b, "grant ALTER ADD COLUMN")
	s = d.create(t, "n UInt8", "Null")
	s.AddColumns = true
	bulktest.Waits(t, bulktest.Open(t, s, fields()), b, "MergeTree family")
}

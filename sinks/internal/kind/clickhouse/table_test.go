package clickhouse

import (
	"testing"

	"forebay/sinks"
	"forebay/sinks/internal/bulk/bulktest"
)

func (d *database) nested(t *testing.T) {
	const columns = "n UInt8, items Nested(sku String, unit_count UInt8)"
	values := []string{
		`{"n":1,"items":[{"sku":"a","unitCount":1},{"sku":"b"}]}`,
		`{"n":2,"items":null}`,
		`{"n":3,"items.sku":["c"],"items.unit_count":[3]}`,
		`{"n":4,"items":[{"unit_count":300}]}`,
		`{"n":5,"items":[{"sku":"d","x":1}]}`,
	}
	s := d.create(t, columns, plain)
	bulktest.Deliver(t, bulktest.Open(t, s, fields()), bulktest.Batch(1, values...), bulktest.Refused{3: "range", 4: "no member"})
	d.holds(t, s, "1 ['a','b'] [1,0] 2 [] [] 3 ['c'] [3]")

	s = d.create(t, columns+", _rest String", plain)
	deliver(t, s, withRest(), values[3:]...)
	d.holds(t, s, `4 [] [] {"items":[{"unit_count":300}]} 5 ['d'] [0] {"items":[{"sku":"d","x":1}]}`)

	table := deliver(t, d.create(t, origin+"_timestamp DateTime64(3), "+columns, byOffset), fields(), values...)
	table.finds("equal")
	d.alter(t, table.Table, "UPDATE `items.sku` = ['a', 'x'] WHERE n = 1")
	table.finds("1000 changed")
}

func (d *database) timestamps(t *testing.T) {
	for _, c := range []struct{ sql, value, want string }{
		{"DateTime64(3, 'UTC')", `{"n":1}`, "2023-11-14 22:13:21.000"},
		{"Int64", `{"n":1}`, "1700000001000"},
		{"Int64", `{"n":1,"_timestamp":5}`, "5"},
		{"Int64 DEFAULT 7", `{"n":1}`, "7"},
	} {
		s := d.create(t, "n UInt8, _timestamp "+c.sql, plain)
		deliver(t, s, fields(), c.value)
		d.holds(t, s, "1 "+c.want)
	}
}

func (d *database) zones(t *testing.T) {
	const local = `"2026-03-01 20:00:00"`
	for _, c := range []struct{ sql, value, timeZone, warning string }{
		{"DateTime('Asia/Shanghai')", local, "", `timeZone to "Asia/Shanghai"`},
		{"Array(DateTime64(3))", "[" + local + "]", "", "America/New_York"},
		{"DateTime('Asia/Shanghai')", local, "UTC", ""},
		{"DateTime('Asia/Shanghai')", `"2026-03-01T20:00:00+08:00"`, "", ""},
		{"DateTime64(3, 'UTC')", local, "", ""},
	} {
		sink := bulktest.Open(t, d.create(t, "n "+c.sql, heeding), &sinks.Mapping{Fields: "json", TimeZone: c.timeZone})
		bulktest.Deliver(t, sink, bulktest.Batch(1, `{"n":`+c.value+`}`), nil)
		warns(t, sink, c.warning)
	}
}

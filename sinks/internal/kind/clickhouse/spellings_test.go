package clickhouse

import (
	"testing"

	"forebay/sinks"
	"forebay/sinks/internal/bulk/bulktest"
)

func (d *database) spellings(t *testing.T) {
	s := d.growing(t, "n UInt8, _offset Int64")
	sink := bulktest.Open(t, s, fields())
	bulktest.Deliver(t, sink, bulktest.Batch(1, `{"n":1,"amount":10,"offset":1,"_offset":1}`, `{"N":2}`), nil)
	bulktest.Equal(t, "notices", noticesWith(sink, "differently spelled"), nil)
	bulktest.Deliver(t, sink, bulktest.Batch(2, `{"n":3,"Amount":10}`), nil)
	notice := warnsOnce(t, sink, "differently spelled", `"amount"`, `"Amount"`)
	warns(t, bulktest.Open(t, s, fields()), notice)

	separate := *s
	separate.SeparateSpellings = []string{"amount"}
	warns(t, bulktest.Open(t, &separate, fields()), "")

	merged := fields()
	merged.Columns = []sinks.Column{{Name: "amount"}}
	d.sql(t, "ALTER TABLE %s DROP COLUMN Amount", s.Table)
	sink = bulktest.Open(t, s, merged)
	bulktest.Deliver(t, sink, bulktest.Batch(4, `{"n":5,"Amount":10}`), nil)
	warns(t, sink, "")
	bulktest.Equal(t, "sum", d.sql(t, "SELECT sum(amount) FROM %s", s.Table), "20")
}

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
	bulktest.Equal(t, "notices", noticesWith(sink, "amount"), nil)
	d.follow(t, warnsOnce(t, sink, "differ only", `"offset"`, `"_offset_"`))
	bulktest.Deliver(t, sink, bulktest.Batch(2, `{"n":3,"Amount":10}`), nil)
	notice := warnsOnce(t, sink, "differ only", `"amount"`, `"Amount"`)

	restarted := bulktest.Open(t, s, fields())
	warns(t, restarted, notice)
	d.follow(t, notice)
	watch(t, restarted)
	warns(t, restarted, "")
	bulktest.Deliver(t, restarted, bulktest.Batch(3, `{"n":4,"Amount":0.5,"AMOUNT":1}`), nil)
	warnsOnce(t, restarted, "differ only", `"amount"`, `"AMOUNT"`)

	merged := fields()
	merged.Columns = []sinks.Column{{Name: "amount"}}
	d.sql(t, "ALTER TABLE %s DROP COLUMN Amount, DROP COLUMN AMOUNT", s.Table)
	sink = bulktest.Open(t, s, merged)
	bulktest.Deliver(t, sink, bulktest.Batch(4, `{"n":5,"Amount":10}`), nil)
	warns(t, sink, "")
	bulktest.Equal(t, "sum", d.sql(t, "SELECT sum(amount) FROM %s", s.Table), "20")
}

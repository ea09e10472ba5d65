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
	warns(t, bulktest.Restart(t, sink, s, fields()), notice)

	separate := *s
	separate.SeparateSpellings = []string{"amount"}
	warns(t, bulktest.Restart(t, sink, &separate, fields()), "")

	merged := fields()
	merged.Columns = []sinks.Column{{Name: "amount"}}
	d.sql(t, "ALTER TABLE %s DROP COLUMN Amount", s.Table)
	sink = bulktest.Restart(t, sink, s, merged)
	warns(t, sink, "")
	bulktest.Deliver(t, sink, bulktest.Batch(4, `{"n":5,"Amount":10}`), nil)
	warns(t, sink, "")
	bulktest.Equal(t, "sum", d.sql(t, "SELECT sum(amount) FROM %s", s.Table), "20")
}

func (d *database) spellingsInOneRecord(t *testing.T) {
	for _, columns := range [][]sinks.Column{nil, {{Name: "u"}}} {
		s, m := d.growing(t, "n UInt8"), &sinks.Mapping{Fields: "json", Columns: columns}
		sink := bulktest.Open(t, s, m)
		bulktest.Deliver(t, sink, bulktest.Batch(1, `{"n":1,"u":1,"U":2}`), nil)
		d.holds(t, s, "1 1 2")
		warns(t, sink, "")
		sink = bulktest.Restart(t, sink, s, m)
		bulktest.Deliver(t, sink, bulktest.Batch(2, `{"n":2,"U":2}`), nil)
		warns(t, sink, "")
	}
}

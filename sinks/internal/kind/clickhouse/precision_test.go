package clickhouse

import (
	"testing"

	"forebay/sinks/internal/bulk/bulktest"
)

// These results are those of each release since 0.4. Unlike in SQL, a decimal is never rounded.
func (d *database) coarserColumns(t *testing.T) {
	const event = `{"schema":{"type":"struct","name":"shop.public.t.Envelope","fields":[{"field":"after","type":"struct","fields":[
	{"field":"n","type":"int32"},{"field":"at","type":"int64","name":"io.debezium.time.MicroTimestamp"},{"field":"score","type":"double"},
	{"field":"price","type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"4"}}]},{"field":"op","type":"string"}]},
	"payload":{"after":{"n":1,"at":1772359200623456,"price":"Aw0N","score":0.3333333333333333},"source":{},"op":"c"}}`
	s := d.create(t, "n Int32, at DateTime('UTC'), score Float32", plain)
	bulktest.Deliver(t, bulktest.Open(t, s, unwrapped()), bulktest.Batch(1, event), nil)
	d.holds(t, s, "1 2026-03-01 10:00:00 0.33333334")

	s = d.create(t, "n Int32, price Decimal(10, 2)", plain)
	bulktest.Deliver(t, bulktest.Open(t, s, unwrapped()), bulktest.Batch(1, event), bulktest.Refused{0: "more than 2 decimal places"})
}

func (d *database) overflows(t *testing.T) {
	for sql, value := range map[string]string{
		"UInt8": "256", "Int64": "1e30", "Int128": "1e60", "Float32": "1e39", "Float64": "1e999", "Decimal(5, 2)": "1000",
		"Array(Int8)": "[128]", "Map(String, Int8)": `{"a":128}`,
	} {
		s := d.create(t, "amount "+sql, plain)
		bulktest.Deliver(t, bulktest.Open(t, s, fields()), bulktest.Batch(1, `{"amount":`+value+`}`), bulktest.Refused{0: `column "amount"`})
	}

	b := bulktest.Batch(1, `{"a":1}`, `{"a":1e20}`)
	for _, computed := range []string{"Decimal(5, 2) MATERIALIZED a", "Int64 DEFAULT a * 2", "Float64 MATERIALIZED toDecimal32(a, 2)"} {
		s := d.create(t, "a Decimal(76, 30), b UInt8, other UInt8 DEFAULT b, small "+computed, plain)
		bulktest.Deliver(t, bulktest.Open(t, s, fields()), b, bulktest.Refused{1: `numeric overflow in column "small": `})
	}
	for _, result := range []string{"sum(a)", "toInt64(sum(a))"} {
		s := d.create(t, "a Decimal(76, 30), b UInt8", plain)
		d.view(t, s, d.create(t, "small Int64, other UInt8", plain), "SELECT max(b) AS other, "+result+" AS small FROM SOURCE")
		bulktest.Deliver(t, bulktest.Open(t, s, fields()), b, bulktest.Refused{1: `_view` + "`" + `: numeric overflow in column "small": `})
	}
}

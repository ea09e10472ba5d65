package crosstest

import "fmt"

// unchangedValue is what Debezium writes in place of a large value that an update has not changed.
const unchangedValue = "__debezium_unavailable_value"

// debezium returns the format of Debezium's change events, as JSON with schemas. Only rough stories
// use it, because the oracle does not model change events.
func debezium() *format {
	return &format{name: "debezium", unwrap: "debezium", encode: encodeConnect, isTyped: true, hasEnvelopes: true}
}

func encodeChange(e event) []byte {
	const envelope = `{"schema":{"type":"struct","name":"shop.public.events.Envelope","fields":[` +
		`{"field":"before",%[1]s},{"field":"after",%[1]s},` +
		`{"field":"source","type":"struct","name":"io.debezium.connector.postgresql.Source","fields":[` +
		`{"field":"connector","type":"string"},{"field":"table","type":"string"},{"field":"lsn","type":"int64"}]},` +
		`{"field":"op","type":"string"},{"field":"ts_ms","type":"int64"}]},` +
		`"payload":{"before":%[2]s,"after":%[3]s,"source":{"connector":"postgresql","table":"events","lsn":%[4]d},` +
		`"op":%[5]q,"ts_ms":1700000000000}}`
	rowType := *e.row.dataType
	rowType.optional = true
	before, after := "null", document(e.row, connectScalar)
	if e.op == "d" {
		before, after = after, before
	}
	return fmt.Appendf(nil, envelope, connectType(&rowType), before, after, e.offset+1, e.op)
}

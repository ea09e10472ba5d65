package orders

import (
	"encoding/binary"
	"fmt"
	"strings"
)

// AvroKeySchema is the schema of [Changes.AppendAvroKey].
const AvroKeySchema = `{"type":"record","name":"Key","namespace":"shop.public.orders","fields":[{"name":"id","type":"long"}],` +
	`"connect.name":"shop.public.orders.Key"}`

// AvroSchema returns the schema of [Changes.AppendAvro].
func (c Changes) AvroSchema() string {
	record := func(name string, members ...string) string {
		return fmt.Sprintf(`{"type":"record","name":%[1]q,"fields":[%[2]s],"connect.name":%[1]q}`, name, strings.Join(members, ","))
	}
	source := record("io.debezium.connector.postgresql.Source", optionals(`"string"`, sourceTexts), optionals(`"long"`, sourceNumbers))
	transaction := record("event.block", optionals(`"string"`, "id"), optionals(`"long"`, "total_order data_collection_order"))
	return record("shop.public.orders.Envelope",
		optionals(c.row.avroRecord("Value"), "before"), optionals(`"Value"`, "after"), optionals(source, "source"),
		optionals(transaction, "transaction"), optionals(`"string"`, "op"), optionals(`"long"`, "ts_ms ts_us ts_ns"))
}

func optionals(typ, names string) string {
	var all []string
	for name := range strings.FieldsSeq(names) {
		all = append(all, fmt.Sprintf(`{"name":%q,"type":["null",%s],"default":null}`, name, typ))
	}
	return strings.Join(all, ",")
}

// AppendAvroKey appends the key of an event as bare Avro.
func (c Changes) AppendAvroKey(dst []byte, number int) []byte {
	return binary.AppendVarint(dst, int64(c.ID(number)))
}

// AppendAvro appends the same event as [Changes.Append], as bare Avro.
func (c Changes) AppendAvro(dst []byte, number int) []byte {
	const null, present = 0, 2 // the encoded indexes of a union's branches
	texts := func(all ...string) {
		for _, text := range all {
			dst = append(binary.AppendVarint(append(dst, present), int64(len(text))), text...)
		}
	}
	numbers := func(all ...int64) {
		for _, n := range all {
			dst = binary.AppendVarint(append(dst, present), n)
		}
	}
	millis, lsn := firstEventTime+int64(number), 400*int64(number)
	dst = append(c.row.AppendAvro(append(dst, null, present), number), present)
	texts("3.7.1.Final", "postgresql", "shop", "false", "shop", fmt.Sprintf(`[null,"%d"]`, lsn), "public", "orders")
	numbers(millis, millis*1e3, millis*1e6, int64(number), lsn)
	dst = append(dst, null, null) // xmin and transaction
	texts(c.op(number))
	numbers(millis, millis*1e3, millis*1e6)
	return dst
}

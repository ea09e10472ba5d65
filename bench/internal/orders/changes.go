package orders

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// Changes writes the records as Debezium's change events from PostgreSQL, with their schemas.
// Event n belongs into partition n mod partitions. In each, updates of random rows and inserts take
// turns. An inserted row's id is the number of its event.
type Changes struct {
	schema string
	// row has the fields of the changed row, and payload has them in Connect's encoding.
	row, payload Fields
	partitions   int
}

// The members of an event's source block, in their order.
const (
	sourceTexts   = "version connector name snapshot db sequence schema table"
	sourceNumbers = "ts_ms ts_us ts_ns txId lsn xmin"
)

// Changes needs the id as the first field.
func (fields Fields) Changes(partitions int) Changes {
	rows := fields.WithSchema()
	source := members("string", sourceTexts) + "," + members("int64", sourceNumbers)
	envelope := []string{
		structOf("before", "shop.public.orders.Value", rows.members),
		structOf("after", "shop.public.orders.Value", rows.members),
		structOf("source", "io.debezium.connector.postgresql.Source", source),
		structOf("transaction", "event.block", members("string", "id")+","+members("int64", "total_order data_collection_order")),
		members("string", "op"),
		members("int64", "ts_ms ts_us ts_ns"),
	}
	c := Changes{row: slices.Clone(fields), payload: rows.payload, partitions: partitions}
	c.schema = `{"type":"struct","fields":[` + strings.Join(envelope, ",") + `],"optional":false,"name":"shop.public.orders.Envelope","version":2}`
	c.row[0].value = func(_ *rand.Rand, number int) string { return strconv.Itoa(c.ID(number)) }
	c.payload[0] = c.row[0]
	return c
}

func members(typ, names string) string {
	var all []string
	for name := range strings.FieldsSeq(names) {
		all = append(all, fmt.Sprintf(`{"type":%q,"optional":true,"field":%q}`, typ, name))
	}
	return strings.Join(all, ",")
}

func structOf(field, name, members string) string {
	return fmt.Sprintf(`{"type":"struct","fields":[%s],"optional":true,"name":%q,"field":%q}`, members, name, field)
}

// Rows returns the fields of the row that each event writes.
func (c Changes) Rows() Fields { return c.row }

// ID returns the key of the row that an event writes.
func (c Changes) ID(number int) int {
	turn := number / c.partitions
	if turn%2 == 0 {
		inserted := max(1, turn/2)
		turn = 2*rand.New(rand.NewPCG(2, uint64(number))).IntN(inserted) + 1
	}
	return turn*c.partitions + number%c.partitions
}

// Key returns the key of an event.
func (c Changes) Key(number int) []byte {
	const schema = `{"type":"struct","fields":[{"type":"int64","optional":false,"field":"id"}],"optional":false,"name":"shop.public.orders.Key"}`
	return fmt.Appendf(nil, `{"schema":%s,"payload":{"id":%d}}`, schema, c.ID(number))
}

func (c Changes) op(number int) string {
	if c.ID(number) == number {
		return "c"
	}
	return "u"
}

// firstEventTime is in Unix milliseconds. Each further event is one millisecond later.
const firstEventTime = 1_770_000_000_000

// Append appends the value of an event.
func (c Changes) Append(dst []byte, number int) []byte {
	times := fmt.Sprintf(`"ts_ms":%[1]d,"ts_us":%[1]d000,"ts_ns":%[1]d000000`, firstEventTime+number)
	dst = fmt.Appendf(dst, `{"schema":%s,"payload":{"before":null,"after":`, c.schema)
	dst = c.payload.Append(dst, number)
	dst = fmt.Appendf(dst, `,"source":{"version":"3.7.1.Final","connector":"postgresql","name":"shop","snapshot":"false","db":"shop",`+
		`"sequence":"[null,\"%[1]d\"]","schema":"public","table":"orders",%[2]s,"txId":%[3]d,"lsn":%[1]d,"xmin":null}`, 400*number, times, number)
	return fmt.Appendf(dst, `,"transaction":null,"op":%q,%s}}`, c.op(number), times)
}

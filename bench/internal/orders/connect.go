package orders

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// WithSchema writes the records as the JsonConverter of Kafka Connect does: {schema, payload}.
type WithSchema struct {
	members string // of the schema
	payload Fields
}

// WithSchema gives decimals and times their logical types.
func (fields Fields) WithSchema() WithSchema {
	payload, schemas := slices.Clone(fields), make([]string, len(fields))
	for i, f := range fields {
		logical := ""
		switch f.Type {
		case "timestamp":
			logical = `"name":"org.apache.kafka.connect.data.Timestamp","version":1,`
			payload[i].value = func(r *rand.Rand, n int) string {
				return strconv.FormatInt(spelled(f.value(r, n)).time().UnixMilli(), 10)
			}
		case "decimal(12,2)":
			logical = `"name":"org.apache.kafka.connect.data.Decimal","version":1,` +
				`"parameters":{"scale":"2","connect.decimal.precision":"12"},`
			payload[i].value = func(r *rand.Rand, n int) string {
				return `"` + base64.StdEncoding.EncodeToString(spelled(f.value(r, n)).unscaled()) + `"`
			}
		}
		schemas[i] = fmt.Sprintf(`{"type":%q,"optional":%t,%s"field":%q}`, f.Connect, f.isOptional(), logical, f.Name)
	}
	return WithSchema{strings.Join(schemas, ","), payload}
}

// Append appends the record of a number.
func (w WithSchema) Append(dst []byte, number int) []byte {
	dst = fmt.Appendf(dst, `{"schema":{"type":"struct","fields":[%s],"optional":false,"name":"shop.Order"},"payload":`, w.members)
	return append(w.payload.Append(dst, number), '}')
}

package orders

import (
	"encoding/base64"
	"fmt"
	"math/big"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"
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
			payload[i].value = func(r *rand.Rand, n int) string { return milliseconds(f.value(r, n)) }
		case "decimal(12,2)":
			logical = `"name":"org.apache.kafka.connect.data.Decimal","version":1,` +
				`"parameters":{"scale":"2","connect.decimal.precision":"12"},`
			payload[i].value = func(r *rand.Rand, n int) string { return unscaled(f.value(r, n)) }
		}
		schemas[i] = fmt.Sprintf(`{"type":%q,"optional":%t,%s"field":%q}`, f.Connect, f.Name == "coupon", logical, f.Name)
	}
	return WithSchema{strings.Join(schemas, ","), payload}
}

// Append appends the record of a number.
func (w WithSchema) Append(dst []byte, number int) []byte {
	dst = fmt.Appendf(dst, `{"schema":{"type":"struct","fields":[%s],"optional":false,"name":"shop.Order"},"payload":`, w.members)
	return append(w.payload.Append(dst, number), '}')
}

func milliseconds(quoted string) string {
	at, _ := time.Parse(time.RFC3339, strings.Trim(quoted, `"`)) // this package has written it
	return strconv.FormatInt(at.UnixMilli(), 10)
}

// unscaled takes a decimal that is not negative. The bytes leave room for the sign's bit.
func unscaled(decimal string) string {
	n, _ := new(big.Int).SetString(strings.Replace(decimal, ".", "", 1), 10)
	return `"` + base64.StdEncoding.EncodeToString(n.FillBytes(make([]byte, n.BitLen()/8+1))) + `"`
}

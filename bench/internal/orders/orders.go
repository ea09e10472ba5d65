// Package orders generates the records for the benchmarks with typed columns: JSON objects with 20
// fields and a size of about 500 bytes. The content of a record depends only on its sequence
// number.
package orders

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"
)

// Field is one field of every record.
type Field struct {
	Name string
	// Type is that of a mapping's column. SQL is the same for DuckDB and PostgreSQL.
	Type, SQL string
	// Connect is the type in the schema of [Fields.WithSchema].
	Connect string
	value   func(r *rand.Rand, number int) string
}

// Fields lists the fields in their order.
type Fields []Field

// New returns the 20 fields.
func New() Fields {
	pages := strings.Fields("shoes shirts garden kitchen books games tools music")
	coupons := strings.Fields(`null null null "SPRING10" "WELCOME"`)
	vocabulary := strings.Fields("please leave the parcel at my door or with a neighbour call before delivery after noon")
	hex := func(r *rand.Rand) string { return fmt.Sprintf("%016x%016x", r.Uint64(), r.Uint64()) }
	coupon := Field{"coupon", "string", "TEXT", "string", func(r *rand.Rand, _ int) string {
		return pick(r, coupons)
	}}
	return Fields{
		{"id", "int", "BIGINT", "int64", func(_ *rand.Rand, n int) string { return strconv.Itoa(n) }},
		{"created_at", "timestamp", "TIMESTAMPTZ", "int64", func(r *rand.Rand, n int) string {
			return time.UnixMilli(1_770_000_000_000 + int64(10*n+r.IntN(10))).UTC().Format(`"2006-01-02T15:04:05.000Z"`)
		}},
		whole("customer_id", 10_000_000), whole("product_id", 100_000), whole("quantity", 10), whole("duration_ms", 60_000),
		{"price", "decimal(12,2)", "DECIMAL(12,2)", "bytes", func(r *rand.Rand, _ int) string {
			return fmt.Sprintf("%d.%02d", r.IntN(500), r.IntN(100))
		}},
		degrees("latitude", 90), degrees("longitude", 180), flag("paid"), flag("gift"),
		word("status", "created paid packed shipped returned"), word("currency", "EUR USD GBP JPY"),
		word("country", "DE US GB JP FR BR IN"), word("city", "Berlin Chicago London Osaka Lyon Recife Pune Köln"),
		coupon, text("session", hex),
		text("email", func(r *rand.Rand) string { return fmt.Sprintf("user%d@example.com", r.IntN(10_000_000)) }),
		text("url", func(r *rand.Rand) string {
			return fmt.Sprintf("https://shop.example.com/%s/%d", pick(r, pages), r.IntN(100_000))
		}),
		text("note", func(r *rand.Rand) string {
			words := make([]string, 7+r.IntN(14))
			for i := range words {
				words[i] = pick(r, vocabulary)
			}
			return strings.Join(words, " ")
		}),
	}
}

// Append appends the record of a number, without a line break.
func (fields Fields) Append(dst []byte, number int) []byte {
	return fields.appendFrom(dst, randomOf(number), number)
}

func (fields Fields) appendFrom(dst []byte, r *rand.Rand, number int) []byte {
	before := `{"`
	for _, f := range fields {
		for _, part := range [...]string{before, f.Name, `":`, f.value(r, number)} {
			dst = append(dst, part...)
		}
		before = `,"`
	}
	return append(dst, '}')
}

func pick(r *rand.Rand, words []string) string { return words[r.IntN(len(words))] }

func text(name string, value func(*rand.Rand) string) Field {
	return Field{name, "string", "TEXT", "string", func(r *rand.Rand, _ int) string { return `"` + value(r) + `"` }}
}

func word(name, words string) Field {
	all := strings.Fields(words)
	return text(name, func(r *rand.Rand) string { return pick(r, all) })
}

func whole(name string, most int) Field {
	return Field{name, "int", "BIGINT", "int64", func(r *rand.Rand, _ int) string { return strconv.Itoa(1 + r.IntN(most)) }}
}

func degrees(name string, most float64) Field {
	return Field{name, "float", "DOUBLE PRECISION", "double", func(r *rand.Rand, _ int) string {
		return strconv.FormatFloat((2*r.Float64()-1)*most, 'f', 6, 64)
	}}
}

func flag(name string) Field {
	return Field{name, "bool", "BOOLEAN", "boolean", func(r *rand.Rand, _ int) string { return strconv.FormatBool(r.IntN(2) == 0) }}
}

package clickhouse

import (
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"

	"forebay/internal/typed"
)

// form determines how the values of a type are written.
type form uint8

const (
	// asIs leaves the conversion of a value to the server, as for JSON and Variant.
	asIs form = iota
	scalar
	wide // an integer of more than 64 bits
	text
	enum
	uuid
	address
	date
	moment
	list
	dictionary
	tuple
)

// kind is a parsed ClickHouse type.
type kind struct {
	typed.Type
	form     form
	nullable bool
	// parts are an array's element, a map's key and value, or a tuple's members.
	parts []*kind
	// names has the names of a tuple's members, or alternately the names and numbers of an enum.
	names []string
	// first and last bound a date in days, and a moment in seconds.
	first, last int64
	// least and most bound a wide integer.
	least, most *big.Int
	// size is the length of a FixedString, or the number of fractional digits of a timestamp.
	size int
	// zone is the time zone of a timestamp, or "" for the server's time zone.
	zone string
}

// parseKind reads a type as DESCRIBE prints it.
func parseKind(sql string) *kind {
	base, rest, _ := strings.Cut(strings.TrimSpace(sql), "(")
	arguments := splitArguments(strings.TrimSuffix(rest, ")"))
	k := &kind{Type: typed.Type{SQL: base, Class: typed.JSON}}
	switch base {
	case "Nullable", "LowCardinality", "SimpleAggregateFunction":
		k = parseKind(arguments[len(arguments)-1])
		k.nullable = k.nullable || base == "Nullable"
	case "Array":
		k.form, k.parts = list, []*kind{parseKind(arguments[0])}
	case "Nested":
		k.form, k.parts = list, []*kind{parseKind("Tuple(" + rest)}
	case "Map":
		k.form, k.parts = dictionary, []*kind{parseKind(arguments[0]), parseKind(arguments[len(arguments)-1])}
	case "Tuple":
		k.form = tuple
		for _, member := range arguments {
			name, sql := cutName(member)
			k.parts = append(k.parts, parseKind(sql))
			if name != "" {
				k.names = append(k.names, name)
			}
		}
	case "Enum8", "Enum16":
		k.form, k.Class = enum, typed.Text
		for _, member := range arguments {
			name, number := cutName(member)
			k.names = append(k.names, name, strings.TrimLeft(number, " ="))
		}
	default:
		k.SQL = strings.TrimSpace(sql)
		k.setPlain(base, arguments)
	}
	return k
}

func (k *kind) setPlain(base string, arguments []string) {
	const day = 24 * 60 * 60
	year := func(y int) int64 { return time.Date(y, 1, 1, 0, 0, 0, 0, time.UTC).Unix() }
	family := strings.TrimRight(base, "0123456789")
	bits, _ := strconv.Atoi(base[len(family):])
	first, _ := strconv.Atoi(arguments[0])
	switch family {
	case "Bool":
		k.form, k.Class = scalar, typed.Bool
	case "Int", "UInt":
		k.form, k.Class, k.Bits, k.Unsigned = scalar, typed.Int, bits, family == "UInt"
		if bits == 128 || bits == 256 {
			k.form, k.Class, k.Digits, k.Exact = wide, typed.Decimal, 78, true
			k.least, k.most = new(big.Int), new(big.Int).Lsh(big.NewInt(1), uint(bits))
			if !k.Unsigned {
				k.least.Neg(k.most.Rsh(k.most, 1))
			}
			k.most.Sub(k.most, big.NewInt(1))
		}
	case "Float":
		k.form, k.Class, k.Bits, k.NonFinite = scalar, typed.Float, bits, true
	case "Decimal":
		k.form, k.Class, k.Digits, k.Exact = scalar, typed.Decimal, first, true
		k.Places, _ = strconv.Atoi(arguments[len(arguments)-1])
	case "String", "FixedString":
		k.form, k.Class, k.size = text, typed.Text, first
	case "UUID":
		k.form, k.Class = uuid, typed.Text
	case "IPv":
		k.form, k.Class = address, typed.Text
	case "Date":
		k.form, k.Class, k.last = date, typed.Date, math.MaxUint16
		if bits == 32 {
			k.first, k.last = year(1900)/day, year(2300)/day-1
		}
	case "DateTime":
		k.form, k.Class, k.Places, k.last = moment, typed.Time, 6, math.MaxUint32
		k.zone, _ = cutName(arguments[len(arguments)-1])
		if bits == 64 {
			k.size, k.first, k.last = max(0, min(first, 9)), year(1900), year(2300)-1
		}
		if k.size == 9 {
			k.last = math.MaxInt64/1_000_000_000 - 1
		}
	case "Time":
		k.Class, k.Places = typed.Clock, first
	case "Variant", "Dynamic":
		k.nullable = true
	}
}

package widening

import (
	"cmp"

	"forebay/internal/typed/colkind"
)

// row is one rule. It applies if the kinds of both types are within its sets, and its condition holds.
type row struct {
	in             Situation
	held, incoming colkind.Set
	condition      func(pair) bool
	result         func(pair) string
}

type pair struct{ held, incoming Type }

func (r *row) appliesTo(in Situation, p pair) bool {
	hasKinds := p.held.Kinds.IsWithin(r.held) && p.incoming.Kinds.IsWithin(r.incoming)
	return r.in&in != 0 && hasKinds && r.condition(p)
}

// Sets of kinds, for the table.
const (
	anything = colkind.All

	int32s    colkind.Set = 1 << colkind.Int32
	signed                = int32s | 1<<colkind.Int
	integers              = signed | 1<<colkind.Uint
	decimals  colkind.Set = 1 << colkind.SizedDecimal
	exact                 = integers | decimals
	floats    colkind.Set = 1 << colkind.Float
	unbounded             = floats | 1<<colkind.Decimal
	numbers               = exact | unbounded

	dates    colkind.Set = 1 << colkind.Date
	clocks   colkind.Set = 1 << colkind.Clock
	locals   colkind.Set = 1 << colkind.Local
	instants colkind.Set = 1<<colkind.Millis | 1<<colkind.Micros

	texts     colkind.Set = 1 << colkind.String
	binary    colkind.Set = 1 << colkind.Bytes
	documents colkind.Set = 1<<colkind.JSON | 1<<colkind.Array
)

// table has every widening. The first row that applies gives the result.
var table = [...]row{
	// A new column or file can have any type. A string stores any value, as text or as JSON.
	{Values | IcebergSchemas, signed, signed, always, to(colkind.Int)},
	{Values, numbers, numbers, always, to(colkind.Decimal)},
	{IcebergSchemas | ParquetFile, exact, exact, fitsLakeDecimal, toAllDigits},
	{IcebergSchemas | ParquetFile, signed | floats, signed | floats, fitsDouble, to(colkind.Float)},
	{Values | ParquetFile, instants, instants, always, to(colkind.Micros)},
	{Values, dates | locals, dates | locals, always, to(colkind.Local)},
	{Values | IcebergSchemas, binary | texts, binary | texts, always, to(colkind.Bytes)},
	{ParquetFile, anything, anything, hasBytes, to(colkind.Bytes)},
	{Values, documents, documents, always, to(colkind.JSON)},
	{Values | IcebergSchemas | ParquetFile, anything, anything, always, to(colkind.String)},

	// A SQL column grows as far as the incoming type requires.
	{SQLSchema, integers, integers, hasFewerBits, toIncoming},
	{SQLSchema, integers, decimals, always, toAllDigits},
	{SQLSchema, decimals, exact, hasFewerDigits, toAllDigits},
	{SQLSchema, exact, unbounded, always, to(colkind.Decimal)},
	{SQLValue, integers, unbounded, always, to(colkind.Decimal)},
	{SQLSchema, floats, floats, hasFewerBits, to(colkind.Float)},
	{SQLSchema, integers, texts, always, to(colkind.String)},
	{SQLSchema, texts, texts, hasLengthLimit, to(colkind.String)},
	{SQLSchema, dates, locals, always, to(colkind.Local)},
	{SQLSchema, clocks, clocks, hasFewerPlaces, to(colkind.Clock)},
	{SQLSchema, locals, locals | instants, hasFewerPlaces, to(colkind.Local)},
	{SQLSchema, instants, locals | instants, hasFewerPlaces, to(colkind.Micros)},

	// An Iceberg or ClickHouse column grows to its widest type in one step. Iceberg allows no other
	// promotions. ClickHouse cannot make an ALTER conditional, so if there were two steps, a slow
	// lane could repeat the first step and undo the second.
	{IcebergColumn | ClickHouseDeclared, integers, anything, isNarrow, to(colkind.Int)},
	{IcebergColumn | ClickHouseDeclared, floats, anything, isNarrow, to(colkind.Float)},
	{IcebergColumn, decimals, anything, hasSpareLakeDigits, toMostLakeDigits},
	{ClickHouseAdded, integers, anything, always, to(colkind.Decimal)},
	{ClickHouseAdded | ClickHouseDeclared, decimals, anything, fitsClickHouseDecimal, to(colkind.Decimal)},
	{ClickHouseAdded, dates, anything, always, to(colkind.Micros)},
}

// Limits of the destinations' decimals.
const (
	// LakeDigits is the largest precision in Iceberg and Parquet.
	LakeDigits = 38
	// ClickHouseDigits is the largest precision in ClickHouse.
	ClickHouseDigits = 76
	// ClickHousePlaces is the scale of the type that stores [colkind.Decimal] in ClickHouse.
	ClickHousePlaces = 30
)

// allDigits returns the precision and scale that store the numbers of both types.
func (p pair) allDigits() (digits, places int) {
	places = max(p.held.Places, p.incoming.Places)
	return max(p.held.Whole, p.incoming.Whole) + places, places
}

func (t Type) bits() int   { return cmp.Or(t.Bits, 64) }
func (t Type) digits() int { return t.Whole + t.Places }

// The conditions.

func always(pair) bool           { return true }
func isNarrow(p pair) bool       { return p.held.bits() < 64 }
func hasFewerBits(p pair) bool   { return p.held.bits() < p.incoming.bits() }
func hasFewerPlaces(p pair) bool { return p.held.Places < p.incoming.Places }
func hasLengthLimit(p pair) bool { return p.held.HasLengthLimit }
func hasBytes(p pair) bool       { return (p.held.Kinds | p.incoming.Kinds).Has(colkind.Bytes) }

func hasFewerDigits(p pair) bool {
	digits, _ := p.allDigits()
	return p.held.digits() < digits
}

func hasSpareLakeDigits(p pair) bool { return p.held.digits() < LakeDigits }

func fitsLakeDecimal(p pair) bool {
	digits, _ := p.allDigits()
	return digits <= LakeDigits
}

func fitsClickHouseDecimal(p pair) bool {
	return p.held.Places <= ClickHousePlaces && p.held.Whole <= ClickHouseDigits-ClickHousePlaces
}

// fitsDouble follows Avro, which promotes integers to doubles. It excludes floats of 32 bits.
func fitsDouble(p pair) bool {
	fits := func(t Type) bool {
		isSingle := t.Kinds.Has(colkind.Float) && t.bits() < 64
		return !isSingle && !t.ExceedsFloat
	}
	return fits(p.held) && fits(p.incoming)
}

// The results.

func to(k colkind.Kind) func(pair) string {
	return func(pair) string { return k.Name() }
}

// toIncoming requires an incoming integer.
func toIncoming(p pair) string {
	switch {
	case p.incoming.Kinds.Has(colkind.Uint):
		return colkind.Uint.Name()
	case p.incoming.Kinds.Has(colkind.Int32):
		return colkind.Int32.Name()
	}
	return colkind.Int.Name()
}

func toAllDigits(p pair) string { return colkind.DecimalOf(p.allDigits()) }

func toMostLakeDigits(p pair) string { return colkind.DecimalOf(LakeDigits, p.held.Places) }

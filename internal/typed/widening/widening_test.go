package widening

import (
	"testing"

	"forebay/internal/typed/colkind"
)

func integer(bits, digits int) Type {
	kind := colkind.Int
	if bits == 32 {
		kind = colkind.Int32
	}
	return Type{Kinds: colkind.SetOf(kind), Bits: bits, Whole: digits}
}

func decimal(digits, places int) Type {
	return Type{Kinds: colkind.SetOf(colkind.SizedDecimal), Whole: digits - places, Places: places}
}

func withPlaces(k colkind.Kind, places int) Type {
	return Type{Kinds: colkind.SetOf(k), Places: places}
}

// Users' tables have these types, so the results must not change.
func TestTheReleasedWidenings(t *testing.T) {
	long, double := integer(64, 19), Of(colkind.Float)
	single := Type{Kinds: colkind.SetOf(colkind.Float), Bits: 32}
	hugeLong := Type{Kinds: long.Kinds, Whole: 19, ExceedsFloat: true}
	varchar := Type{Kinds: colkind.SetOf(colkind.String), HasLengthLimit: true}
	for _, c := range []struct {
		name           string
		in             Situation
		held, incoming Type
		want           string
	}{
		{"an integer and a float in a batch", Values, long, double, "decimal"},
		{"an integer and a float in SQL", SQLSchema, long, double, "decimal"},
		{"an integer and a float in Iceberg", IcebergSchemas, long, double, "float"},
		{"an integer and a float in Parquet", ParquetFile, long, double, "float"},
		{"a huge integer and a float in Parquet", ParquetFile, hugeLong, double, "string"},
		{"an integer and a single float in Iceberg", IcebergSchemas, long, single, "string"},
		{"two decimals in Iceberg", IcebergSchemas, decimal(10, 2), decimal(8, 4), "decimal(12,4)"},
		{"too many digits for Iceberg", IcebergSchemas, decimal(38, 0), decimal(8, 4), "string"},
		{"bytes and a number in Parquet", ParquetFile, Of(colkind.Bytes), long, "bytes"},
		{"bytes and a number in a batch", Values, Of(colkind.Bytes), long, "string"},
		{"an array and an object in a batch", Values, Of(colkind.Array), Of(colkind.JSON), "json"},

		{"a wider integer in SQL", SQLSchema, integer(32, 10), long, "int"},
		{"a narrower integer in SQL", SQLSchema, long, integer(32, 10), ""},
		{"a decimal that has enough digits", SQLSchema, decimal(22, 2), long, ""},
		{"a decimal that has too few places", SQLSchema, decimal(10, 2), decimal(8, 4), "decimal(12,4)"},
		{"text of a limited length", SQLSchema, varchar, Of(colkind.String), "string"},
		{"a finer time", SQLSchema, withPlaces(colkind.Local, 3), withPlaces(colkind.Micros, 6), "local"},
		{"a fraction for an integer column", SQLValue, long, Of(colkind.Decimal), "decimal"},
		{"a fraction without a schema for a decimal column", SQLValue, decimal(10, 2), Of(colkind.Decimal), ""},

		{"an int in Iceberg", IcebergColumn, integer(32, 10), Type{}, "int"},
		{"a long in Iceberg", IcebergColumn, long, Type{}, ""},
		{"a decimal in Iceberg", IcebergColumn, decimal(10, 2), Type{}, "decimal(38,2)"},
		{"an added integer in ClickHouse", ClickHouseAdded, long, Type{}, "decimal"},
		{"a declared integer in ClickHouse", ClickHouseDeclared, long, Type{}, ""},
		{"a declared float in ClickHouse", ClickHouseDeclared, single, Type{}, "float"},
		{"a decimal with too many places in ClickHouse", ClickHouseAdded, decimal(40, 35), Type{}, ""},
	} {
		if got := Common(c.in, c.held, c.incoming); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

// Lanes see the same records in different orders, and must still choose the same type.
func TestTheOrderOfValuesDoesNotMatter(t *testing.T) {
	for a := range colkind.Array + 1 {
		for b := range colkind.Array + 1 {
			if ab, ba := Common(Values, Of(a), Of(b)), Common(Values, Of(b), Of(a)); ab != ba || ab == "" {
				t.Errorf("the kinds %d and %d give %q, and %q in the other order", a, b, ab, ba)
			}
		}
	}
}

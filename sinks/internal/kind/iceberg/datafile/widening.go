package datafile

import (
	"github.com/apache/iceberg-go"

	"forebay/internal/typed/colkind"
	"forebay/internal/typed/widening"
)

// commonType returns a type for a new column that stores the values of two other types.
func commonType(a, b iceberg.Type) iceberg.Type {
	if a.Equals(b) {
		return a
	}
	t, _ := typeOfKind(widening.Common(widening.IcebergSchemas, widenable(a), widenable(b)))
	return t
}

// wider returns the type to which an existing column can be promoted, or nil. If stated is not nil, the
// column grows only to exactly that type.
func wider(t, stated iceberg.Type) iceberg.Type {
	kind := widening.Widest(widening.IcebergColumn, widenable(t))
	if kind == "" {
		return nil
	}
	widest, _ := typeOfKind(kind)
	if stated == nil || stated.Equals(widest) {
		return widest
	}
	if hasMoreDigits(stated, t) {
		return stated
	}
	return nil
}

// hasMoreDigits reports whether two types are decimals of the same scale, and a has the higher precision.
func hasMoreDigits(a, b iceberg.Type) bool {
	first, isFirstDecimal := a.(iceberg.DecimalType)
	second, isSecondDecimal := b.(iceberg.DecimalType)
	hasSameScale := isFirstDecimal && isSecondDecimal && first.Scale() == second.Scale()
	return hasSameScale && first.Precision() > second.Precision()
}

// widenable describes a type for the table of widenings.
func widenable(t iceberg.Type) widening.Type {
	switch t := t.(type) {
	case iceberg.Int32Type:
		return widening.Type{Kinds: colkind.SetOf(colkind.Int32), Bits: 32, Whole: 10}
	case iceberg.Int64Type:
		return widening.Type{Kinds: colkind.SetOf(colkind.Int), Whole: 19}
	case iceberg.DecimalType:
		return widening.Type{Kinds: colkind.SetOf(colkind.SizedDecimal), Whole: t.Precision() - t.Scale(), Places: t.Scale()}
	case iceberg.Float32Type:
		return widening.Type{Kinds: colkind.SetOf(colkind.Float), Bits: 32}
	case iceberg.Float64Type:
		return widening.Of(colkind.Float)
	case iceberg.StringType:
		return widening.Of(colkind.String)
	case iceberg.BinaryType:
		return widening.Of(colkind.Bytes)
	}
	return widening.Of(colkind.Unknown)
}

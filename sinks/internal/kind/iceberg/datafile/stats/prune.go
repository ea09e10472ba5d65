package stats

import (
	"math"
	"slices"

	"github.com/apache/iceberg-go"

	"forebay/internal/readback"
	"forebay/sinks/internal/kind/iceberg/datafile/scalar"
)

// IntegerRange returns the range of the values that an integer column has in a file. It returns the
// widest range if the column has another type, if its bounds are unknown, or if it contains a null.
func IntegerRange(f iceberg.DataFile, schema *iceberg.Schema, id int) readback.Span {
	t, _ := schema.FindTypeByID(id)
	lower := f.LowerBoundValues()[id]
	upper := f.UpperBoundValues()[id]
	hasBounds := isIntegerBound(lower) && isIntegerBound(upper)
	if !scalar.IsInteger(t) || !hasBounds || f.NullValueCounts()[id] > 0 {
		return readback.Span{First: math.MinInt64, Last: math.MaxInt64}
	}
	return readback.Span{First: scalar.Integer(lower), Last: scalar.Integer(upper)}
}

// isIntegerBound accepts both sizes, because the column may have been widened since the file was written.
func isIntegerBound(bound []byte) bool { return len(bound) == 4 || len(bound) == 8 }

// MayContain returns a function that reports whether a file's bounds for a column admit any of
// the values. It sorts values in place, and retains them.
func MayContain(id int, values [][]byte, order func(a, b []byte) int) func(iceberg.DataFile) bool {
	slices.SortFunc(values, order)
	return func(f iceberg.DataFile) bool {
		lower := f.LowerBoundValues()[id]
		upper := f.UpperBoundValues()[id]
		if len(lower) == 0 || len(upper) == 0 {
			return len(values) > 0
		}
		i, _ := slices.BinarySearchFunc(values, lower, order)
		return i < len(values) && order(values[i], upper) <= 0
	}
}

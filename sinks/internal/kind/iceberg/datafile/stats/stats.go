// Package stats handles the column statistics that an Iceberg manifest stores for each data file.
// It computes them from a Parquet file's summary, and uses them to skip files that cannot contain
// a value.
package stats

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/apache/iceberg-go"

	"forebay/sinks/internal/kind/iceberg/datafile/scalar"
	"forebay/sinks/parquet"
)

// These are Iceberg's defaults for the length of a bound, and for the number of columns that have
// statistics.
const (
	defaultBoundLength = 16
	defaultColumns     = 100
)

// Modes specifies, by field ID, which statistics a manifest stores. A field that is not in the map
// has no statistics.
type Modes map[int]mode

type mode struct {
	typ iceberg.Type
	// boundLength is the length to which bounds are truncated. If it is 0, only counts are stored.
	boundLength int
}

// ModesOf returns the modes that a table's write.metadata.metrics properties specify.
func ModesOf(schema *iceberg.Schema, properties map[string]string) Modes {
	const prefix = "write.metadata.metrics."
	remaining, err := strconv.Atoi(properties[prefix+"max-inferred-column-defaults"])
	if err != nil {
		remaining = defaultColumns
	}
	modes := Modes{}
	var walk func(fields []iceberg.NestedField, path string)
	walk = func(fields []iceberg.NestedField, path string) {
		for _, f := range fields {
			if members, ok := f.Type.(*iceberg.StructType); ok {
				walk(members.FieldList, path+f.Name+".")
				continue
			}
			name := strings.ToLower(cmp.Or(properties[prefix+"column."+path+f.Name], properties[prefix+"default"]))
			remaining--
			if name != "none" && (name != "" || remaining >= 0) {
				modes[f.ID] = mode{f.Type, boundLengthOf(name)}
			}
		}
	}
	walk(schema.Fields(), "")
	return modes
}

func boundLengthOf(modeName string) int {
	switch modeName {
	case "counts":
		return 0
	case "full":
		return math.MaxInt
	}
	var length int
	if _, err := fmt.Sscanf(modeName, "truncate(%d)", &length); err != nil || length < 1 {
		return defaultBoundLength
	}
	return length
}

// Describe adds the statistics of a file's leaf columns to its manifest entry.
func (m Modes) Describe(entry *iceberg.DataFileBuilder, leaves []parquet.LeafSummary) {
	var (
		sizes  = map[int]int64{}
		values = map[int]int64{}
		nulls  = map[int]int64{}
		nans   = map[int]int64{}
		lowers = map[int][]byte{}
		uppers = map[int][]byte{}
	)
	for _, leaf := range leaves {
		mode, wanted := m[leaf.ID]
		if !wanted {
			continue
		}
		sizes[leaf.ID] = leaf.Bytes
		values[leaf.ID] = leaf.Values
		nulls[leaf.ID] = leaf.Nulls
		if (mode.typ == iceberg.Float32Type{} || mode.typ == iceberg.Float64Type{}) {
			nans[leaf.ID] = leaf.NaNs
		}
		if lower, upper := mode.bounds(&leaf); upper != nil {
			lowers[leaf.ID] = lower
			uppers[leaf.ID] = upper
		}
	}
	entry.ColumnSizes(sizes).ValueCounts(values).NullValueCounts(nulls).NaNValueCounts(nans).
		LowerBoundValues(lowers).UpperBoundValues(uppers)
}

// bounds returns the serialized bounds of a column. A bound is nil if it is unknown.
func (m mode) bounds(leaf *parquet.LeafSummary) (lower, upper []byte) {
	if m.boundLength == 0 || leaf.Min == nil || leaf.Max == nil {
		return nil, nil
	}
	lower = scalar.Serialize(m.typ, bytes.Clone(leaf.Min))
	upper = scalar.Serialize(m.typ, bytes.Clone(leaf.Max))
	isText := m.typ == iceberg.StringType{}
	if !isText && m.typ != (iceberg.BinaryType{}) {
		return lower, upper
	}
	if prefix := scalar.Prefix(m.typ, upper, m.boundLength); len(prefix) < len(upper) {
		upper = successor(prefix, isText)
	}
	return scalar.Prefix(m.typ, lower, m.boundLength), upper
}

// successor returns a value that is greater than every value with the given prefix, or nil if
// there is none. It overwrites prefix.
func successor(prefix []byte, isText bool) []byte {
	for !isText && len(prefix) > 0 {
		prefix[len(prefix)-1]++
		if prefix[len(prefix)-1] != 0 {
			return prefix
		}
		prefix = prefix[:len(prefix)-1]
	}
	for len(prefix) > 0 {
		last, size := utf8.DecodeLastRune(prefix)
		prefix = prefix[:len(prefix)-size]
		if utf8.ValidRune(last + 1) {
			return utf8.AppendRune(prefix, last+1)
		}
	}
	return nil
}

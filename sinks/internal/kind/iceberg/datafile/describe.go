package datafile

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/apache/iceberg-go"

	"forebay/sinks/format"
	"forebay/sinks/parquet"
)

const (
	// maxDescribed bounds the statistics of one batch, in columns times files. They stay in memory
	// until the commit. Further files get none.
	maxDescribed = 100_000
	// Iceberg's defaults for the length of a bound, and for the columns that get statistics.
	boundLength, describedColumns = 16, 100
)

// metric says what a manifest keeps of a column. With length 0, it has counts and no bounds.
type metric struct {
	typ    iceberg.Type
	length int
}

// metricsOf follows the table's properties. The result lacks the fields without statistics.
func metricsOf(t *Table) map[int]metric {
	const prefix = "write.metadata.metrics."
	most, err := strconv.Atoi(t.Properties[prefix+"max-inferred-column-defaults"])
	if err != nil {
		most = describedColumns
	}
	all := map[int]metric{}
	var walk func(fields []iceberg.NestedField, path string)
	walk = func(fields []iceberg.NestedField, path string) {
		for _, f := range fields {
			if members, ok := f.Type.(*iceberg.StructType); ok {
				walk(members.FieldList, path+f.Name+".")
				continue
			}
			mode := strings.ToLower(cmp.Or(t.Properties[prefix+"column."+path+f.Name], t.Properties[prefix+"default"]))
			most--
			if mode != "none" && (mode != "" || most >= 0) {
				all[f.ID] = metric{f.Type, lengthOf(mode)}
			}
		}
	}
	walk(t.Schema.Fields(), "")
	return all
}

func lengthOf(mode string) (length int) {
	switch _, err := fmt.Sscanf(mode, "truncate(%d)", &length); {
	case mode == "counts":
		return 0
	case mode == "full":
		return math.MaxInt
	case err != nil || length < 1:
		return boundLength
	}
	return length
}

// bounds returns nil for a bound that is unknown.
func (m metric) bounds(leaf *parquet.LeafSummary) (lower, upper []byte) {
	if m.length == 0 || leaf.Min == nil || leaf.Max == nil {
		return nil, nil
	}
	lower, upper = serialize(m.typ, bytes.Clone(leaf.Min)), serialize(m.typ, bytes.Clone(leaf.Max))
	text := m.typ == iceberg.StringType{}
	if !text && m.typ != (iceberg.BinaryType{}) {
		return lower, upper
	}
	if cut := prefix(m.typ, upper, m.length); len(cut) < len(upper) {
		upper = successor(cut, text)
	}
	return prefix(m.typ, lower, m.length), upper
}

// successor returns a value above all that begin with cut, or nil. It overwrites cut.
func successor(cut []byte, text bool) []byte {
	for !text && len(cut) > 0 {
		cut[len(cut)-1]++
		if cut[len(cut)-1] != 0 {
			return cut
		}
		cut = cut[:len(cut)-1]
	}
	for len(cut) > 0 {
		last, size := utf8.DecodeLastRune(cut)
		cut = cut[:len(cut)-size]
		if utf8.ValidRune(last + 1) {
			return utf8.AppendRune(cut, last+1)
		}
	}
	return nil
}

// made collects the files of one Write.
type made struct {
	*binding
	create  Create
	metrics map[int]metric
	count   int
	files   []iceberg.DataFile
}

// file is a data file that is being written.
type file struct {
	io.WriteCloser
	all       *made
	location  string
	partition map[int]any
}

func (m *made) begin(key string) (format.TableFile, error) {
	partition, folder, err := m.partitionOf([]byte(key))
	if err != nil {
		return nil, err
	}
	m.count++
	out, location, err := m.create(folder, m.count)
	if err != nil {
		return nil, err
	}
	return &file{out, m, location, partition}, nil
}

// Complete implements [format.TableFile].
func (f *file) Complete(s parquet.Summary) error {
	if err := f.Close(); err != nil {
		return err
	}
	m := f.all
	entry, err := iceberg.NewDataFileBuilder(m.table.Spec, iceberg.EntryContentData, f.location, iceberg.ParquetFile,
		f.partition, nil, nil, s.Rows, s.Bytes)
	if err != nil {
		return fmt.Errorf("describing a data file: %w", err)
	}
	if len(m.files)*len(m.metrics) < maxDescribed {
		m.describe(entry, s.Leaves)
	}
	m.files = append(m.files, entry.SplitOffsets(s.Offsets).Build())
	return nil
}

func (m *made) describe(entry *iceberg.DataFileBuilder, leaves []parquet.LeafSummary) {
	sizes, values, nulls, nans := map[int]int64{}, map[int]int64{}, map[int]int64{}, map[int]int64{}
	lowers, uppers := map[int][]byte{}, map[int][]byte{}
	for _, leaf := range leaves {
		metric, wanted := m.metrics[leaf.ID]
		if !wanted {
			continue
		}
		sizes[leaf.ID], values[leaf.ID], nulls[leaf.ID] = leaf.Bytes, leaf.Values, leaf.Nulls
		if (metric.typ == iceberg.Float32Type{} || metric.typ == iceberg.Float64Type{}) {
			nans[leaf.ID] = leaf.NaNs
		}
		if lower, upper := metric.bounds(&leaf); upper != nil {
			lowers[leaf.ID], uppers[leaf.ID] = lower, upper
		}
	}
	entry.ColumnSizes(sizes).ValueCounts(values).NullValueCounts(nulls).NaNValueCounts(nans).
		LowerBoundValues(lowers).UpperBoundValues(uppers)
}

package parquet

// Summary describes a whole file, for a table's manifest.
type Summary struct {
	Rows, Bytes int64
	// Offsets has the first byte of each row group.
	Offsets []int64
	// Leaves has the fields without parts, depth first.
	Leaves []LeafSummary
}

// LeafSummary describes the values of one field without parts.
type LeafSummary struct {
	ID int
	// Repeated is true within a List or a Map.
	Repeated bool
	// Bytes is the size in the file. Values includes Nulls and NaNs. Nulls includes each parent
	// that is nil or empty.
	Bytes, Values, Nulls, NaNs int64
	// Min and Max bound the values other than NaN, in the form of [Schema.Plain]. Those of text
	// and bytes are cut to about 64 bytes. Both are nil if there is no such value, or no bound.
	Min, Max []byte
}

// Summary describes the file after Close.
func (w *Writer) Summary() Summary {
	s := Summary{Bytes: w.offset}
	for i, c := range w.schema.leaves {
		t := &w.totals[i]
		leaf := LeafSummary{ID: c.ID, Repeated: c.repeated > 0, Values: int64(t.values), Nulls: int64(t.nulls), NaNs: int64(t.nans)}
		if !t.unbounded {
			leaf.Min, leaf.Max = t.least, t.greatest
		}
		s.Leaves = append(s.Leaves, leaf)
	}
	for _, group := range w.written {
		s.Rows, s.Offsets = s.Rows+group.NumRows, append(s.Offsets, group.FileOffset)
		for i := range group.Columns {
			s.Leaves[i].Bytes += group.Columns[i].MetaData.TotalCompressedSize
		}
	}
	return s
}

package datafile

import (
	"cmp"
	"fmt"

	"forebay/sinks/format"
	"forebay/sinks/internal/kind/iceberg/datafile/output"
	"forebay/sinks/internal/kind/iceberg/datafile/partition"
	"forebay/sinks/internal/kind/iceberg/datafile/stats"
	"forebay/sinks/parquet"
)

// NewFile returns a writer for one data file in the partition p of t.Spec.
func (w *Writer) NewFile(t *Table, s *parquet.Schema, p partition.Partition, create output.Create) *output.File {
	created := output.NewCollector(t.Spec, stats.ModesOf(t.Schema, t.Properties), create)
	return created.NewFile(s, p, w.encoding(t))
}

// NewSorter returns a Sorter for the rows that k produces for table.
func (w *Writer) NewSorter(k *Keyed, table *Table, create output.Create) *output.Sorter {
	b := k.bound
	return output.NewSorter(output.SorterConfig{
		Collector:     b.newCollector(table, create),
		Schema:        b.schema,
		Partitions:    b.partitions,
		Encoding:      w.encoding(b.table),
		FileBytes:     output.FileBytes(b.table.Properties),
		ErrPartitions: Unfit(fmt.Errorf("%w: %s", format.ErrPartitions, coarser)),
		OnClose:       func(files int) { w.tooFine.Store(files > manyFiles) },
	})
}

// newCollector reads the statistics modes from current, because they can change without a new
// binding.
func (b *binding) newCollector(current *Table, create output.Create) *output.Collector {
	return output.NewCollector(b.table.Spec, stats.ModesOf(current.Schema, current.Properties), create)
}

func (w *Writer) encoding(t *Table) output.Encoding {
	return output.Encoding{
		Compression:   cmp.Or(w.layout.Compression, output.Compression(t.Properties)),
		RowGroupBytes: int(w.layout.RowGroupBytes),
	}
}

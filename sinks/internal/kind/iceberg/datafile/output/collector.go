// Package output writes packed rows to the Parquet files of an Iceberg table, and builds the
// manifest entry of each file. It also reads and writes position delete files. The caller supplies
// the storage through [Create]. No type in this package is safe for concurrent use.
package output

import (
	"fmt"
	"io"

	"github.com/apache/iceberg-go"

	"forebay/sinks/format"
	"forebay/sinks/internal/kind/iceberg/datafile/partition"
	"forebay/sinks/internal/kind/iceberg/datafile/stats"
	"forebay/sinks/parquet"
)

// maxStatistics bounds the statistics of one Collector, in columns times files, because they stay
// in memory until the commit. Additional files have no statistics.
const maxStatistics = 100_000

// Create creates one file, which is complete once it has been closed. folder is the escaped path
// of the file's partition, or "". number counts the files of one write, starting at 1. If a write
// fails, some files may still be open, and the caller must discard all of them.
type Create func(folder string, number int) (file io.WriteCloser, location string, err error)

// Collector creates the data files of one write, and collects their manifest entries.
type Collector struct {
	spec   iceberg.PartitionSpec
	modes  stats.Modes
	create Create

	begun int
	files []iceberg.DataFile
}

// NewCollector returns a Collector for files that are partitioned by spec.
func NewCollector(spec iceberg.PartitionSpec, modes stats.Modes, create Create) *Collector {
	return &Collector{spec: spec, modes: modes, create: create}
}

// Begin creates a file for a [format.Table]. key is a partition key that was computed for fields.
func (c *Collector) Begin(fields []partition.Field, key string) (format.TableFile, error) {
	p, err := partition.FromKey(fields, []byte(key))
	if err != nil {
		return nil, err
	}
	c.begun++
	f, err := c.open(p, c.begun)
	if err != nil {
		return nil, err
	}
	return f, nil
}

// Begun returns the number of files that Begin has tried to create.
func (c *Collector) Begun() int { return c.begun }

// Files returns the entries of the completed files.
func (c *Collector) Files() []iceberg.DataFile { return c.files }

func (c *Collector) open(p partition.Partition, number int) (*openFile, error) {
	out, location, err := c.create(p.Folder, number)
	if err != nil {
		return nil, err
	}
	return &openFile{WriteCloser: out, collector: c, location: location, partition: p.Values}, nil
}

// openFile is a data file that is being written.
type openFile struct {
	io.WriteCloser
	collector *Collector
	location  string
	partition map[int]any
}

// Complete implements [format.TableFile].
func (f *openFile) Complete(s parquet.Summary) error {
	if err := f.Close(); err != nil {
		return err
	}
	c := f.collector
	entry, err := iceberg.NewDataFileBuilder(c.spec, iceberg.EntryContentData, f.location, iceberg.ParquetFile,
		f.partition, nil, nil, s.Rows, s.Bytes)
	if err != nil {
		return fmt.Errorf("describing a data file: %w", err)
	}
	if len(c.files)*len(c.modes) < maxStatistics {
		c.modes.Describe(entry, s.Leaves)
	}
	c.files = append(c.files, entry.SplitOffsets(s.Offsets).Build())
	return nil
}

package format

import (
	"context"
	"fmt"
	"io"
	"math"

	"forebay/internal/base/setting"
	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/leftover"
	"forebay/sinks/internal/rest"
	"forebay/sinks/parquet"
)

// MaxTablePartitions bounds the partitions that one batch has in a table.
const MaxTablePartitions = 50_000

// ErrPartitions ends a batch with more than [MaxTablePartitions].
var ErrPartitions = fmt.Errorf("the batch has more than %d partitions", MaxTablePartitions)

// Shaper fits the rows of a mapping to a table. One goroutine uses it at a time.
type Shaper interface {
	// Shape gives the rows of one record the Cells of the table's schema. It leaves in Fields
	// those that have no column. Its results are those of [sinks.ApplyAll].
	Shape(rows []sinks.Row) (refused, err error)
	// Append appends any bytes that identify the partition of a shaped row.
	Append(dst []byte, row *sinks.Row) (_ []byte, refused error)
}

// TableConfig is the argument of [NewTable].
type TableConfig struct {
	Mapper sinks.Mapper
	Schema *parquet.Schema
	// Watched describes the schema's columns. It is nil if they hold the record as it is.
	Watched     []typed.Watched
	NewShaper   func() Shaper
	Partitioned bool
	// Private is true if the names of files quote records. See [Format.Discreet].
	Private     bool
	Compression Compression
	// RowGroupBytes is that of [Layout]. It also bounds the files that are in memory.
	RowGroupBytes setting.Size
	// FileBytes is the size from which a file ends.
	FileBytes int64
	// Unstored receives each field of a batch whose values are stored nowhere. It may be nil.
	Unstored func(field string)
}

// Table writes batches as the Parquet files of a table, which has its own columns and partitions.
// A partition may get several files. It is safe for concurrent use.
type Table struct{ format *Format }

// TableFile is a file like that of [Create].
type TableFile interface {
	io.Writer
	// Complete closes the file.
	Complete(parquet.Summary) error
}

// CreateInTable makes a file in the partition that [Shaper.Append] has named.
type CreateInTable func(partition string) (TableFile, error)

// NewTable touches nothing outside the process.
func NewTable(cfg TableConfig) (*Table, error) {
	f := newFormat(Config{
		Format: Parquet, Compression: cfg.Compression, Mapper: cfg.Mapper,
		Layout: Layout{RowGroupBytes: cfg.RowGroupBytes, MaxPartitions: math.MaxInt},
	})
	f.table, f.schema, f.watched, f.maxOpen = &cfg, cfg.Schema, cfg.Watched, maxSpools
	f.rest = rest.Of(cfg.Mapper)
	if cfg.Unstored != nil {
		f.leftover = leftover.RuleOf(cfg.Mapper)
	}
	f.nestedParts = f.countNestedParts()
	return &Table{f}, f.preparePages(len(cfg.Watched))
}

// Write is like [Format.Write].
func (t *Table) Write(ctx context.Context, b *record.Batch, create CreateInTable) ([]record.Refusal, error) {
	return t.format.writeBatch(ctx, b, target{spools: &spools{Format: t.format, create: create}}, plan{})
}

package output

import (
	"encoding/binary"
	"fmt"
	"iter"
	"sync"

	"github.com/apache/iceberg-go"

	"forebay/sinks/format"
	"forebay/sinks/internal/kind/iceberg/datafile/partition"
	"forebay/sinks/internal/kind/iceberg/datafile/scalar"
	"forebay/sinks/parquet"
)

// The Iceberg specification reserves these field IDs for the columns of a position delete file.
const (
	DeletedPathID     = 2147483546
	deletedPositionID = 2147483545
)

var deleteSchema = sync.OnceValues(func() (*parquet.Schema, error) {
	return parquet.OfFields([]parquet.Field{
		{Name: "file_path", ID: DeletedPathID, Type: parquet.String, Required: true},
		{Name: "pos", ID: deletedPositionID, Type: parquet.Int64, Required: true},
	})
})

// ReadDeletes calls each for every row of a position delete file.
func ReadDeletes(src parquet.Source, each func(location []byte, position int64)) error {
	schema, err := deleteSchema()
	if err != nil {
		return err
	}
	return schema.ReadRows(src, func(row *parquet.StoredRow) error {
		location, _ := row.Plain(0)
		position, _ := row.Plain(1)
		each(location, scalar.Integer(position))
		return nil
	})
}

// Deletes lists rows to delete from one data file.
type Deletes struct {
	// Target is the location of the data file. Spec and Partition must also be those of that file.
	Target    string
	Spec      iceberg.PartitionSpec
	Partition partition.Partition
	// Positions yields the positions of the rows, in ascending order.
	Positions iter.Seq[int64]
}

// WriteDeletes writes a position delete file, and returns its manifest entry.
func WriteDeletes(d Deletes, compression format.Compression, create Create) (iceberg.DataFile, error) {
	schema, err := deleteSchema()
	if err != nil {
		return nil, err
	}
	out, location, err := create(d.Partition.Folder, 1)
	if err != nil {
		return nil, err
	}
	w := schema.NewWriter(out, codecs()[compression])
	row := schema.AppendStored(nil, 0, []byte(d.Target))
	pathEnd := len(row)
	for position := range d.Positions {
		var plain [8]byte
		binary.LittleEndian.PutUint64(plain[:], uint64(position))
		row = schema.AppendStored(row[:pathEnd], 1, plain[:])
		if err := writeRows(w, row, defaultRowGroupBytes); err != nil {
			return nil, err
		}
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	if err := out.Close(); err != nil {
		return nil, err
	}
	s := w.Summary()
	entry, err := iceberg.NewDataFileBuilder(d.Spec, iceberg.EntryContentPosDeletes, location, iceberg.ParquetFile,
		d.Partition.Values, nil, nil, s.Rows, s.Bytes)
	if err != nil {
		return nil, fmt.Errorf("describing a delete file: %w", err)
	}
	// Equal bounds for the path let readers see that the file applies to only one data file.
	entry.LowerBoundValues(map[int][]byte{DeletedPathID: []byte(d.Target), deletedPositionID: s.Leaves[1].Min})
	entry.UpperBoundValues(map[int][]byte{DeletedPathID: []byte(d.Target), deletedPositionID: s.Leaves[1].Max})
	return entry.SplitOffsets(s.Offsets).Build(), nil
}

package iceberg

import (
	"context"
	"errors"
	"io"
	"strconv"

	"github.com/apache/iceberg-go"

	"forebay/sinks/parquet"
)

// The field ids in a file of position deletes, from Iceberg's specification.
const (
	deletedPathID     = 2147483546
	deletedPositionID = 2147483545
)

// liveFile is a data file of a snapshot.
type liveFile struct {
	location       string
	format         iceberg.FileFormat
	rows, sequence int64
	// deleted has a bit for each row, or is nil.
	deleted []uint64
}

func (f *liveFile) delete(position int64) {
	if position < 0 || position >= f.rows {
		return
	}
	if f.deleted == nil {
		f.deleted = make([]uint64, f.rows/64+1)
	}
	f.deleted[position/64] |= 1 << (position % 64)
}

func (f *liveFile) isDeleted(position int64) bool {
	return f.deleted != nil && position < f.rows && f.deleted[position/64]&(1<<(position%64)) != 0
}

// fileGroup has data files by their locations.
type fileGroup map[string]*liveFile

// applyDeletes marks the rows of a group that the delete files of a snapshot name.
func (t *table) applyDeletes(ctx context.Context, manifests []iceberg.ManifestFile, group fileGroup) error {
	return t.eachEntry(ctx, manifests, iceberg.ManifestContentDeletes, func(entry iceberg.ManifestEntry) error {
		f := entry.DataFile()
		if !group.isReachedBy(entry) {
			return nil
		}
		if f.ContentType() == iceberg.EntryContentEqDeletes {
			return errors.New("it has equality deletes, which an audit does not apply: compact it, in Spark with rewrite_data_files")
		}
		return t.readParquet(ctx, f.FilePath(), f.FileFormat(), func(from io.ReaderAt, size int64) error {
			return group.readDeletes(from, size, entry.SequenceNum())
		})
	})
}

// isReachedBy tells whether a delete file may apply to a file of the group.
func (g fileGroup) isReachedBy(deletes iceberg.ManifestEntry) bool {
	d, newest := deletes.DataFile(), deletes.SequenceNum()
	if d.ContentType() == iceberg.EntryContentEqDeletes { // those spare their own commit
		newest--
	}
	first, last := string(d.LowerBoundValues()[deletedPathID]), string(d.UpperBoundValues()[deletedPathID])
	for location, f := range g {
		if f.sequence <= newest && first <= location && (last == "" || location <= last) {
			return true
		}
	}
	return false
}

func (g fileGroup) readDeletes(from io.ReaderAt, size, sequence int64) error {
	schema, err := parquet.OfFields([]parquet.Field{
		{Name: "file_path", ID: deletedPathID, Type: parquet.String},
		{Name: "pos", ID: deletedPositionID, Type: parquet.Int64},
	})
	if err != nil {
		return err
	}
	rows := schema.NewIDDigester(nil, nil)
	return rows.Read(from, size, func() error {
		position, err := strconv.ParseInt(rows.Text(deletedPositionID), 10, 64)
		if err != nil {
			return errors.New("a delete has no position")
		}
		if f := g[rows.Text(deletedPathID)]; f != nil && f.sequence <= sequence {
			f.delete(position)
		}
		return nil
	})
}

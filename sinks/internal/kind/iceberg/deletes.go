package iceberg

import (
	"bytes"
	"context"
	"io"
	"math/bits"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"forebay/sinks/internal/kind/iceberg/datafile/output"
	"forebay/sinks/parquet"
)

// sparsePercent is the share of deleted rows from which a file is worth rewriting.
const sparsePercent = 30

// liveFile is a data file of a snapshot, with its deletes.
type liveFile struct {
	*tableFile
	// deletes has the files of position deletes that may apply, sorted by location.
	deletes []*tableFile
	// underEquality is true if equality deletes may apply. twice is true if the snapshot lists the
	// file more than once.
	underEquality, twice bool

	// deleted has a bit for each row, or is nil. dead counts the bits that are set. They include
	// the rows that deletes names once loaded is true.
	deleted []uint64
	dead    int64
	loaded  bool
}

func (f *liveFile) delete(position int64) {
	if position < 0 || position >= f.rows || f.isDeleted(position) {
		return
	}
	if f.deleted == nil {
		f.deleted = make([]uint64, f.rows/64+1)
	}
	f.deleted[position/64] |= 1 << (position % 64)
	f.dead++
}

func (f *liveFile) isDeleted(position int64) bool {
	return f.deleted != nil && position < f.rows && f.deleted[position/64]&(1<<(position%64)) != 0
}

// deletedPositions yields them in rising order.
func (f *liveFile) deletedPositions(yield func(int64) bool) {
	for i, word := range f.deleted {
		for ; word != 0; word &= word - 1 {
			if !yield(int64(i)*64 + int64(bits.TrailingZeros64(word))) {
				return
			}
		}
	}
}

func (f *liveFile) isSparse() bool { return f.isSparseWithout(0) }

// isSparseWithout counts some more rows as deleted. It goes by the manifests while the deletes are not loaded.
func (f *liveFile) isSparseWithout(rows int64) bool {
	dead := f.dead + rows
	if !f.loaded {
		for _, d := range f.ownDeletes() {
			dead += d.rows
		}
	}
	return dead*100 >= f.rows*sparsePercent
}

// ownDeletes returns the delete files that concern no other data file.
func (f *liveFile) ownDeletes() []*tableFile {
	return slices.DeleteFunc(slices.Clone(f.deletes), func(d *tableFile) bool { return !d.hasOneTarget() })
}

func (f *liveFile) clone() *liveFile {
	other := *f
	other.deleted = slices.Clone(f.deleted)
	return &other
}

func (f *tableFile) hasOneTarget() bool {
	paths := f.bounds[0]
	return len(paths.lower) > 0 && bytes.Equal(paths.lower, paths.upper)
}

// mayDeleteFrom goes by the sequence numbers, and by the bounds of a delete file's paths.
func (f *tableFile) mayDeleteFrom(data *tableFile) bool {
	paths := f.bounds[0]
	if data.sequence > f.sequence || data.location < string(paths.lower) {
		return false
	}
	return len(paths.upper) == 0 || data.location <= string(paths.upper)
}

// deleteIndex finds the delete files of a data file.
type deleteIndex struct {
	byTarget    map[string][]*tableFile
	byPartition map[partitionID][]*tableFile
	// lastEquality has the highest sequence number of the equality deletes in each scope. They spare
	// their own commit.
	lastEquality map[partitionID]int64
}

// everyPartition is the scope of an equality delete whose spec is unpartitioned.
var everyPartition = partitionID{spec: -1}

// scopeOf returns the partition to whose older files an equality delete applies.
func scopeOf(v *view, d *tableFile) partitionID {
	if spec := v.SpecByID(int(d.partition.id.spec)); spec == nil || spec.IsUnpartitioned() {
		return everyPartition
	}
	return d.partition.id
}

func newDeleteIndex(v *view, deletes []*tableFile) *deleteIndex {
	x := &deleteIndex{byTarget: map[string][]*tableFile{}, byPartition: map[partitionID][]*tableFile{}, lastEquality: map[partitionID]int64{}}
	for _, d := range deletes {
		switch {
		case d.content == iceberg.EntryContentEqDeletes:
			x.lastEquality[scopeOf(v, d)] = max(x.lastEquality[scopeOf(v, d)], d.sequence)
		case d.hasOneTarget():
			target := string(d.bounds[0].lower)
			x.byTarget[target] = append(x.byTarget[target], d)
		default:
			x.byPartition[d.partition.id] = append(x.byPartition[d.partition.id], d)
		}
	}
	return x
}

func (x *deleteIndex) attach(data *tableFile) *liveFile {
	f := &liveFile{tableFile: data, underEquality: data.sequence < max(x.lastEquality[data.partition.id], x.lastEquality[everyPartition])}
	for _, d := range slices.Concat(x.byTarget[data.location], x.byPartition[data.partition.id]) {
		if d.mayDeleteFrom(data) {
			f.deletes = append(f.deletes, d)
		}
	}
	slices.SortFunc(f.deletes, func(a, b *tableFile) int { return strings.Compare(a.location, b.location) })
	return f
}

// fileGroup has data files by their locations.
type fileGroup map[string]*liveFile

// readDeletes marks the deleted rows of some files. It reads each delete file once.
func (s *fileStore) readDeletes(ctx context.Context, files ...*liveFile) error {
	targets := map[*tableFile]fileGroup{}
	for _, f := range files {
		if f.underEquality {
			return errEqualityDeletes
		}
		if f.loaded {
			continue
		}
		for _, d := range f.deletes {
			if targets[d] == nil {
				targets[d] = fileGroup{}
			}
			targets[d][f.location] = f
		}
	}
	for d, group := range targets {
		if err := s.readParquet(ctx, d.location, d.format, group.applyDeletes); err != nil {
			return err
		}
	}
	for _, f := range files {
		f.loaded = true
	}
	return nil
}

func (g fileGroup) applyDeletes(from io.ReaderAt, size int64) error {
	return output.ReadDeletes(parquet.Source{From: from, Size: size}, func(location []byte, position int64) {
		if f := g[string(location)]; f != nil {
			f.delete(position)
		}
	})
}

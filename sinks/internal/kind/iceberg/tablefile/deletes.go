package tablefile

import (
	"bytes"
	"context"
	"io"
	"math/bits"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"forebay/sinks/internal/kind/iceberg/datafile/output"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/parquet"
)

// sparsePercent is the percentage of deleted rows at which a file is worth rewriting.
const sparsePercent = 30

// DataFile is a data file of a snapshot, together with its deletes.
type DataFile struct {
	*File
	// Deletes lists the position delete files that may apply, sorted by location.
	Deletes []*File
	// underEquality is true if equality deletes may apply. isListedTwice is true if the snapshot
	// lists the file more than once.
	underEquality, isListedTwice bool

	// deleted has a bit for each row, and is nil if no bit is set. DeletedRows counts the bits that
	// are set. Both include the rows in Deletes only once deletesLoaded is true.
	deleted       []uint64
	DeletedRows   int64
	deletesLoaded bool
}

// Delete marks a row as deleted, in memory. It ignores a position that is out of range.
func (f *DataFile) Delete(position int64) {
	if position < 0 || position >= f.Rows || f.IsDeleted(position) {
		return
	}
	if f.deleted == nil {
		f.deleted = make([]uint64, f.Rows/64+1)
	}
	f.deleted[position/64] |= 1 << (position % 64)
	f.DeletedRows++
}

// IsDeleted reports whether a row is marked as deleted.
func (f *DataFile) IsDeleted(position int64) bool {
	return f.deleted != nil && position < f.Rows && f.deleted[position/64]&(1<<(position%64)) != 0
}

// DeletedPositions yields the positions of the deleted rows in ascending order.
func (f *DataFile) DeletedPositions(yield func(int64) bool) {
	for i, word := range f.deleted {
		for ; word != 0; word &= word - 1 {
			if !yield(int64(i)*64 + int64(bits.TrailingZeros64(word))) {
				return
			}
		}
	}
}

// IsSparse reports whether so many rows are deleted that the file is worth rewriting.
func (f *DataFile) IsSparse() bool { return f.IsSparseAfter(0) }

// IsSparseAfter reports whether the file would be sparse after the given number of additional rows
// were deleted. Until the deletes have been loaded, it relies on the row counts in the manifests.
func (f *DataFile) IsSparseAfter(rows int64) bool {
	dead := f.DeletedRows + rows
	if !f.deletesLoaded {
		for _, d := range f.OwnDeletes() {
			dead += d.Rows
		}
	}
	return dead*100 >= f.Rows*sparsePercent
}

// OwnDeletes returns the delete files that apply to no other data file.
func (f *DataFile) OwnDeletes() []*File {
	return slices.DeleteFunc(slices.Clone(f.Deletes), func(d *File) bool { return !d.hasOneTarget() })
}

// Clone returns a copy in which rows can be deleted without affecting f.
func (f *DataFile) Clone() *DataFile {
	other := *f
	other.deleted = slices.Clone(f.deleted)
	return &other
}

func (f *File) hasOneTarget() bool {
	paths := f.bounds[0]
	return len(paths.lower) > 0 && bytes.Equal(paths.lower, paths.upper)
}

// mayDeleteFrom reports whether the delete file f may apply to a data file, based on their sequence
// numbers and on the bounds of f's paths.
func (f *File) mayDeleteFrom(data *File) bool {
	paths := f.bounds[0]
	if data.Sequence > f.Sequence || data.Location < string(paths.lower) {
		return false
	}
	return len(paths.upper) == 0 || data.Location <= string(paths.upper)
}

// deleteIndex finds the delete files of a data file.
type deleteIndex struct {
	byTarget    map[string][]*File
	byPartition map[PartitionID][]*File
	// lastEquality is the highest sequence number of the equality deletes in each scope. An
	// equality delete does not apply to the files of its own commit.
	lastEquality map[PartitionID]int64
}

// everyPartition is the scope of an equality delete whose spec is unpartitioned.
var everyPartition = PartitionID{Spec: -1}

// scopeOf returns the partition to whose older files an equality delete applies.
func scopeOf(v *state.View, d *File) PartitionID {
	if spec := v.SpecByID(int(d.Partition.ID.Spec)); spec == nil || spec.IsUnpartitioned() {
		return everyPartition
	}
	return d.Partition.ID
}

func newDeleteIndex(v *state.View, deletes []*File) *deleteIndex {
	x := &deleteIndex{
		byTarget:     map[string][]*File{},
		byPartition:  map[PartitionID][]*File{},
		lastEquality: map[PartitionID]int64{},
	}
	for _, d := range deletes {
		switch {
		case d.Content == iceberg.EntryContentEqDeletes:
			x.lastEquality[scopeOf(v, d)] = max(x.lastEquality[scopeOf(v, d)], d.Sequence)
		case d.hasOneTarget():
			target := string(d.bounds[0].lower)
			x.byTarget[target] = append(x.byTarget[target], d)
		default:
			x.byPartition[d.Partition.ID] = append(x.byPartition[d.Partition.ID], d)
		}
	}
	return x
}

func (x *deleteIndex) attach(data *File) *DataFile {
	lastEquality := max(x.lastEquality[data.Partition.ID], x.lastEquality[everyPartition])
	f := &DataFile{File: data, underEquality: data.Sequence < lastEquality}
	for _, d := range slices.Concat(x.byTarget[data.Location], x.byPartition[data.Partition.ID]) {
		if d.mayDeleteFrom(data) {
			f.Deletes = append(f.Deletes, d)
		}
	}
	slices.SortFunc(f.Deletes, func(a, b *File) int { return strings.Compare(a.Location, b.Location) })
	return f
}

// fileGroup indexes data files by location.
type fileGroup map[string]*DataFile

// ReadDeletes marks the deleted rows of the given files. It reads each delete file only once.
func (s *Store) ReadDeletes(ctx context.Context, files ...*DataFile) error {
	targets := map[*File]fileGroup{}
	for _, f := range files {
		if f.underEquality {
			return errEqualityDeletes
		}
		if f.deletesLoaded {
			continue
		}
		for _, d := range f.Deletes {
			if targets[d] == nil {
				targets[d] = fileGroup{}
			}
			targets[d][f.Location] = f
		}
	}
	for d, group := range targets {
		if err := s.ReadParquet(ctx, d.Location, d.Format, group.applyDeletes); err != nil {
			return err
		}
	}
	for _, f := range files {
		f.deletesLoaded = true
	}
	return nil
}

func (g fileGroup) applyDeletes(from io.ReaderAt, size int64) error {
	return output.ReadDeletes(parquet.Source{From: from, Size: size}, func(location []byte, position int64) {
		if f := g[string(location)]; f != nil {
			f.Delete(position)
		}
	})
}

package tablefile

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/apache/iceberg-go"

	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/state"
)

// maxListed bounds the data files of an inventory, and separately its delete files.
const maxListed = 100_000

// RewriteAdvice is the next step in errors that a compaction by another program resolves.
const RewriteAdvice = "compact the table, for example with rewrite_data_files in Spark"

// Inventory lists the files of main.
type Inventory struct {
	Files      []*DataFile
	ByLocation map[string]*DataFile
	// Dangling lists the delete files that apply to no data file.
	Dangling []*File
	// partial is true if the table has more data files than the inventory lists. Dangling is empty
	// in that case.
	partial bool
}

// Inventory lists the files of main, with the bounds of the columns that have the given field IDs.
// It reads only the manifests that the previous call did not read.
func (s *Store) Inventory(ctx context.Context, v *state.View, boundsOf ...int) (*Inventory, error) {
	all, err := s.Manifests(ctx, v)
	if err != nil {
		return nil, err
	}
	return s.InventoryOf(ctx, v, all, boundsOf)
}

// InventoryOf is like [Store.Inventory], for a caller that has already read the manifest list.
func (s *Store) InventoryOf(
	ctx context.Context, v *state.View, all []iceberg.ManifestFile, boundsOf []int,
) (*Inventory, error) {
	manifests, err := listable(all)
	if err != nil {
		return nil, err
	}
	s.cache.keepOnly(manifests, boundsOf)
	deletes, err := s.listManifests(ctx, &s.cache, manifests, iceberg.ManifestContentDeletes)
	if err != nil {
		return nil, err
	}
	data, err := s.listManifests(ctx, &s.cache, manifests, iceberg.ManifestContentData)
	if err != nil {
		return nil, err
	}
	return newInventory(v, data, deletes, len(manifests) < len(all)), nil
}

// listable returns all delete manifests, and the data manifests up to about maxListed files. It
// keeps the newest files, because a manifest list begins with the newest manifests.
func listable(all []iceberg.ManifestFile) (manifests []iceberg.ManifestFile, _ error) {
	var data, deletes int
	for _, m := range all {
		switch {
		case m.ManifestContent() == iceberg.ManifestContentDeletes:
			deletes += CountLive(m)
		case data > maxListed:
			continue
		default:
			data += CountLive(m)
		}
		manifests = append(manifests, m)
	}
	if deletes > maxListed {
		return nil, datafile.Unfit(fmt.Errorf("the table has more than %d delete files; %s", maxListed, RewriteAdvice))
	}
	return manifests, nil
}

func newInventory(v *state.View, data, deletes []*File, partial bool) *Inventory {
	in := &Inventory{ByLocation: make(map[string]*DataFile, len(data)), partial: partial}
	index := newDeleteIndex(v, deletes)
	used := map[*File]bool{}
	oldest := map[PartitionID]int64{}
	for _, listed := range data {
		f := index.attach(listed)
		if other := in.ByLocation[f.Location]; other != nil {
			f.isListedTwice, other.isListedTwice = true, true
		}
		in.Files = append(in.Files, f)
		in.ByLocation[f.Location] = f
		for _, d := range f.Deletes {
			used[d] = true
		}
		for _, scope := range []PartitionID{f.Partition.ID, everyPartition} {
			if sequence, known := oldest[scope]; !known || f.Sequence < sequence {
				oldest[scope] = f.Sequence
			}
		}
	}
	for _, d := range deletes {
		if d.Content == iceberg.EntryContentEqDeletes {
			sequence, hasFiles := oldest[scopeOf(v, d)]
			used[d] = hasFiles && sequence < d.Sequence
		}
		if !partial && !used[d] {
			in.Dangling = append(in.Dangling, d)
		}
	}
	return in
}

// checkWritable returns an error unless the sink can change every row of the table.
func (in *Inventory) checkWritable() error {
	if in.partial {
		return fmt.Errorf("the table has more than %d data files; %s", maxListed, RewriteAdvice)
	}
	for _, f := range in.Files {
		if err := f.CheckWritable(); err != nil {
			return err
		}
	}
	return nil
}

// HasUnchanged reports whether a file from an earlier inventory is still live, with the same rows.
func (in *Inventory) HasUnchanged(f *DataFile) bool {
	now := in.ByLocation[f.Location]
	if now == nil || now.isListedTwice != f.isListedTwice || now.underEquality != f.underEquality {
		return false
	}
	return slices.EqualFunc(now.Deletes, f.Deletes, func(a, b *File) bool { return a.Location == b.Location })
}

var errEqualityDeletes = errors.New("the table has equality deletes, which Forebay does not support. Stop the program that writes them, and apply them in Spark with " +
	"CALL CATALOG.system.rewrite_data_files(table => 'TABLE', options => map('rewrite-all', 'true'))")

// CheckWritable returns an error unless the sink can change the file's rows.
func (f *DataFile) CheckWritable() error {
	otherFormat := func(f *File) bool { return f.Format != iceberg.ParquetFile }
	switch {
	case f.underEquality:
		return errEqualityDeletes
	case f.isListedTwice:
		return fmt.Errorf("the table lists the file %s twice; %s", sinks.Private(f.Location), RewriteAdvice)
	case otherFormat(f.File), slices.ContainsFunc(f.Deletes, otherFormat):
		return errors.New("the table has files in a format other than Parquet; set the table property write.format.default to parquet, and " + RewriteAdvice)
	}
	return nil
}

package iceberg

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/apache/iceberg-go"

	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/datafile"
)

// maxListed bounds the data files of an inventory, and also the delete files.
const maxListed = 100_000

const rewriteAdvice = "compact the table, for example with rewrite_data_files in Spark"

// inventory has the files of main.
type inventory struct {
	files      []*liveFile
	byLocation map[string]*liveFile
	// dangling has the delete files that apply to no data file.
	dangling []*tableFile
	// partial is true if the table has more data files. dangling is then empty.
	partial bool
}

// liveFiles lists the files of main, with the bounds of some columns. It reads only the manifests
// that the last call has not read.
func (s *fileStore) liveFiles(ctx context.Context, v *view, boundsOf ...int) (*inventory, error) {
	all, err := s.manifests(ctx, v)
	if err != nil {
		return nil, err
	}
	return s.inventoryOf(ctx, v, all, boundsOf)
}

func (s *fileStore) inventoryOf(ctx context.Context, v *view, all []iceberg.ManifestFile, boundsOf []int) (*inventory, error) {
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

// listable leaves out the data manifests after maxListed files. The newest come first in a list.
func listable(all []iceberg.ManifestFile) (manifests []iceberg.ManifestFile, _ error) {
	var data, deletes int
	for _, m := range all {
		switch {
		case m.ManifestContent() == iceberg.ManifestContentDeletes:
			deletes += liveFiles(m)
		case data > maxListed:
			continue
		default:
			data += liveFiles(m)
		}
		manifests = append(manifests, m)
	}
	if deletes > maxListed {
		return nil, datafile.Unfit(fmt.Errorf("the table has more than %d delete files; %s", maxListed, rewriteAdvice))
	}
	return manifests, nil
}

func newInventory(v *view, data, deletes []*tableFile, partial bool) *inventory {
	in := &inventory{byLocation: make(map[string]*liveFile, len(data)), partial: partial}
	index := newDeleteIndex(v, deletes)
	used := map[*tableFile]bool{}
	oldest := map[partitionID]int64{}
	for _, listed := range data {
		f := index.attach(listed)
		if other := in.byLocation[f.location]; other != nil {
			f.twice, other.twice = true, true
		}
		in.files = append(in.files, f)
		in.byLocation[f.location] = f
		for _, d := range f.deletes {
			used[d] = true
		}
		for _, scope := range []partitionID{f.partition.id, everyPartition} {
			if sequence, known := oldest[scope]; !known || f.sequence < sequence {
				oldest[scope] = f.sequence
			}
		}
	}
	for _, d := range deletes {
		if d.content == iceberg.EntryContentEqDeletes {
			sequence, hasFiles := oldest[scopeOf(v, d)]
			used[d] = hasFiles && sequence < d.sequence
		}
		if !partial && !used[d] {
			in.dangling = append(in.dangling, d)
		}
	}
	return in
}

// check says why the sink cannot change every row of the table.
func (in *inventory) check() error {
	if in.partial {
		return fmt.Errorf("the table has more than %d data files; %s", maxListed, rewriteAdvice)
	}
	for _, f := range in.files {
		if err := f.check(); err != nil {
			return err
		}
	}
	return nil
}

// holds tells whether a file of an earlier inventory still has the same rows.
func (in *inventory) holds(f *liveFile) bool {
	now := in.byLocation[f.location]
	same := func(a, b *tableFile) bool { return a.location == b.location }
	return now != nil && now.twice == f.twice && now.underEquality == f.underEquality && slices.EqualFunc(now.deletes, f.deletes, same)
}

var errEqualityDeletes = errors.New("the table has equality deletes, which Forebay does not support. Stop the program that writes them, and apply them in Spark with " +
	"CALL CATALOG.system.rewrite_data_files(table => 'TABLE', options => map('rewrite-all', 'true'))")

// check says why the sink cannot change the file's rows.
func (f *liveFile) check() error {
	otherFormat := func(f *tableFile) bool { return f.format != iceberg.ParquetFile }
	switch {
	case f.underEquality:
		return errEqualityDeletes
	case f.twice:
		return fmt.Errorf("the table lists the file %s twice; %s", sinks.Private(f.location), rewriteAdvice)
	case otherFormat(f.tableFile), slices.ContainsFunc(f.deletes, otherFormat):
		return errors.New("the table has files in a format other than Parquet; set the table property write.format.default to parquet, and " + rewriteAdvice)
	}
	return nil
}

package tablefile

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"forebay/sinks/internal/kind/iceberg/datafile/output"
	"forebay/sinks/internal/kind/iceberg/datafile/partition"
	"forebay/sinks/internal/kind/iceberg/fanout"
)

// File is the part of a manifest entry that the sink keeps in memory. It is immutable.
type File struct {
	Location             string
	Content              iceberg.ManifestEntryContent
	Format               iceberg.FileFormat
	Rows, Size, Sequence int64
	Partition            *Partition
	// bounds has an element for each requested column. For a delete file, it has the bounds of the
	// paths instead.
	bounds []bounds
}

// bounds contains values that are serialized as in a manifest. An unknown bound is nil.
type bounds struct{ lower, upper []byte }

// PartitionID is equal for the files of one partition.
type PartitionID struct {
	Spec int32
	key  string
}

// Partition is the partition of a file, together with a comparable ID.
type Partition struct {
	ID PartitionID
	partition.Partition
}

// partitions lets files share the description of their partition.
type partitions map[PartitionID]*Partition

func (all partitions) describe(f iceberg.DataFile, sequence int64, boundsOf []int) (*File, error) {
	p := partition.Partition{Values: f.Partition(), Folder: partitionFolder(f.FilePath())}
	key, err := p.Key()
	if err != nil {
		return nil, err
	}
	id := PartitionID{f.SpecID(), key}
	if all[id] == nil {
		all[id] = &Partition{id, p}
	}
	return &File{
		Location:  f.FilePath(),
		Content:   f.ContentType(),
		Format:    iceberg.FileFormat(strings.ToUpper(string(f.FileFormat()))),
		Rows:      f.Count(),
		Size:      f.FileSizeBytes(),
		Sequence:  sequence,
		Partition: all[id],
		bounds:    boundsIn(f, boundsOf),
	}, nil
}

func boundsIn(f iceberg.DataFile, ids []int) (all []bounds) {
	if f.ContentType() != iceberg.EntryContentData {
		if target := f.ReferencedDataFile(); target != nil {
			return []bounds{{[]byte(*target), []byte(*target)}}
		}
		ids = []int{output.DeletedPathID}
	}
	if len(ids) == 0 {
		return nil
	}
	lower, upper := f.LowerBoundValues(), f.UpperBoundValues()
	for _, id := range ids {
		all = append(all, bounds{lower[id], upper[id]})
	}
	return all
}

// partitionFolder returns the "name=value" folders that directly contain a file.
func partitionFolder(location string) string {
	parts := strings.Split(location, "/")
	end := len(parts) - 1
	start := end
	for start > 0 && strings.Contains(parts[start-1], "=") {
		start--
	}
	return strings.Join(parts[start:end], "/")
}

// listings caches the live files of manifests, by the manifest's location. A manifest never
// changes, so the cache remains correct after a rollback. The zero value is empty.
type listings struct {
	boundsOf []int
	files    map[string][]*File
}

// keepOnly evicts all manifests except the given ones. It evicts everything if the cached entries
// lack the requested bounds.
func (l *listings) keepOnly(manifests []iceberg.ManifestFile, boundsOf []int) {
	if len(boundsOf) > 0 && !slices.Equal(boundsOf, l.boundsOf) {
		*l = listings{boundsOf: slices.Clone(boundsOf)}
	}
	wanted := map[string]bool{}
	for _, m := range manifests {
		wanted[m.FilePath()] = true
	}
	maps.DeleteFunc(l.files, func(location string, _ []*File) bool { return !wanted[location] })
}

// ListedIn returns the locations of the files in among that a manifest lists. The manifest must be
// part of the most recent inventory.
func (s *Store) ListedIn(m iceberg.ManifestFile, among map[string]*File) (found []string) {
	for _, f := range s.cache.files[m.FilePath()] {
		if among[f.Location] != nil {
			found = append(found, f.Location)
		}
	}
	return found
}

// listManifests returns the live files of the manifests that have the given content type.
func (s *Store) listManifests(
	ctx context.Context, l *listings, manifests []iceberg.ManifestFile, content iceberg.ManifestContent,
) (all []*File, err error) {
	if l.files == nil {
		l.files = map[string][]*File{}
	}
	manifests = slices.DeleteFunc(slices.Clone(manifests), func(m iceberg.ManifestFile) bool {
		return m.ManifestContent() != content || CountLive(m) == 0
	})
	unread := slices.DeleteFunc(slices.Clone(manifests), func(m iceberg.ManifestFile) bool {
		return l.files[m.FilePath()] != nil
	})
	listed := make([][]*File, len(unread))
	err = fanout.Each(ctx, s.pool, unread, iceberg.ManifestFile.Length, func(i int, m iceberg.ManifestFile) (err error) {
		listed[i], err = s.listManifest(ctx, m, l.boundsOf)
		return err
	})
	if err != nil {
		return nil, err
	}
	for i, m := range unread {
		l.files[m.FilePath()] = listed[i]
	}
	for _, m := range manifests {
		all = append(all, l.files[m.FilePath()]...)
	}
	return all, nil
}

func (s *Store) listManifest(ctx context.Context, m iceberg.ManifestFile, boundsOf []int) (files []*File, err error) {
	shared := partitions{}
	err = s.ReadManifest(ctx, m, func(entry iceberg.ManifestEntry) error {
		f, err := shared.describe(entry.DataFile(), entry.SequenceNum(), boundsOf)
		files = append(files, f)
		return err
	})
	return files, err
}

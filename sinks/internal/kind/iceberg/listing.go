package iceberg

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

// tableFile is what the sink keeps of a manifest's entry. Nobody changes one.
type tableFile struct {
	location             string
	content              iceberg.ManifestEntryContent
	format               iceberg.FileFormat
	rows, size, sequence int64
	partition            *specPartition
	// bounds has those of the columns that were asked for. A delete file has those of its paths.
	bounds []bounds
}

// bounds are serialized as in a manifest. One that is unknown is nil.
type bounds struct{ lower, upper []byte }

// partitionID is equal for the files of one partition.
type partitionID struct {
	spec int32
	key  string
}

type specPartition struct {
	id partitionID
	partition.Partition
}

// partitions lets files share the description of their partition.
type partitions map[partitionID]*specPartition

func (all partitions) describe(f iceberg.DataFile, sequence int64, boundsOf []int) (*tableFile, error) {
	p := partition.Partition{Values: f.Partition(), Folder: partitionFolder(f.FilePath())}
	key, err := p.Key()
	if err != nil {
		return nil, err
	}
	id := partitionID{f.SpecID(), key}
	if all[id] == nil {
		all[id] = &specPartition{id, p}
	}
	return &tableFile{
		location: f.FilePath(), content: f.ContentType(), format: iceberg.FileFormat(strings.ToUpper(string(f.FileFormat()))),
		rows: f.Count(), size: f.FileSizeBytes(), sequence: sequence,
		partition: all[id], bounds: boundsIn(f, boundsOf),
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

// partitionFolder returns the folders "name=value" in which a file lies.
func partitionFolder(location string) string {
	parts := strings.Split(location, "/")
	end := len(parts) - 1
	start := end
	for start > 0 && strings.Contains(parts[start-1], "=") {
		start--
	}
	return strings.Join(parts[start:end], "/")
}

// listings holds the live files of manifests by the manifests' locations. A manifest never changes,
// so they stay right after a rollback. The zero value is empty.
type listings struct {
	boundsOf []int
	files    map[string][]*tableFile
}

// keepOnly forgets all other manifests, and those that lack wanted bounds.
func (l *listings) keepOnly(manifests []iceberg.ManifestFile, boundsOf []int) {
	if len(boundsOf) > 0 && !slices.Equal(boundsOf, l.boundsOf) {
		*l = listings{boundsOf: slices.Clone(boundsOf)}
	}
	wanted := map[string]bool{}
	for _, m := range manifests {
		wanted[m.FilePath()] = true
	}
	maps.DeleteFunc(l.files, func(location string, _ []*tableFile) bool { return !wanted[location] })
}

// find returns the locations of those files that a manifest of the last inventory has.
func (s *fileStore) find(m iceberg.ManifestFile, among map[string]*tableFile) (found []string) {
	for _, f := range s.cache.files[m.FilePath()] {
		if among[f.location] != nil {
			found = append(found, f.location)
		}
	}
	return found
}

// listManifests returns the live files of those manifests that have one content.
func (s *fileStore) listManifests(ctx context.Context, l *listings, manifests []iceberg.ManifestFile, content iceberg.ManifestContent) (all []*tableFile, err error) {
	if l.files == nil {
		l.files = map[string][]*tableFile{}
	}
	manifests = slices.DeleteFunc(slices.Clone(manifests), func(m iceberg.ManifestFile) bool {
		return m.ManifestContent() != content || liveFiles(m) == 0
	})
	unread := slices.DeleteFunc(slices.Clone(manifests), func(m iceberg.ManifestFile) bool { return l.files[m.FilePath()] != nil })
	listed := make([][]*tableFile, len(unread))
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

func (s *fileStore) listManifest(ctx context.Context, m iceberg.ManifestFile, boundsOf []int) (files []*tableFile, err error) {
	shared := partitions{}
	err = s.readManifest(ctx, m, func(entry iceberg.ManifestEntry) error {
		f, err := shared.describe(entry.DataFile(), entry.SequenceNum(), boundsOf)
		files = append(files, f)
		return err
	})
	return files, err
}

package tablefile

import (
	"cmp"
	"context"
	"slices"

	"github.com/apache/iceberg-go"

	"forebay/sinks/internal/kind/iceberg/state"
)

// These bound what [Store.Newest] reads and returns.
const (
	maxNewestManifests, maxNewestManifestBytes = 32, 16 << 20
	maxNewestFiles, maxNewestBytes             = 64, 128 << 20
)

// Newest returns the wanted data files of main's last commits, starting with the newest. It stops after
// the commit with which the files have enough rows, or at its own bounds. It leaves out the files to
// which equality deletes may apply. areAll is true if it has left out no wanted file.
func (s *Store) Newest(
	ctx context.Context, v *state.View, enough int64, wanted func(iceberg.DataFile) bool,
) (files []*DataFile, areAll bool, err error) {
	all, err := s.Manifests(ctx, v)
	if err != nil {
		return nil, false, err
	}
	manifests := newestManifests(all)
	deletes, err := s.listManifests(ctx, &listings{}, manifests, iceberg.ManifestContentDeletes)
	if err != nil {
		return nil, false, err
	}
	var listed []*File
	err = s.eachEntry(ctx, manifests, iceberg.ManifestContentData, func(entry iceberg.ManifestEntry) error {
		if !wanted(entry.DataFile()) {
			return nil
		}
		f, err := partitions{}.describe(entry.DataFile(), entry.SequenceNum(), nil)
		listed = append(listed, f)
		return err
	})
	if err != nil {
		return nil, false, err
	}
	slices.SortStableFunc(listed, func(a, b *File) int { return cmp.Compare(b.Sequence, a.Sequence) })
	index := newDeleteIndex(v, deletes)
	var rows, size int64
	for i, f := range listed {
		hasEnough := i > 0 && rows >= enough && f.Sequence < listed[i-1].Sequence
		mayHaveUnreadDeletes := len(manifests) < len(all) && f.Sequence <= all[len(manifests)].SequenceNum()
		if hasEnough || mayHaveUnreadDeletes || len(files) == maxNewestFiles {
			break
		}
		if data := index.attach(f); !data.underEquality && size+f.Size <= maxNewestBytes {
			files = append(files, data)
			rows += f.Rows
			size += f.Size
		}
	}
	return files, len(manifests) == len(all) && len(files) == len(listed), nil
}

// newestManifests sorts the manifests from the newest, and returns the first ones.
func newestManifests(all []iceberg.ManifestFile) []iceberg.ManifestFile {
	slices.SortStableFunc(all, func(a, b iceberg.ManifestFile) int { return cmp.Compare(b.SequenceNum(), a.SequenceNum()) })
	var size int64
	for i, m := range all {
		if size += m.Length(); i == maxNewestManifests || size > maxNewestManifestBytes {
			return all[:i]
		}
	}
	return all
}

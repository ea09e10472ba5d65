package iceberg

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"
)

const (
	// mergeCount manifests of about one size become one. So an entry is copied only a few times.
	mergeCount = 16
	// smallManifest bounds the bytes of a manifest that is merged. The result has up to 8 MiB,
	// which is the size that Iceberg aims at.
	smallManifest = 512 << 10
)

// merger is a manifest that has the entries of some others.
type merger struct {
	from []iceberg.ManifestFile
	into iceberg.ManifestFile
}

// apply puts the merged manifest in the place of its sources. It returns nil if one of them is
// gone, because the merged manifest would then bring back files that somebody has replaced.
func (m *merger) apply(list []iceberg.ManifestFile) []iceberg.ManifestFile {
	isSource := func(f iceberg.ManifestFile) bool {
		return slices.ContainsFunc(m.from, func(from iceberg.ManifestFile) bool { return from.FilePath() == f.FilePath() })
	}
	rest := slices.DeleteFunc(slices.Clone(list), isSource)
	if len(rest)+len(m.from) != len(list) {
		return nil
	}
	return slices.Insert(rest, slices.IndexFunc(list, isSource), m.into)
}

// mergeable returns mergeCount of the sink's own small manifests, or nil.
func mergeable(list []iceberg.ManifestFile, specID int) []iceberg.ManifestFile {
	tiers := map[int][]iceberg.ManifestFile{}
	for _, m := range list {
		ours := strings.HasPrefix(path.Base(m.FilePath()), manifestPrefix)
		if !ours || m.Length() > smallManifest || int(m.PartitionSpecID()) != specID {
			continue
		}
		tier := 0
		for n := liveFiles(m); n >= mergeCount; n /= mergeCount {
			tier++
		}
		tiers[tier] = append(tiers[tier], m)
		if len(tiers[tier]) == mergeCount {
			return tiers[tier]
		}
	}
	return nil
}

func liveFiles(m iceberg.ManifestFile) int32 { return m.AddedDataFiles() + m.ExistingDataFiles() }

// merge returns a list of the same data files, perhaps in fewer manifests. A failure only leaves
// the list long, so it does not hold up the batch.
func (d *draft) merge(ctx context.Context, v *view, list []iceberg.ManifestFile) []iceberg.ManifestFile {
	if d.merged != nil {
		if shorter := d.merged.apply(list); shorter != nil {
			return shorter
		}
		d.merged = nil
	}
	from := mergeable(list, v.DefaultSpecID)
	if from == nil || strings.EqualFold(v.Properties["commit.manifest-merge.enabled"], "false") {
		return list
	}
	into, err := d.writeManifest(ctx, v, func(w *iceberg.ManifestWriter) error {
		for _, m := range from {
			if err := d.table.copyEntries(ctx, w, m); err != nil {
				return fmt.Errorf("copying %s: %w", m.FilePath(), err)
			}
		}
		return nil
	})
	if err != nil {
		d.table.logger.WarnContext(ctx, "small manifests could not be merged: the next commit tries again", "table", d.table.name, "error", err)
		return list
	}
	d.merged = &merger{from: from, into: into}
	return d.merged.apply(list)
}

// copyEntries keeps each entry's snapshot and sequence numbers. They decide which delete files
// apply to it. The sink's manifests have no deleted entries.
func (t *table) copyEntries(ctx context.Context, w *iceberg.ManifestWriter, m iceberg.ManifestFile) error {
	content, err := t.files.Get(ctx, m.FilePath())
	if err != nil {
		return err
	}
	r, err := iceberg.NewManifestReader(m, bytes.NewReader(content))
	if err != nil {
		return err
	}
	defer func() { _ = r.Close() }() // it reads from memory
	for range liveFiles(m) {
		entry, err := r.ReadEntry()
		if err != nil {
			return err
		}
		if err := w.Existing(entry); err != nil {
			return &privateError{err}
		}
	}
	if _, err := r.ReadEntry(); !errors.Is(err, io.EOF) {
		return errors.New("it has more entries than the manifest list says")
	}
	return nil
}

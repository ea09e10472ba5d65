package draft

import (
	"context"
	"path"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/internal/kind/iceberg/tablefile"
)

const (
	// MergeCount is the number of manifests of similar size that are merged into one. Merging by
	// size ensures that an entry is copied only a few times.
	MergeCount = 16
	// smallManifest is the size of the largest manifest that is merged. The result has at most 8
	// MiB, which is Iceberg's target size for a manifest.
	smallManifest = 512 << 10
)

func isOwn(m iceberg.ManifestFile) bool {
	name := path.Base(m.FilePath())
	return strings.HasPrefix(name, ManifestPrefix) || strings.HasPrefix(name, editPrefix)
}

// mergeable returns MergeCount of the sink's own small manifests, or nil. It chooses the oldest, so
// that a retry after a conflict usually chooses the same ones.
func mergeable(list []iceberg.ManifestFile) []iceberg.ManifestFile {
	type tier struct {
		kind  manifestKind
		level int
	}
	tiers := map[tier][]iceberg.ManifestFile{}
	for _, m := range slices.Backward(list) {
		if !isOwn(m) || m.Length() > smallManifest {
			continue
		}
		in := tier{kind: kindOfManifest(m)}
		for n := tablefile.CountLive(m); n >= MergeCount; n /= MergeCount {
			in.level++
		}
		tiers[in] = slices.Insert(tiers[in], 0, m)
		if len(tiers[in]) == MergeCount {
			return tiers[in]
		}
	}
	return nil
}

// merge returns a manifest list with the same files, in fewer manifests if possible. A failure only
// leaves the list long, so it is logged and does not block the batch.
func (d *Draft) merge(ctx context.Context, v *state.View, list []iceberg.ManifestFile) []iceberg.ManifestFile {
	from := mergeable(list)
	if from == nil || strings.EqualFold(v.Properties["commit.manifest-merge.enabled"], "false") {
		return list
	}
	into, err := d.manifest(ctx, v, &manifestPlan{kind: kindOfManifest(from[0]), sources: from})
	if err != nil {
		d.table.Logger.WarnContext(ctx, "failed to merge small manifests; the next commit will retry", "table", d.table.Name, "error", err)
		return list
	}
	list[slices.Index(list, from[0])] = into
	return slices.DeleteFunc(list, func(m iceberg.ManifestFile) bool { return slices.Contains(from, m) })
}

package expiry

import (
	"context"
	"maps"
	"slices"

	"github.com/apache/iceberg-go"

	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/state"
)

// maxLaterSnapshots bounds the snapshots that [DeleteUncommitted] reads. If more have been committed
// since a crash, the orphans of that crash remain.
const maxLaterSnapshots = 200

// DeleteUncommitted deletes the files at the given locations that no snapshot references. Only
// snapshots with a sequence number above sequence can reference them, and the caller must ensure
// that no commit with these files can still be applied.
func DeleteUncommitted(ctx context.Context, t Table, locations []string, sequence int64) error {
	m, err := t.Catalog.LoadTable(ctx)
	if err != nil {
		return err
	}
	later := slices.DeleteFunc(slices.Clone(m.Snapshots), func(s catalog.Snapshot) bool {
		return s.SequenceNumber <= sequence
	})
	// Nessie shows only one snapshot of one branch, so it cannot show that a file is unused.
	if len(later) > maxLaterSnapshots || m.IsNessie() {
		return nil
	}
	s := &sweeper{table: t, now: &state.View{Metadata: m}, kept: map[string]iceberg.ManifestFile{}}
	files := s.newCandidates()
	for _, location := range locations {
		files.add(location)
	}
	for _, snapshot := range later {
		if err := s.readList(ctx, snapshot.ManifestList, s.kept); err != nil {
			return err
		}
		files.spare(snapshot.ManifestList)
	}
	for location := range s.kept {
		files.spare(location)
	}
	maps.DeleteFunc(s.kept, func(_ string, m iceberg.ManifestFile) bool { return m.SequenceNum() <= sequence })
	return s.deleteUnlisted(ctx, files)
}

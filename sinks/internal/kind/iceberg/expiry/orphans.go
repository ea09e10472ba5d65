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

// DeleteUncommitted deletes those files of a journal that no snapshot has.
func DeleteUncommitted(ctx context.Context, t Table, locations []string, sequence int64) error {
	m, err := t.Catalog.LoadTable(ctx)
	if err != nil {
		return err
	}
	later := slices.DeleteFunc(slices.Clone(m.Snapshots), func(s catalog.Snapshot) bool { return s.SequenceNumber <= sequence })
	if len(later) > maxLaterSnapshots || m.IsNessie() { // Nessie shows only one snapshot of one branch
		return nil
	}
	s := &Sweeper{table: t, Now: &state.View{Metadata: m}, kept: map[string]iceberg.ManifestFile{}}
	files := s.NewCandidates()
	for _, location := range locations {
		files.Add(location)
	}
	for _, snapshot := range later {
		if err := s.readList(ctx, snapshot.ManifestList, s.kept); err != nil {
			return err
		}
		files.Spare(snapshot.ManifestList)
	}
	for location := range s.kept {
		files.Spare(location)
	}
	maps.DeleteFunc(s.kept, func(_ string, m iceberg.ManifestFile) bool { return m.SequenceNum() <= sequence })
	return s.deleteUnlisted(ctx, files)
}

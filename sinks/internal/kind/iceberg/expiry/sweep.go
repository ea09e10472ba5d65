package expiry

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"slices"

	"github.com/apache/iceberg-go"
	"golang.org/x/sync/errgroup"

	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/internal/kind/iceberg/tablefile"
)

const (
	// maxCandidates bounds the data and delete files that a sweep holds in memory at a time.
	maxCandidates = 100_000
	// deletesAtOnce bounds the concurrent requests of a sweep.
	deletesAtOnce = 8
	// sweepTries bounds the attempts of a sweep. An attempt can fail because another lane's expiry
	// has deleted a witness.
	sweepTries = 3
)

// sweep deletes the files that only the expired snapshots referenced. m is the table's metadata
// after those snapshots were removed.
func sweep(ctx context.Context, t Table, m *catalog.Metadata, old *expired) error {
	for try := 1; ; try++ {
		failure := (&sweeper{table: t, now: &state.View{Metadata: m}}).run(ctx, old)
		if failure == nil || try == sweepTries {
			return failure
		}
		later, err := t.Catalog.LoadTable(ctx)
		if err != nil || later.UUID != m.UUID || later.LastSequenceNumber <= m.LastSequenceNumber {
			return failure
		}
		m = later
	}
}

// sweeper is one attempt of a sweep. It deletes a file only after it has read all witnesses.
type sweeper struct {
	table Table
	now   *state.View
	// kept contains the manifests of the witnesses, by location.
	kept map[string]iceberg.ManifestFile
}

func (s *sweeper) run(ctx context.Context, removed *expired) error {
	old := removed.snapshots
	remaining := historyOf(s.now.Metadata)
	if slices.ContainsFunc(old, func(gone catalog.Snapshot) bool { return remaining[gone.ID] != nil }) {
		return errors.New("the catalog still lists the expired snapshots")
	}
	s.kept = map[string]iceberg.ManifestFile{}
	for _, witness := range witnesses(s.now.Metadata, old[len(old)-1].SequenceNumber) {
		if err := s.readList(ctx, witness.ManifestList, s.kept); err != nil {
			return err
		}
	}
	reached := map[string]iceberg.ManifestFile{}
	lists := s.newCandidates()
	for _, gone := range old {
		if err := s.readList(ctx, gone.ManifestList, reached); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		lists.add(gone.ManifestList)
	}
	for _, snapshot := range remaining {
		lists.spare(snapshot.ManifestList)
	}
	for _, f := range slices.Concat(removed.before.Statistics, removed.before.PartitionStatistics) {
		if slices.ContainsFunc(old, func(gone catalog.Snapshot) bool { return gone.ID == f.SnapshotID }) {
			lists.add(f.Path)
		}
	}
	for _, f := range slices.Concat(s.now.Statistics, s.now.PartitionStatistics) {
		lists.spare(f.Path)
	}
	if err := s.deleteManifests(ctx, reached); err != nil {
		return err
	}
	return s.delete(ctx, lists)
}

func (s *sweeper) readList(ctx context.Context, location string, into map[string]iceberg.ManifestFile) error {
	content, err := s.table.Files.Get(ctx, location)
	if err != nil {
		return err
	}
	manifests, err := iceberg.ReadManifestList(bytes.NewReader(content))
	for _, m := range manifests {
		into[m.FilePath()] = m
	}
	return err
}

// deleteManifests deletes the manifests that no witness references. It first deletes the files that
// only those manifests list, so that a retry can still find the remaining files.
func (s *sweeper) deleteManifests(ctx context.Context, reached map[string]iceberg.ManifestFile) error {
	dead := s.newCandidates()
	files := s.newCandidates()
	for location := range reached {
		dead.add(location)
	}
	for location := range s.kept {
		dead.spare(location)
	}
	for location := range dead.all {
		// Another lane's sweep may already have deleted the manifest, in which case it has also
		// deleted the manifest's files.
		if err := s.eachFile(ctx, reached[location], files.add); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if files.count < maxCandidates {
			continue
		}
		if err := s.deleteUnlisted(ctx, files); err != nil {
			return err
		}
		files = s.newCandidates()
	}
	if err := s.deleteUnlisted(ctx, files); err != nil {
		return err
	}
	return s.delete(ctx, dead)
}

func (s *sweeper) deleteUnlisted(ctx context.Context, files *candidates) error {
	for _, m := range s.kept {
		if files.count == 0 {
			break
		}
		if err := s.eachFile(ctx, m, files.spare); err != nil {
			return err
		}
	}
	return s.delete(ctx, files)
}

func (s *sweeper) eachFile(ctx context.Context, m iceberg.ManifestFile, each func(location string)) error {
	return s.table.Files.ReadManifest(ctx, m, func(entry iceberg.ManifestEntry) error {
		each(entry.DataFile().FilePath())
		return context.Cause(ctx)
	})
}

// delete deletes the candidates that are in the table's folders. A file elsewhere was imported, and
// its original owner may still use it.
func (s *sweeper) delete(ctx context.Context, files *candidates) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(deletesAtOnce)
	for location := range files.all {
		if files.isInside(location) {
			group.Go(func() error { return s.table.Files.Delete(ctx, location) })
		}
	}
	if err := group.Wait(); err != nil {
		return tablefile.Redact(err)
	}
	return nil
}

func (s *sweeper) newCandidates() *candidates {
	return &candidates{
		folders: []string{s.now.Folder("data"), s.now.Folder("metadata")},
		byName:  map[string]map[string]string{},
	}
}

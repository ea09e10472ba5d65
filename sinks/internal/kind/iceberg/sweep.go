package iceberg

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"slices"

	"github.com/apache/iceberg-go"
	"golang.org/x/sync/errgroup"

	"forebay/sinks/internal/kind/iceberg/catalog"
)

const (
	// maxCandidates bounds the data and delete files that a sweep holds in memory at a time.
	maxCandidates = 100_000
	// deletesAtOnce bounds its concurrent requests.
	deletesAtOnce = 8
	// sweepTries allows for another lane's expiry, which may take a witness away.
	sweepTries = 3
)

// sweep deletes the files that only some old snapshots have reached. m is the table without them.
func sweep(ctx context.Context, t expiryTable, m *catalog.Metadata, old *expired) error {
	for try := 1; ; try++ {
		failure := (&sweeper{table: t, now: &view{Metadata: m}}).run(ctx, old)
		if failure == nil || try == sweepTries {
			return failure
		}
		later, err := t.catalog.LoadTable(ctx)
		if err != nil || later.UUID != m.UUID || later.LastSequenceNumber <= m.LastSequenceNumber {
			return failure
		}
		m = later
	}
}

// sweeper is one try of a sweep. It deletes a file only after it has read all witnesses.
type sweeper struct {
	table expiryTable
	now   *view
	// kept has the manifests of the witnesses, by location.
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
	reached, lists := map[string]iceberg.ManifestFile{}, s.newCandidates()
	for _, gone := range old {
		if err := s.readList(ctx, gone.ManifestList, reached); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		lists.add(gone.ManifestList)
	}
	for _, stays := range remaining {
		lists.spare(stays.ManifestList)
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
	content, err := s.table.files.Get(ctx, location)
	if err != nil {
		return err
	}
	manifests, err := iceberg.ReadManifestList(bytes.NewReader(content))
	for _, m := range manifests {
		into[m.FilePath()] = m
	}
	return err
}

// deleteManifests deletes those that no witness has, after the files that only they list.
func (s *sweeper) deleteManifests(ctx context.Context, reached map[string]iceberg.ManifestFile) error {
	dead, files := s.newCandidates(), s.newCandidates()
	for location := range reached {
		dead.add(location)
	}
	for location := range s.kept {
		dead.spare(location)
	}
	for location := range dead.all {
		// Another lane's sweep may have deleted the manifest, and its files before.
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
	return s.table.files.readManifest(ctx, m, func(entry iceberg.ManifestEntry) error {
		each(entry.DataFile().FilePath())
		return context.Cause(ctx)
	})
}

// delete leaves a file outside the table's folders, which somebody has imported and may still use.
func (s *sweeper) delete(ctx context.Context, files *candidates) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(deletesAtOnce)
	for location := range files.all {
		if files.isInside(location) {
			group.Go(func() error { return s.table.files.Delete(ctx, location) })
		}
	}
	if err := group.Wait(); err != nil {
		return redact(err)
	}
	return nil
}

func (s *sweeper) newCandidates() *candidates {
	return &candidates{folders: []string{s.now.folder("data"), s.now.folder("metadata")}, byName: map[string]map[string]string{}}
}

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
	// deletesAtOnce bounds its concurrent requests.
	deletesAtOnce = 8
	// sweepTries allows for another lane's expiry, which may take a witness away.
	sweepTries = 3
)

// sweep deletes the files that only some old snapshots have reached. m is the table without them.
func sweep(ctx context.Context, t Table, m *catalog.Metadata, old *expired) error {
	for try := 1; ; try++ {
		failure := (&Sweeper{table: t, Now: &state.View{Metadata: m}}).run(ctx, old)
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

// Sweeper is one try of a sweep. It deletes a file only after it has read all witnesses.
type Sweeper struct {
	table Table
	Now   *state.View
	// kept has the manifests of the witnesses, by location.
	kept map[string]iceberg.ManifestFile
}

func (s *Sweeper) run(ctx context.Context, removed *expired) error {
	old := removed.snapshots
	remaining := historyOf(s.Now.Metadata)
	if slices.ContainsFunc(old, func(gone catalog.Snapshot) bool { return remaining[gone.ID] != nil }) {
		return errors.New("the catalog still lists the expired snapshots")
	}
	s.kept = map[string]iceberg.ManifestFile{}
	for _, witness := range witnesses(s.Now.Metadata, old[len(old)-1].SequenceNumber) {
		if err := s.readList(ctx, witness.ManifestList, s.kept); err != nil {
			return err
		}
	}
	reached, lists := map[string]iceberg.ManifestFile{}, s.NewCandidates()
	for _, gone := range old {
		if err := s.readList(ctx, gone.ManifestList, reached); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		lists.Add(gone.ManifestList)
	}
	for _, stays := range remaining {
		lists.Spare(stays.ManifestList)
	}
	for _, f := range slices.Concat(removed.before.Statistics, removed.before.PartitionStatistics) {
		if slices.ContainsFunc(old, func(gone catalog.Snapshot) bool { return gone.ID == f.SnapshotID }) {
			lists.Add(f.Path)
		}
	}
	for _, f := range slices.Concat(s.Now.Statistics, s.Now.PartitionStatistics) {
		lists.Spare(f.Path)
	}
	if err := s.deleteManifests(ctx, reached); err != nil {
		return err
	}
	return s.delete(ctx, lists)
}

func (s *Sweeper) readList(ctx context.Context, location string, into map[string]iceberg.ManifestFile) error {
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

// deleteManifests deletes those that no witness has, after the files that only they list.
func (s *Sweeper) deleteManifests(ctx context.Context, reached map[string]iceberg.ManifestFile) error {
	dead, files := s.NewCandidates(), s.NewCandidates()
	for location := range reached {
		dead.Add(location)
	}
	for location := range s.kept {
		dead.Spare(location)
	}
	for location := range dead.All {
		// Another lane's sweep may have deleted the manifest, and its files before.
		if err := s.eachFile(ctx, reached[location], files.Add); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if files.Count < maxCandidates {
			continue
		}
		if err := s.deleteUnlisted(ctx, files); err != nil {
			return err
		}
		files = s.NewCandidates()
	}
	if err := s.deleteUnlisted(ctx, files); err != nil {
		return err
	}
	return s.delete(ctx, dead)
}

func (s *Sweeper) deleteUnlisted(ctx context.Context, files *candidates) error {
	for _, m := range s.kept {
		if files.Count == 0 {
			break
		}
		if err := s.eachFile(ctx, m, files.Spare); err != nil {
			return err
		}
	}
	return s.delete(ctx, files)
}

func (s *Sweeper) eachFile(ctx context.Context, m iceberg.ManifestFile, each func(location string)) error {
	return s.table.Files.ReadManifest(ctx, m, func(entry iceberg.ManifestEntry) error {
		each(entry.DataFile().FilePath())
		return context.Cause(ctx)
	})
}

// delete leaves a file outside the table's folders, which somebody has imported and may still use.
func (s *Sweeper) delete(ctx context.Context, files *candidates) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(deletesAtOnce)
	for location := range files.All {
		if files.IsInside(location) {
			group.Go(func() error { return s.table.Files.Delete(ctx, location) })
		}
	}
	if err := group.Wait(); err != nil {
		return tablefile.Redact(err)
	}
	return nil
}

func (s *Sweeper) NewCandidates() *candidates {
	return &candidates{folders: []string{s.Now.Folder("data"), s.Now.Folder("metadata")}, byName: map[string]map[string]string{}}
}

package tablefile

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"slices"

	"github.com/apache/iceberg-go"

	"forebay/sinks/internal/kind/iceberg/state"
)

const (
	// A scan reads data files in groups, which these limits bound. The deletes of a group need one
	// bit of memory for each row.
	maxGroupFiles = 10_000
	maxGroupRows  = 128 << 20
)

// Scan calls each for every wanted data file of main, with its deletes loaded. It skips the files
// and manifests whose sequence numbers are below from.
func (s *Store) Scan(
	ctx context.Context, v *state.View, from int64, wanted func(iceberg.DataFile) bool, each func(*DataFile) error,
) error {
	manifests, err := s.Manifests(ctx, v)
	if err != nil {
		return err
	}
	manifests = slices.DeleteFunc(manifests, func(m iceberg.ManifestFile) bool { return m.SequenceNum() < from })
	deletes, err := s.listManifests(ctx, &listings{}, manifests, iceberg.ManifestContentDeletes)
	if err != nil {
		return err
	}
	index := newDeleteIndex(v, deletes)
	group := fileGroup{}
	var rows int64
	flush := func() error {
		if err := s.ReadDeletes(ctx, slices.Collect(maps.Values(group))...); err != nil {
			return err
		}
		for _, f := range group {
			if err := each(f); err != nil {
				return err
			}
		}
		clear(group)
		rows = 0
		return nil
	}
	err = s.eachEntry(ctx, manifests, iceberg.ManifestContentData, func(entry iceberg.ManifestEntry) error {
		f := entry.DataFile()
		if !wanted(f) || entry.SequenceNum() < from {
			return nil
		}
		// A file that is listed twice is scanned twice, because a query also returns its rows
		// twice.
		twice := group[f.FilePath()] != nil
		if twice || len(group) == maxGroupFiles || rows >= maxGroupRows {
			if err := flush(); err != nil {
				return err
			}
		}
		listed, err := partitions{}.describe(f, entry.SequenceNum(), nil)
		if err != nil {
			return err
		}
		group[f.FilePath()] = index.attach(listed)
		rows += f.Count()
		return nil
	})
	if err != nil {
		return err
	}
	return flush()
}

// eachEntry calls each for every live entry in the manifests that have the given content type.
func (s *Store) eachEntry(
	ctx context.Context,
	all []iceberg.ManifestFile,
	content iceberg.ManifestContent,
	each func(iceberg.ManifestEntry) error,
) error {
	for _, m := range all {
		if m.ManifestContent() != content {
			continue
		}
		if err := s.ReadManifest(ctx, m, each); err != nil {
			return err
		}
	}
	return nil
}

// ReadManifest calls each for every live entry of a manifest.
func (s *Store) ReadManifest(
	ctx context.Context, m iceberg.ManifestFile, each func(iceberg.ManifestEntry) error,
) error {
	content, err := s.Get(ctx, m.FilePath())
	if err != nil {
		return NewReadError(m.FilePath(), err)
	}
	r, err := iceberg.NewManifestReader(m, bytes.NewReader(content))
	if err != nil {
		return NewReadError(m.FilePath(), err)
	}
	// The reader's input is in memory, so closing it cannot fail.
	defer func() { _ = r.Close() }()
	for live := 0; ; {
		entry, err := r.ReadEntry()
		switch {
		case errors.Is(err, io.EOF) && live < CountLive(m):
			return NewReadError(m.FilePath(), errors.New("the manifest has fewer entries than the manifest list specifies"))
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return NewReadError(m.FilePath(), err)
		case entry.Status() == iceberg.EntryStatusDELETED:
			continue
		}
		live++
		if err := each(entry); err != nil {
			return err
		}
	}
}

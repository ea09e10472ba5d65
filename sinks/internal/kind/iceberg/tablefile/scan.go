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
	// Data files are read in groups of so many files or rows. A row's delete takes one bit.
	maxGroupFiles = 10_000
	maxGroupRows  = 128 << 20
)

// Scan passes on the wanted data files of main, each with its deletes. It skips the files and manifests
// whose sequence numbers are below from.
func (s *Store) Scan(ctx context.Context, v *state.View, from int64, wanted func(iceberg.DataFile) bool, each func(*DataFile) error) error {
	manifests, err := s.Manifests(ctx, v)
	if err != nil {
		return err
	}
	manifests = slices.DeleteFunc(manifests, func(m iceberg.ManifestFile) bool { return m.SequenceNum() < from })
	deletes, err := s.listManifests(ctx, &listings{}, manifests, iceberg.ManifestContentDeletes)
	if err != nil {
		return err
	}
	index, group := newDeleteIndex(v, deletes), fileGroup{}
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
		twice := group[f.FilePath()] != nil // a query has its rows twice, too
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

// eachEntry passes on the live entries of those manifests that have one content.
func (s *Store) eachEntry(ctx context.Context, all []iceberg.ManifestFile, content iceberg.ManifestContent, each func(iceberg.ManifestEntry) error) error {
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

func (s *Store) ReadManifest(ctx context.Context, m iceberg.ManifestFile, each func(iceberg.ManifestEntry) error) error {
	content, err := s.Get(ctx, m.FilePath())
	if err != nil {
		return NewReadError(m.FilePath(), err)
	}
	r, err := iceberg.NewManifestReader(m, bytes.NewReader(content))
	if err != nil {
		return NewReadError(m.FilePath(), err)
	}
	defer func() { _ = r.Close() }() // it reads from memory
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

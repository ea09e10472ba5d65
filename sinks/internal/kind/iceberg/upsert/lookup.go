package upsert

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/fanout"
	"forebay/sinks/parquet"
)

// searchFiles bounds the files whose matches are collected before they are charged to a pass.
const searchFiles = 256

// matchedFile is a file that has a key of the batch, if only in a deleted row.
type matchedFile struct {
	File
	matches []match
}

// match is a stored row with a key of the batch.
type match struct {
	entry    *entry
	position int64
	// version is nil once the entry has it.
	version []byte
}

// errFetched ends the reading of a file after its last wanted row.
var errFetched = errors.New("all rows have been fetched")

// lookup gives the keys of a share their stored states.
type lookup struct {
	*Run
	keys *keySet
	// mu guards keys while rows are fetched.
	mu *sync.Mutex
}

// lookUp may narrow the share.
func (t *try) lookUp(ctx context.Context, keys *keySet) (found []*matchedFile, _ error) {
	defer t.addScanning(ctx, time.Now())
	l := lookup{t.Run, keys, new(sync.Mutex)}
	hashes := make([]uint64, len(keys.entries))
	for i, e := range keys.entries {
		hashes[i] = e.hash
	}
	find := func(key []byte, hash uint64) (*entry, bool) {
		e := keys.find(key, hash)
		return e, e != nil
	}
	for files := range slices.Chunk(admitting(t.files, keys, t.Keys()), searchFiles) {
		matched, err := t.search(ctx, files, hashes, find)
		if err != nil {
			return nil, err
		}
		for _, f := range matched {
			l.noteMatches(f)
		}
		found = append(found, matched...)
	}
	schema, err := t.keyed.RowSchema()
	if err != nil {
		return nil, err
	}
	return found, fanout.Each(ctx, t.cfg.Pool, found, (*matchedFile).ReadBytes, func(_ int, f *matchedFile) error {
		return l.fetch(ctx, f, schema)
	})
}

// keyFinder tests a stored key. Several goroutines call it at a time.
type keyFinder func(key []byte, hash uint64) (e *entry, matches bool)

// search reads the keys of those files whose filter admits one of the hashes.
func (r *Run) search(ctx context.Context, files []File, hashes []uint64, find keyFinder) ([]*matchedFile, error) {
	found := make([]*matchedFile, len(files))
	err := fanout.Each(ctx, r.cfg.Pool, files, fanout.Small, func(i int, f File) (err error) {
		if !r.cfg.Filters.excludes(f.Location(), hashes) {
			found[i], err = r.scan(ctx, f, find)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(found, func(f *matchedFile) bool { return f == nil }), nil
}

// scan returns nil for a file without a match, whose deletes it does not read.
func (r *Run) scan(ctx context.Context, f File, find keyFinder) (*matchedFile, error) {
	keys, matched := r.Keys().Clone(), &matchedFile{File: f}
	versioned, versionAt := keys.VersionID() != 0, len(keys.KeyIDs())
	err := r.cfg.Filters.build(f.Location(), f.Rows(), func(add func(hash uint64)) error {
		return f.ReadKeys(ctx, r.keySchema, func(row *parquet.StoredRow) error {
			key, ok := keys.StoredKey(row)
			if !ok {
				return nil
			}
			hash := r.hash(key)
			add(hash)
			e, matches := find(key, hash)
			if !matches {
				return nil
			}
			var version []byte
			if versioned {
				version, _ = row.Plain(versionAt)
			}
			matched.matches = append(matched.matches, match{e, row.Position, bytes.Clone(version)})
			return nil
		})
	})
	if err != nil || len(matched.matches) == 0 {
		return nil, err
	}
	isDeleted, err := f.Deleted(ctx)
	if err != nil {
		return nil, err
	}
	matched.matches = slices.DeleteFunc(matched.matches, func(m match) bool { return isDeleted(m.position) })
	return matched, nil
}

func (l lookup) noteMatches(f *matchedFile) {
	for i := range f.matches {
		m := &f.matches[i]
		if l.keys.holds(m.entry) { // an earlier match may have narrowed the share
			l.noteStored(m.entry, m.version)
		}
		m.version = nil
	}
}

// noteStored keeps the greatest version, if a key has several rows.
func (l lookup) noteStored(e *entry, version []byte) {
	e.repeats = e.stored
	e.stored = true
	weight := matchBytes
	if version != nil && (e.state == nil || l.keyed.CompareVersions(version, e.state.Version) > 0) {
		e.state = &datafile.State{Exists: true, Version: version}
		weight += stateBytes + len(version)
	}
	l.keys.charge(e, weight)
}

// fetch reads the rows of which a change keeps columns.
func (l lookup) fetch(ctx context.Context, f *matchedFile, schema *parquet.Schema) error {
	l.mu.Lock()
	wanted := slices.DeleteFunc(slices.Clone(f.matches), func(m match) bool { return !m.entry.keeps })
	l.mu.Unlock()
	if len(wanted) == 0 {
		return nil
	}
	err := f.Read(ctx, schema, func(row *parquet.StoredRow) error {
		if row.Position != wanted[0].position {
			return nil
		}
		l.noteRow(wanted[0].entry, row.Packed)
		if wanted = wanted[1:]; len(wanted) == 0 {
			return errFetched
		}
		return nil
	})
	switch {
	case len(wanted) == 0:
		return nil
	case err == nil:
		return errors.New("two reads of the same data file returned different rows")
	}
	return err
}

// noteRow keeps a row that has the key's version.
func (l lookup) noteRow(e *entry, row []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.keys.holds(e) {
		return
	}
	if e.state == nil {
		e.state = &datafile.State{Exists: true}
	}
	if e.state.Row == nil && bytes.Equal(e.state.Version, l.keyed.VersionOf(row)) {
		e.state.Row = bytes.Clone(row)
		l.keys.charge(e, stateBytes+len(row))
	}
}

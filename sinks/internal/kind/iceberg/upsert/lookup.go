package upsert

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/parquet"
)

// matchedFile is a file whose keys were read.
type matchedFile struct {
	File
	matches []match
}

// match is a stored row with a key of the batch.
type match struct {
	entry    *entry
	position int64
}

// errFetched ends the reading of a file after its last wanted row.
var errFetched = errors.New("all rows have been fetched")

// lookup gives the keys of a share their stored states.
type lookup struct {
	*Run
	keys *keySet
}

// lookUp may narrow the share.
func (t *try) lookUp(ctx context.Context, keys *keySet) (found []*matchedFile, _ error) {
	defer t.addScanning(ctx, time.Now())
	l := lookup{t.Run, keys}
	for _, f := range admitting(t.files, keys, t.Keys()) {
		matched := &matchedFile{File: f}
		if err := l.scan(ctx, matched); err != nil {
			return nil, err
		}
		found = append(found, matched)
	}
	schema, err := t.keyed.RowSchema()
	for i := 0; i < len(found) && err == nil; i++ {
		err = l.fetch(ctx, found[i], schema)
	}
	return found, err
}

func (l lookup) scan(ctx context.Context, f *matchedFile) error {
	versioned, versionAt := l.keyed.VersionID() != 0, len(l.keyed.KeyIDs())
	return f.Read(ctx, l.keySchema, func(row *parquet.StoredRow) error {
		key, ok := l.keyed.StoredKey(row)
		if !ok {
			return nil
		}
		e := l.keys.find(key, l.hash(key))
		if e == nil {
			return nil
		}
		f.matches = append(f.matches, match{e, row.Position})
		var version []byte
		if versioned {
			version, _ = row.Plain(versionAt)
		}
		l.noteStored(e, version)
		return nil
	})
}

// noteStored keeps the greatest version, if a key has several rows.
func (l lookup) noteStored(e *entry, version []byte) {
	e.repeats = e.stored
	e.stored = true
	weight := matchBytes
	if version != nil && (e.state == nil || l.keyed.CompareVersions(version, e.state.Version) > 0) {
		e.state = &datafile.State{Exists: true, Version: bytes.Clone(version)}
		weight += stateBytes + len(version)
	}
	l.keys.charge(e, weight)
}

// fetch reads the rows of which a change keeps columns.
func (l lookup) fetch(ctx context.Context, f *matchedFile, schema *parquet.Schema) error {
	wanted := slices.DeleteFunc(slices.Clone(f.matches), func(m match) bool { return !m.entry.keeps })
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

// noteRow keeps the first row that has the key's version.
func (l lookup) noteRow(e *entry, row []byte) {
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

package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/format"
)

// maxCalls bounds the calls of the store that one attempt makes at a time.
const maxCalls = 16

// manifest lists the files of a batch. Writing it commits the batch. It lists no files for a batch
// without records.
type manifest struct {
	Format int `json:"format"`
	// Term is the writer's term.
	Term uint64 `json:"term"`
	// First is the lowest number that the manifest stands for, if numbers have jumped.
	First uint64 `json:"first,omitempty"`
	// LastRefusal is record.Batch.LastRefusal after the writer's settle.
	LastRefusal uint64   `json:"lastRefusal"`
	Files       []Upload `json:"files"`
	// Replaces lists the files of earlier revisions, which have lost an upload.
	Replaces []Upload `json:"replaces,omitempty"`
	// Positions says where in Kafka the records end, with this batch.
	Positions string `json:"positions,omitempty"`

	// These two are in the object's name.
	seq      uint64
	revision int
	// void is true if an adoption has decided that the store does not hold the batch.
	void bool
}

// follows tells whether nothing is missing between the batches below next and the manifest.
func (m *manifest) follows(next uint64) bool { return cmp.Or(m.First, m.seq) <= next }

// readManifest returns the manifest that commits a batch. It returns nil if the cursor has passed
// the batch. The object may then be gone, or a deposed leader may have written it late.
func (s *Sink) readManifest(ctx context.Context, seq uint64, revision int) (*manifest, error) {
	m, name := &manifest{seq: seq, revision: revision}, s.manifestName(seq, revision)
	readErr := s.read(ctx, name, m)
	if readErr != nil && !errors.Is(readErr, ErrNotFound) {
		return nil, readErr
	}
	v, err := s.verify(ctx, 0)
	if err != nil || s.passed(v, seq) {
		return nil, err
	}
	if readErr != nil {
		return nil, readErr
	}
	for _, u := range slices.Concat(m.Files, m.Replaces) {
		if id, ok := format.BatchOf(u.Name); !ok || id != s.batchID(seq) {
			return nil, sinks.Permanent(fmt.Errorf("manifest %s lists a file that does not belong to its batch: restore the manifest from a backup, or %s", name, sinks.Elsewhere(s.cfg.folderKeys())))
		}
	}
	m.void = v.voids(m)
	return m, nil
}

// errLost means that an upload of a manifest is gone, and has made no object. Stores discard
// uploads after some days, and backups lack them.
var errLost = errors.New("the store has lost one of the batch's uploads; the batch will be written again")

// complete makes all files of a manifest visible. It may be repeated, by any process and at any
// time: an upload makes its object only once, and no later revision uses a replaced name.
// The files of a void manifest are removed instead, and count as lost.
func (s *Sink) complete(ctx context.Context, m *manifest) error {
	if m.void {
		return cmp.Or(each(ctx, slices.Concat(m.Replaces, m.Files), s.removeFile), errLost)
	}
	s.remember(m)
	err := each(ctx, m.Replaces, s.removeFile)
	if err == nil {
		err = each(ctx, m.Files, s.completeFile)
	}
	if !errors.Is(err, errLost) {
		return err
	}
	// Somebody else may have completed the batch, and a consumer may have taken the file.
	if v, err := s.verify(ctx, 0); err != nil || s.passed(v, m.seq) {
		return err
	}
	return errLost
}

// removeFile aborts first, so that nobody can complete the upload after the delete.
func (s *Sink) removeFile(ctx context.Context, u Upload) error {
	if err := s.store.Abort(ctx, u); err != nil {
		return s.redact(err)
	}
	return s.redact(s.store.Delete(ctx, u.Name))
}

func (s *Sink) completeFile(ctx context.Context, u Upload) error {
	err := s.store.Complete(ctx, u)
	if errors.Is(err, ErrExists) {
		// The upload may still be there, if the object came from a backup.
		id, _ := format.BatchOf(u.Name)
		if s.store.Abort(ctx, u) != nil {
			s.noteLitter(id.Seq)
		}
		return nil
	}
	if !errors.Is(err, ErrNotFound) {
		return s.redact(err)
	}
	for name, err := range s.store.List(ctx, u.Name) {
		if err != nil || name == u.Name {
			return s.redact(err)
		}
	}
	return errLost
}

// completeAll completes the view's batches in the range [from, to). It returns the first batch
// that is not whole.
func (s *Sink) completeAll(ctx context.Context, v *view, from, to uint64) (whole uint64, err error) {
	whole = from
	for _, seq := range slices.Sorted(maps.Keys(v.manifests)) {
		if seq < from || seq >= to {
			continue
		}
		m, err := s.readManifest(ctx, seq, v.manifests[seq])
		if m != nil {
			err = s.complete(ctx, m)
		}
		if err != nil && !errors.Is(err, errLost) {
			return 0, fmt.Errorf("completing batch %v: %w", record.ShortBatch(s.batchID(seq)), err)
		}
		if err == nil && (seq == whole || (m != nil && m.follows(whole))) {
			whole = seq + 1
		}
	}
	return whole, nil
}

// each calls fn for the items concurrently, and returns the first error.
func each[T any](ctx context.Context, items []T, fn func(context.Context, T) error) error {
	calls, ctx := errgroup.WithContext(ctx)
	calls.SetLimit(maxCalls)
	for _, item := range items {
		calls.Go(func() error {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			return fn(ctx, item)
		})
	}
	return calls.Wait()
}

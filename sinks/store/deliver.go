package store

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/format"
)

// Deliver uploads a batch and publishes it, unless it is there already.
func (s *Sink) Deliver(ctx context.Context, b record.Batch, settle sinks.Settle) error {
	if !s.open {
		return sinks.ErrNotOpen
	}
	if err := s.id.CheckBatch(&b); err != nil {
		return err
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	m := &manifest{Format: objectFormat, Term: s.id.Term, seq: b.ID.Seq}
	was := s.update(func(p *progress) { p.tried = max(p.tried, m.seq) })
	if m.seq <= was.tried || m.seq < was.cursor {
		if there, err := s.findEarlier(ctx, &b, m); there || err != nil {
			return err
		}
	}
	d := s.uploader.newDraft(ctx, s.store, s.redact)
	create := func(of format.File) (io.WriteCloser, error) { return d.create(s.fileName(m, of)), nil }
	refusals, err := s.cfg.Format.WriteDraft(d.ctx, &b, create, func() error {
		s.abandon(ctx, &manifest{seq: m.seq, Files: d.takeUploads()}, nil)
		return context.Cause(d.ctx)
	})
	if m.Files, err = d.wait(err); err != nil {
		s.abandon(ctx, m, nil)
		if errors.Is(err, ErrNoBucket) {
			err = sinks.Reopen(err)
		}
		return fmt.Errorf("writing batch %v to %s: %w", record.ShortBatch(b.ID), s.cfg.Destination, err)
	}
	if err := settle(ctx, refusals); err != nil {
		s.abandon(ctx, m, nil)
		return err
	}
	if b.LastRefusal != nil {
		m.LastRefusal = b.LastRefusal()
	}
	m.Positions = b.StoredPositions()
	if skipped, err := s.skip(ctx, &b, m); skipped || err != nil {
		return err
	}
	first, err := s.publish(ctx, m)
	if err != nil {
		s.noteLitter(m.seq)
		return fmt.Errorf("publishing batch %v in %s: %w", record.ShortBatch(b.ID), s.cfg.Destination, err)
	}
	if first == m {
		return nil
	}
	return found(ctx, &b, first)
}

// found tells the log which refusals the stored batch leaves out. A nil manifest means that the
// cursor has passed the batch, so the log has its done entry.
func found(ctx context.Context, b *record.Batch, m *manifest) error {
	if m == nil || b.Found == nil {
		return nil
	}
	return b.Found(ctx, m.LastRefusal)
}

// findEarlier looks for the work of an earlier attempt, and completes it. If the store has lost
// one of its uploads, findEarlier sets up next as the replacing revision.
func (s *Sink) findEarlier(ctx context.Context, b *record.Batch, next *manifest) (there bool, err error) {
	v, err := s.verify(ctx, 0)
	if err != nil || s.passed(v, next.seq) {
		return err == nil, err
	}
	revision, ok := v.manifests[next.seq]
	if !ok {
		return false, nil
	}
	s.update(func(p *progress) { p.offered = max(p.offered, next.seq) })
	m, err := s.readManifest(ctx, next.seq, revision)
	if err != nil || m == nil {
		return err == nil, err
	}
	err = s.complete(ctx, m)
	if errors.Is(err, errLost) {
		s.cfg.Logger.WarnContext(ctx, "the store has lost an upload of an unfinished batch; writing the batch again", "batch", b.ID.String())
		next.revision, next.Replaces = revision+1, slices.Concat(m.Replaces, m.Files)
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("completing batch %v in %s: %w", record.ShortBatch(b.ID), s.cfg.Destination, err)
	}
	s.update(func(p *progress) { p.madeWhole(m.seq) })
	return true, found(ctx, b, m)
}

// passed tells whether the cursor has passed a batch. The batch's manifest may then be gone. If
// one exists, a deposed leader may have written it late.
func (s *Sink) passed(v *view, seq uint64) bool {
	return seq < max(s.progress().cursor, v.cursor)
}

// publish commits the batch with a manifest, and completes the uploads. It returns the manifest
// that came first, or nil if the cursor has passed the batch.
func (s *Sink) publish(ctx context.Context, ours *manifest) (first *manifest, err error) {
	v, err := s.verify(ctx, 0)
	if err != nil || s.passed(v, ours.seq) {
		s.abandon(ctx, ours, nil)
		return nil, err
	}
	if at := s.update(func(p *progress) { p.offered = max(p.offered, ours.seq) }); at.whole < ours.seq {
		ours.First = at.whole
	}
	content, err := json.Marshal(ours)
	if err != nil {
		return nil, err
	}
	// From here on the uploads must stay: after any error, our manifest may be the first.
	name := s.manifestName(ours.seq, ours.revision)
	putErr := s.state.PutIfAbsent(ctx, name, append(content, '\n'))
	if putErr != nil && !errors.Is(putErr, ErrExists) {
		return nil, fmt.Errorf("writing %s: %w", name, putErr)
	}
	// The put also succeeds if an earlier manifest was written and already deleted. Only a new
	// listing can detect that.
	if v, err = s.verify(ctx, ours.seq); err != nil {
		return nil, err
	}
	if s.passed(v, ours.seq) {
		s.abandon(ctx, ours, nil)
		return nil, nil
	}
	first = ours
	if revision := v.manifests[ours.seq]; putErr != nil || revision != ours.revision {
		if first, err = s.readManifest(ctx, ours.seq, revision); err != nil {
			return nil, err
		}
		s.abandon(ctx, ours, first) // first may be our own manifest, if the client retried the put
	}
	if first == nil {
		return nil, nil
	}
	if err := s.complete(ctx, first); err != nil {
		return nil, err
	}
	s.update(func(p *progress) { p.madeWhole(ours.seq) })
	return first, nil
}

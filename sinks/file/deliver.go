package file

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"forebay/internal/record"
	"forebay/sinks"
)

// Deliver writes the batch's files, unless the batch has already been delivered.
func (s *Sink) Deliver(ctx context.Context, b record.Batch, settle sinks.Settle) error {
	if !s.open {
		return sinks.ErrNotOpen
	}
	if err := s.id.CheckBatch(&b); err != nil {
		return err
	}
	if err := s.verifyDir(ctx); err != nil {
		return err
	}
	if err := s.splits().completeList(ctx); err != nil {
		return explain(err)
	}
	if s.mustRescan {
		if err := s.scan(ctx, func(string) {}); err != nil {
			return explain(err)
		}
	}
	if b.ID.Seq < s.next {
		return nil
	}
	if _, ok := s.published[b.ID.Seq]; ok || b.ID.Seq <= s.mark.delivered {
		// The attempt that published it may have died before the sync.
		return s.makeDurable(ctx, b.ID)
	}
	return s.attempt(ctx, &b, settle)
}

// attempt writes, settles and publishes one batch.
func (s *Sink) attempt(ctx context.Context, b *record.Batch, settle sinks.Settle) error {
	d := &draft{ctx: ctx, sink: s, id: b.ID}
	refusals, err := s.format.WriteDraft(ctx, b, d.create, d.restart)
	if err != nil {
		d.discard()
		return fmt.Errorf("writing batch %v: %w", record.ShortBatch(b.ID), explain(err))
	}
	// Check the directory again, because reading an open batch can take a whole interval.
	if err := s.verifyDir(ctx); err != nil {
		d.discard()
		return err
	}
	if err := settle(ctx, refusals); err != nil {
		d.discard()
		return err
	}
	if err := s.storePositions(ctx, b.ID.Seq+1, b.StoredPositions()); err != nil {
		d.discard()
		return fmt.Errorf("publishing batch %v: %w", record.ShortBatch(b.ID), explain(err))
	}
	switch {
	case len(d.outputs) == 0:
		return s.markDelivered(ctx, b.ID, true)
	case len(d.outputs) > 1 || s.cfg.Layout.Path != "":
		if err := s.splits().publish(ctx, d); err != nil {
			return fmt.Errorf("publishing batch %v: %w", record.ShortBatch(b.ID), explain(err))
		}
		return nil
	}
	if err := s.publish(ctx, d.outputs[0], b.ID); err != nil {
		d.discard()
		return fmt.Errorf("publishing batch %v: %w", record.ShortBatch(b.ID), explain(err))
	}
	return s.makeDurable(ctx, b.ID)
}

// makeDurable syncs the name of a published batch, and then marks the batch as delivered. For a
// batch without a file, it also syncs the mark.
func (s *Sink) makeDurable(ctx context.Context, id record.BatchID) error {
	if err := s.dir.sync(ctx, s.cfg.Dir); err != nil {
		return err
	}
	_, hasFile := s.published[id.Seq]
	return s.markDelivered(ctx, id, !hasFile)
}

// publish gives the file its final name, unless a higher term holds the lane.
func (s *Sink) publish(ctx context.Context, out *output, id record.BatchID) error {
	fsys, tmp, final := s.dir.fs, s.dir.path(out.Tmp), s.dir.path(out.Name)
	// If the outcome stays unknown, the next attempt must list the directory.
	before := s.mustRescan
	s.mustRescan = true
	if err := s.asHolder(ctx, func() error { return fsys.Publish(tmp, final) }); err != nil {
		return err
	}
	s.mustRescan = before
	s.published[id.Seq] = struct{}{}
	return nil
}

// asHolder runs op under the lane's lock, if our term holds the lane in the opened directory.
func (s *Sink) asHolder(ctx context.Context, op func() error) error {
	holds := s.holderCheck()
	return s.locked(ctx, func() error {
		if err := holds(); err != nil {
			return err
		}
		return op()
	})
}

// holderCheck returns the check that runs under the lane's lock before each change. The check
// fails if the directory was replaced, if its cursor has moved backwards, or if our term does not
// hold the lane. The term is checked last, because restoring a backup may also restore an older
// term.
func (s *Sink) holderCheck() func() error {
	// The check may outlast this opening, so it must use copies of the state.
	fsys := s.dir.fs
	lane := s.lane
	term := s.id.Term
	opened := s.dirID
	path := s.dir.path(s.cursorName())
	stored := s.storedCursor
	return func() error {
		if now, err := fsys.DirID(s.cfg.Dir); err != nil || now != opened {
			return s.dir.dirChanged(err)
		}
		cursor, err := s.dir.readIfThere(path)
		if err != nil {
			return err
		}
		if cursor != nil {
			if now, err := decodeCursor(cursor); err != nil || now.Seq < stored {
				return s.dir.errReplaced()
			}
		}
		return checkTerm(lane, term)
	}
}

// Advanced moves the cursor, so that consumers may remove the files of the batches below next.
func (s *Sink) Advanced(ctx context.Context, next, _ record.BatchID) error {
	if !s.open {
		return sinks.ErrNotOpen
	}
	if next.Lane != s.id.Lane {
		return fmt.Errorf("cursor %v was passed to the sink of lane %d", record.ShortBatch(next), s.id.Lane)
	}
	if next.Seq <= s.next {
		return nil
	}
	err := s.verifyDir(ctx) // not even a temporary file may be written to another directory
	if err == nil {
		err = s.advance(ctx, next)
	}
	if err != nil {
		return fmt.Errorf("advancing the cursor of lane %d to %v: %w", next.Lane, record.ShortBatch(next), explain(err))
	}
	return nil
}

func (s *Sink) advance(ctx context.Context, next record.BatchID) error {
	if next.Seq <= s.next {
		return nil
	}
	if err := s.splits().completeList(ctx); err != nil { // at-most-once delivery continues after a failed publication
		return err
	}
	if err := s.writeCursor(ctx, next); err != nil {
		return err
	}
	s.next = next.Seq
	for seq := range s.published {
		if seq < s.next {
			delete(s.published, seq)
		}
	}
	return nil
}

// writeCursor replaces the lane's cursor and copies it into the mark. It never replaces a cursor
// from a backup, which is the only evidence of the batches that the backup lacks.
func (s *Sink) writeCursor(ctx context.Context, next record.BatchID) error {
	holds := s.holderCheck()
	err := s.writeSmall(ctx, s.tmpName(tmpCursor), s.cursorName(),
		[]byte(next.String()+"\n"), func(tmp, final string) error {
			if err := holds(); err != nil {
				return err
			}
			return s.dir.fs.Replace(tmp, final)
		})
	if err != nil {
		return err
	}
	s.storedCursor = next.Seq
	return s.writeMark(ctx, mark{next: next.Seq, delivered: s.mark.delivered}, false)
}

// writeSmall writes a small file atomically. It writes and syncs the temporary file, calls rename,
// and syncs the directory. Once the lane's lock file is open, rename runs under the lock.
func (s *Sink) writeSmall(ctx context.Context, tmp, final string, content []byte, rename func(tmp, final string) error) error {
	fsys := s.dir.fs
	tmp, final = s.dir.path(tmp), s.dir.path(final)
	err := s.dir.stubborn.Do(ctx, func() error {
		if err := removeIfThere(fsys, tmp); err != nil {
			return err
		}
		f, err := fsys.Create(tmp)
		if err != nil {
			return err
		}
		_, err = f.Write(content)
		return errors.Join(err, f.Sync(), f.Close())
	})
	if err == nil {
		under := s.dir.stubborn.Do
		if s.lane != nil {
			under = s.locked
		}
		err = under(ctx, func() error { return rename(tmp, final) })
	}
	if err != nil {
		s.dir.undo(ctx, func() error { return removeIfThere(fsys, tmp) })
		return err
	}
	return s.dir.stubborn.Do(ctx, func() error { return fsys.SyncDir(filepath.Dir(final)) })
}

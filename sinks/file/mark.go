package file

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"

	"forebay/internal/record"
	"forebay/sinks"
)

// mark is the lane's progress. It is stored after the term in the lock file, which consumers do
// not read. A mark is written only after the facts that it records are durable, so any mark that
// survives a power failure is true.
type mark struct {
	// next is the last cursor that was written. It is used if cursor-<lane> was removed.
	next uint64
	// delivered is the newest delivered batch, with or without a file. A consumer may have removed
	// its file.
	delivered uint64
}

// markBytes is the length of an encoded mark, which is small enough for one write within a sector.
const markBytes = 20 + 1 + 20 + 1 + 8 + 1

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func (m mark) encode() []byte {
	text := fmt.Appendf(nil, "%020d %020d ", m.next, m.delivered)
	return fmt.Appendf(text, "%08x\n", crc32.Checksum(text, castagnoli))
}

// parseMark decodes a mark. It returns the zero mark if the bytes are damaged or missing, as they
// are in a directory of version 0.2.
func parseMark(b []byte) (m mark) {
	if _, err := fmt.Sscanf(string(b), "%020d %020d", &m.next, &m.delivered); err != nil || string(m.encode()) != string(b) {
		return mark{}
	}
	return m
}

func (s *Sink) readMark(ctx context.Context) error {
	lane := s.lane
	var content []byte
	err := s.dir.stubborn.Do(ctx, func() (err error) {
		content, err = lane.ReadMark()
		return err
	})
	if err != nil {
		return fmt.Errorf("reading the lane's delivery mark: %w", err)
	}
	s.mark = parseMark(content)
	return nil
}

// writeMark writes a mark, if our term holds the lane in the opened directory.
func (s *Sink) writeMark(ctx context.Context, m mark, durable bool) error {
	lane := s.lane
	err := s.asHolder(ctx, func() error { return lane.WriteMark(m.encode(), durable) })
	if err == nil {
		s.mark = m
	}
	return err
}

// markDelivered records a batch in the mark. For a batch without a file, the mark is the only
// evidence of the delivery, so it must be durable. Otherwise an idle sink would look as if it had
// been restored from a backup.
func (s *Sink) markDelivered(ctx context.Context, id record.BatchID, durable bool) error {
	if err := s.writeMark(ctx, mark{next: s.mark.next, delivered: max(s.mark.delivered, id.Seq)}, durable); err != nil {
		return fmt.Errorf("marking batch %v as delivered: %w", record.ShortBatch(id), explain(err))
	}
	return nil
}

// firstUnmarked returns the first batch that neither the cursor nor the mark covers. It returns 0
// if there is no cursor and no mark.
func (s *Sink) firstUnmarked() uint64 {
	if s.next == 0 && s.mark == (mark{}) {
		return 0
	}
	return max(s.next, s.mark.next, s.mark.delivered+1)
}

// firstMissing returns the first batch at or above from that has no file. It stops at to.
func (s *Sink) firstMissing(from, to uint64) uint64 {
	for seq := from; seq < to; seq++ {
		if _, ok := s.published[seq]; !ok {
			return seq
		}
	}
	return max(from, to)
}

// verifyDir checks that the directory is the one that was opened. If somebody emptied it,
// verifyDir restores the sink's own files.
func (s *Sink) verifyDir(ctx context.Context) error {
	var (
		dir              dirID
		identity, cursor []byte
		named            bool
	)
	lane, cursorName := s.lane, s.dir.path(s.cursorName())
	err := s.dir.stubborn.Do(ctx, func() (err error) {
		if dir, err = s.dir.fs.DirID(s.cfg.Dir); err != nil || dir != s.dirID {
			return s.dir.dirChanged(err)
		}
		if identity, err = s.dir.readIfThere(s.dir.path(identityName)); err != nil {
			return err
		}
		if cursor, err = s.dir.readIfThere(cursorName); err != nil {
			return err
		}
		if lane != nil { // nil if restoreOwnFiles has failed
			named, err = lane.HasItsName()
		}
		return err
	})
	if otherLayout(err) {
		return s.dir.errReplaced()
	}
	if err != nil {
		return err
	}
	if identity != nil {
		// The sink's name is not compared, because another lane may have stored a new one.
		if now, err := s.owner().parse(identity, s.dir.path(identityName)); err != nil || now.Gateway != s.identity.Gateway || now.LogID != s.identity.LogID {
			return s.dir.errReplaced()
		}
	}
	if cursor != nil {
		if now, err := s.parseCursor(cursor, s.cursorName()); err != nil || now.Seq < s.next {
			return s.dir.errReplaced()
		}
	}
	if identity != nil && cursor != nil && named {
		return nil
	}
	if named && cursor == nil {
		// If a newer leader has renamed the cursor, the directory was not emptied.
		term := s.id.Term
		if err := s.locked(ctx, func() error { return checkTerm(lane, term) }); err != nil {
			return err
		}
	}
	s.cfg.Logger.WarnContext(ctx, "the sink's directory was emptied; recreating the sink's state files", "dir", s.cfg.Dir, "lane", s.id.Lane)
	return s.restoreOwnFiles(ctx, identity == nil, cursor == nil, !named)
}

// restoreOwnFiles writes the sink's missing files again, in the same order as Open.
func (s *Sink) restoreOwnFiles(ctx context.Context, identity, cursor, lane bool) error {
	s.mustRescan = true // batches may have been removed too
	if identity {
		if err := s.owner().write(ctx, &s.identity, s.dir.fs.Replace); err != nil {
			return fmt.Errorf("reclaiming the emptied directory: %w", explain(err))
		}
	}
	if lane {
		if err := errors.Join(s.closeLane(), s.openLane(ctx)); err != nil {
			_ = s.closeLane() // the file may lack our term, so the next check starts over
			return fmt.Errorf("locking the lane in the emptied directory: %w", explain(err))
		}
		if err := errors.Join(s.restorePositions(ctx), s.writeMark(ctx, s.mark, true)); err != nil {
			return fmt.Errorf("restoring the lane's delivery mark in the emptied directory: %w", explain(err))
		}
	}
	if cursor {
		if err := s.writeCursor(ctx, record.BatchID{Lane: s.id.Lane, Seq: s.next}); err != nil {
			return fmt.Errorf("restoring the cursor in the emptied directory: %w", explain(err))
		}
	}
	return nil
}

// Watch checks the directory and the term while nothing is delivered, and while an open batch is
// read.
func (s *Sink) Watch(ctx context.Context) error {
	if !s.open {
		return sinks.ErrNotOpen
	}
	if err := s.verifyDir(ctx); err != nil {
		return err
	}
	lane, term := s.lane, s.id.Term
	if err := s.locked(ctx, func() error { return checkTerm(lane, term) }); errors.Is(err, sinks.ErrFenced) {
		return err
	}
	return nil // the next delivery reports other faults of the lock
}

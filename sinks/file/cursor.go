package file

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"

	"forebay/internal/record"
	"forebay/sinks"
)

// A lane's cursor has one of two names, depending on hideState. Because nodes may differ in that
// setting, Open reads both names and keeps only its own. DESIGN.md explains why a crash at any step
// is safe.

func isCursor(name string) bool {
	return strings.HasPrefix(name, cursorPrefix) || strings.HasPrefix(name, hiddenCursorPrefix)
}

func cursorFile(lane uint32, hidden bool) string {
	if hidden {
		return fmt.Sprintf("%s%d", hiddenCursorPrefix, lane)
	}
	return fmt.Sprintf("%s%d", cursorPrefix, lane)
}

// cursorName is the name that this sink writes. otherCursorName is the one that it removes.
func (s *Sink) cursorName() string      { return cursorFile(s.id.Lane, s.cfg.HideState) }
func (s *Sink) otherCursorName() string { return cursorFile(s.id.Lane, !s.cfg.HideState) }

// readCursors sets next to the higher of the two cursors, or to 0 if neither exists. hasOther is
// true if the other name exists. It drops a mark that the cursor contradicts.
func (s *Sink) readCursors(ctx context.Context) (hasOther bool, err error) {
	s.next, s.storedCursor = 0, 0
	for _, name := range []string{s.cursorName(), s.otherCursorName()} {
		var content []byte
		err := s.dir.stubborn.Do(ctx, func() (err error) {
			content, err = s.dir.readIfThere(s.dir.path(name))
			return err
		})
		if err != nil {
			return false, fmt.Errorf("reading the cursor: %w", err)
		}
		if content == nil {
			continue
		}
		cursor, err := s.parseCursor(content, name)
		if err != nil {
			return false, err
		}
		s.next = max(s.next, cursor.Seq)
		hasOther = name != s.cursorName()
		if !hasOther {
			s.storedCursor = cursor.Seq
		}
	}
	if s.next > 0 && s.next < s.mark.next {
		s.mark = mark{} // the visible files were restored from a backup, but the lock file was not
	}
	return hasOther, nil
}

// compareCursor fails if the directory's cursor is ahead of the log's cursor.
func (s *Sink) compareCursor() error {
	next, advice := s.next, sinks.Elsewhere("directory")
	if !s.id.Claimed {
		// `rm *` leaves the mark of a removed sink, so its batches would be skipped silently.
		next = max(next, s.mark.next)
		advice = "if the sink was removed and added again, move all files out of the directory, including those whose names start with a dot, and retry, " +
			"so that the directory is refilled from the log; or " + advice
	}
	return s.id.CheckNext(next, advice)
}

func decodeCursor(content []byte) (record.BatchID, error) {
	return record.ParseBatchID(strings.TrimSuffix(string(content), "\n"))
}

func (s *Sink) parseCursor(content []byte, name string) (record.BatchID, error) {
	id, err := decodeCursor(content)
	if err != nil || id.Lane != s.id.Lane {
		// The content is marked as private, because a batch may have been copied over the file.
		return record.BatchID{}, sinks.Permanent(fmt.Errorf("cursor file %s has invalid content (%s): remove the file, and the sink will recreate it from the log",
			s.dir.path(name), record.Private(fmt.Sprintf("%.40q", content))))
	}
	return id, nil
}

// renameCursor makes the cursor durable under our name, then removes the other name.
func (s *Sink) renameCursor(ctx context.Context) error {
	if err := s.writeCursor(ctx, record.BatchID{Lane: s.id.Lane, Seq: s.next}); err != nil {
		return fmt.Errorf("writing %s: %w", s.cursorName(), err)
	}
	fsys := s.dir.fs
	lane := s.lane
	term := s.id.Term
	other := s.dir.path(s.otherCursorName())
	err := s.locked(ctx, func() error {
		if err := checkTerm(lane, term); err != nil {
			return err // the newer leader may use the other name
		}
		return removeIfThere(fsys, other)
	})
	if err != nil {
		return fmt.Errorf("removing %s: %w", s.otherCursorName(), err)
	}
	s.cfg.Logger.InfoContext(ctx, "renamed the cursor file to match the hideState setting",
		"lane", s.id.Lane, "name", s.dir.relativePath(s.cursorName()), "was", s.dir.relativePath(s.otherCursorName()))
	return s.dir.sync(ctx, filepath.Dir(other))
}

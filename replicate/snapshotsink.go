package replicate

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"forebay/internal/base/dirs"
	"forebay/internal/storage/lanefile"
)

// snapshotSink implements raft.SnapshotSink. It writes a snapshot under a temporary name. Close
// makes it durable under its final name.
type snapshotSink struct {
	store *snapshotStore
	info  lanefile.Snapshot
	file  *os.File
	frame lanefile.SnapshotFrame
	err   error
	open  bool
	// own marks a snapshot that this node takes. installs is the store's count at that time.
	own      bool
	installs uint64
}

// ID implements raft.SnapshotSink.
func (s *snapshotSink) ID() string { return s.info.Meta.ID }

// takenAfter marks a snapshot as this node's own.
func (s *snapshotSink) takenAfter(installs uint64) { s.own, s.installs = true, installs }

// superseded reports whether a leader's snapshot was installed after this one was taken. The
// caller holds the store's lock.
func (s *snapshotSink) superseded() bool { return s.own && s.installs != s.store.installs }

// begin writes the header. Create cannot do that, because it does not know the snapshot's origin.
func (s *snapshotSink) begin(takenHere bool) error {
	s.open = true
	s.info.TakenHere = takenHere
	return s.write(s.frame.Header(&s.info.Meta, takenHere))
}

func (s *snapshotSink) write(p []byte) error {
	if s.err != nil {
		return s.err
	}
	defer s.store.atDisk()()
	_, s.err = s.file.Write(p)
	return s.err
}

// Write implements io.Writer.
func (s *snapshotSink) Write(p []byte) (int, error) {
	if !s.open {
		if err := s.begin(false); err != nil {
			return 0, err
		}
	}
	if err := s.write(p); err != nil {
		return 0, err
	}
	s.frame.Add(p)
	s.info.Meta.Size += int64(len(p))
	return len(p), nil
}

// Close writes the trailer, syncs the file, renames it, and syncs the directory.
func (s *snapshotSink) Close() error {
	if s.err != nil {
		return errors.Join(s.err, s.Cancel())
	}
	if _, err := s.Write(nil); err != nil {
		return errors.Join(err, s.Cancel())
	}
	tmp := s.file.Name()
	defer s.store.atDisk()()
	_, err := s.file.Write(s.frame.Trailer())
	err = errors.Join(err, s.file.Sync(), s.file.Close())
	if err == nil {
		err = s.store.rename(tmp, s)
	}
	if err == nil {
		err = dirs.Sync(filepath.Dir(tmp))
	}
	if err != nil {
		os.Remove(tmp)
		return fmt.Errorf("writing snapshot %s: %w", s.info.Path, err)
	}
	if err := s.store.add(s); err != nil {
		return fmt.Errorf("writing snapshot %s: %w", s.info.Path, err)
	}
	return nil
}

// Cancel implements raft.SnapshotSink.
func (s *snapshotSink) Cancel() error {
	return errors.Join(s.file.Close(), os.Remove(s.file.Name()))
}

package replicate

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/hashicorp/raft"

	"forebay/internal/base/dirs"
	"forebay/internal/storage/lanefile"
)

// damagedSuffix is added to the name of a damaged snapshot that is put aside.
const damagedSuffix = ".damaged"

// openSnapshots removes half-written files and lists the snapshots. It verifies them from the
// newest on, until one is whole. Older ones are verified when they are opened. So a start reads
// one snapshot, however many are kept.
func openSnapshots(dir string, logger *slog.Logger) (*snapshotStore, error) {
	s := &snapshotStore{dir: filepath.Join(dir, lanefile.SnapshotDir), logger: logger}
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return nil, fmt.Errorf("opening snapshots: %w", err)
	}
	if err := dirs.Sync(dir); err != nil {
		return nil, fmt.Errorf("opening snapshots: %w", err)
	}
	entries, err := lanefile.ReadSnapshotDir(s.dir)
	if err != nil {
		return nil, fmt.Errorf("opening snapshots: %w", err)
	}
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), lanefile.TempSuffix) {
			if err := os.Remove(filepath.Join(s.dir, e.Name())); err != nil {
				return nil, fmt.Errorf("opening snapshots: %w", err)
			}
		}
	}
	for _, name := range lanefile.NewestFirst(entries) {
		if err := s.load(filepath.Join(s.dir, name)); err != nil {
			return nil, fmt.Errorf("opening snapshots: %w", err)
		}
	}
	s.sort()
	return s, nil
}

// load adds one file to the list, or records that it is damaged. It verifies the whole file while
// the list is still empty.
func (s *snapshotStore) load(path string) error {
	read := lanefile.ReadSnapshotHead
	if len(s.list) == 0 {
		read = lanefile.ReadSnapshot
	}
	info, err := read(path)
	var bad *SnapshotError
	if errors.As(err, &bad) && !bad.Newer {
		s.damaged = append(s.damaged, bad)
		return nil
	}
	if err != nil {
		return err
	}
	s.list = append(s.list, info)
	return nil
}

// check compares the snapshots with the log's bounds before Raft starts. Both bounds are 0 for an
// empty log. If the log must be emptied, check returns the snapshot after which it begins.
//
// A damaged snapshot is put aside if the log reaches back to an older snapshot or to entry 1.
// Otherwise it is an error.
func (s *snapshotStore) check(first, last uint64) (emptyAfter raft.SnapshotMeta, err error) {
	var none raft.SnapshotMeta
	base, ok := s.newest()
	covered := last > 0 && first <= base.Meta.Index+1
	if len(s.damaged) > 0 {
		s.sawDamage = true
		bad := s.damaged[0]
		if !covered {
			return none, fmt.Errorf("%w; the log starts at entry %d, so it cannot replace the snapshot: %s", bad, first, lanefile.RestoreAdvice)
		}
		for _, d := range s.damaged {
			if err := os.Rename(d.Path, d.Path+damagedSuffix); err != nil {
				return none, fmt.Errorf("moving a damaged snapshot aside: %w", err)
			}
			s.logger.Warn("moved a damaged snapshot aside", "path", d.Path, "reason", d.What, "replay_from", base.Meta.Index+1)
		}
		s.damaged = nil
		return none, dirs.Sync(s.dir)
	}
	switch {
	case !ok && last > 0 && first > 1:
		return none, fmt.Errorf("the log starts at entry %d, but %s contains no snapshot of the earlier entries: %s", first, s.dir, lanefile.RestoreAdvice)
	case !ok:
		return none, nil
	case last < base.Meta.Index && base.TakenHere:
		return none, fmt.Errorf("log entries are missing: the log ends at entry %d, but snapshot %s was taken on this node when the log contained entry %d: %s", last, base.Path, base.Meta.Index, lanefile.RestoreAdvice)
	case last < base.Meta.Index:
		// A crash came after a snapshot was installed and before the old log was removed.
		return base.Meta, nil
	case !covered:
		return none, fmt.Errorf("log entries are missing between the newest snapshot, %[2]s, and the start of the log at entry %[1]d: %[3]s", first, base.Path, lanefile.RestoreAdvice)
	}
	return none, nil
}

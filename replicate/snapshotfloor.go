package replicate

import (
	"errors"
	"io/fs"
	"os"
	"slices"

	"forebay/internal/storage/lanefile"
	"forebay/replicate/keep"
)

// setFloor records the state's floor. It returns the index of the floor's snapshot, or 0 if there
// is none. The log keeps the entry at that index, because Raft reads it to continue with a
// follower that has just installed the snapshot.
func (s *snapshotStore) setFloor(floor uint64) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.floor = max(floor, s.base)
	return keep.Below(s.indexes(), s.floor)
}

// setBase records where the log begins, after an older state was restored.
//
// Until that state catches up, its floor may lie below every snapshot. It catches up only with a
// majority, and the majority may need a follower that needs a snapshot. Such a follower gets the
// spare snapshot (see keep.Spare). There is no spare after a snapshot was found damaged, because
// the damaged one may have been the floor's.
func (s *snapshotStore) setBase(first uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.base = first
	s.floor = max(s.floor, first)
	if !s.sawDamage {
		s.spare = keep.Spare(s.indexes(), first)
	}
}

// indexBelow returns the index of the newest snapshot below floor, or 0.
func (s *snapshotStore) indexBelow(floor uint64) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return keep.Below(s.indexes(), floor)
}

// indexes lists the indexes of the snapshots, newest first. The caller holds mu.
func (s *snapshotStore) indexes() []uint64 {
	indexes := make([]uint64, len(s.list))
	for i, info := range s.list {
		indexes[i] = info.Meta.Index
	}
	return indexes
}

// prune deletes the snapshots older than the floor's. It also thins out those between the floor's
// and the newest, evenly, to the number that keep.Between allows for a log of maxBytes. The
// snapshots of the given checkpoints are not thinned out.
func (s *snapshotStore) prune(maxBytes int64, checkpoints []uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	var size int64
	for _, info := range s.list {
		size += info.Meta.Size
	}
	indexes := s.indexes()
	var errs []error
	for _, i := range keep.Superfluous(indexes, s.floor, keep.Between(len(indexes), size, maxBytes)) {
		if indexes[i] >= s.floor && slices.Contains(checkpoints, indexes[i]) {
			continue
		}
		done := s.atDisk()
		err := os.Remove(s.list[i].Path)
		done()
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			errs = append(errs, err)
			continue
		}
		s.list[i] = nil
	}
	s.list = slices.DeleteFunc(s.list, func(info *lanefile.Snapshot) bool { return info == nil })
	return errors.Join(errs...)
}

package replicate

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"forebay/internal/base/dirs"
	"forebay/internal/storage/lanefile"
	"forebay/replicate/keep"
)

// snapshotStore implements raft.SnapshotStore.
//
// Raft always uses the first snapshot of List. For the start, that is the newest one. After serve,
// it is the floor's snapshot: the newest one below the floor. Raft sends it to a follower that is
// too far behind. A follower that gets snapshot S gets the entries from S+1 on, so it gets every
// entry that is still needed.
type snapshotStore struct {
	dir        string
	logger     *slog.Logger
	atDiskHook func() (done func()) // Config.AtDisk; nil until the lane sets it

	mu sync.Mutex
	// list is sorted, newest first.
	list []*lanefile.Snapshot
	// damaged lists the damaged files found at open, newest first, until check puts them aside.
	// sawDamage stays set after that.
	damaged   []*SnapshotError
	sawDamage bool
	serving   bool
	// base is where the log began when it was opened or emptied. floor is the state's floor, but
	// at least base, because a state that has not caught up may name entries that are gone.
	floor, base uint64
	// spare is the snapshot that followers get until the state has caught up, or 0. See setBase.
	spare uint64
	// installs counts the snapshots that were installed.
	installs uint64
}

func (s *snapshotStore) sort() {
	slices.SortFunc(s.list, func(a, b *lanefile.Snapshot) int {
		return cmp.Or(cmp.Compare(b.Meta.Index, a.Meta.Index), cmp.Compare(b.Meta.Term, a.Meta.Term))
	})
}

// newest returns the newest undamaged snapshot.
func (s *snapshotStore) newest() (lanefile.Snapshot, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.list) == 0 {
		return lanefile.Snapshot{}, false
	}
	return *s.list[0], true
}

// configurationAt returns Raft's configuration in the snapshot at index, and the index of that
// configuration. The configuration is empty if there is no such snapshot.
func (s *snapshotStore) configurationAt(index uint64) (raft.Configuration, uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, info := range s.list {
		if info.Meta.Index == index {
			return info.Meta.Configuration, info.Meta.ConfigurationIndex
		}
	}
	return raft.Configuration{}, 0
}

// Create implements raft.SnapshotStore.
func (s *snapshotStore) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration, configurationIndex uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	if version != raft.SnapshotVersionMax {
		return nil, fmt.Errorf("creating a snapshot: version %d is not supported", version)
	}
	meta := raft.SnapshotMeta{
		Version: version, ID: lanefile.SnapshotID(term, index), Index: index, Term: term,
		Configuration: configuration, ConfigurationIndex: configurationIndex,
	}
	defer s.atDisk()()
	f, err := os.CreateTemp(s.dir, meta.ID+".*"+lanefile.TempSuffix)
	if err != nil {
		return nil, fmt.Errorf("creating a snapshot: %w", err)
	}
	info := lanefile.Snapshot{Meta: meta, Path: filepath.Join(s.dir, meta.ID+lanefile.SnapshotSuffix)}
	return &snapshotSink{store: s, info: info, file: f}, nil
}

// atDisk calls Config.AtDisk, if it is set.
func (s *snapshotStore) atDisk() (done func()) {
	if s.atDiskHook == nil {
		return func() {}
	}
	return s.atDiskHook()
}

// add lists a durable snapshot, unless a leader's snapshot has superseded it.
func (s *snapshotStore) add(sink *snapshotSink) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if sink.superseded() {
		return errSuperseded
	}
	kept := sink.info
	s.list = slices.DeleteFunc(s.list, func(o *lanefile.Snapshot) bool { return o.Meta.ID == kept.Meta.ID })
	s.list = append(s.list, &kept)
	s.sort()
	return nil
}

// List implements raft.SnapshotStore. After serve it leaves out the snapshots newer than the
// floor's. The list is empty if none lies below the floor. The log then normally begins at
// entry 1, so no follower needs a snapshot.
func (s *snapshotStore) List() ([]*raft.SnapshotMeta, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var metas []*raft.SnapshotMeta
	for _, info := range s.list {
		if s.serving && !keep.Offered(info.Meta.Index, s.floor, s.base, s.spare) {
			continue
		}
		meta := info.Meta
		metas = append(metas, &meta)
	}
	return metas, nil
}

// Open implements raft.SnapshotStore. It verifies the whole file first.
func (s *snapshotStore) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	return lanefile.OpenSnapshot(filepath.Join(s.dir, id+lanefile.SnapshotSuffix))
}

// serve tells List that Raft has started.
func (s *snapshotStore) serve() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.serving = true
}

// newestSize is the size of the newest snapshot's data, in bytes.
func (s *snapshotStore) newestSize() int64 {
	newest, _ := s.newest()
	return newest.Meta.Size
}

// installed records that a leader's snapshot at index has replaced the state, and that the log
// begins after it. It removes all newer snapshots, listed or not. Snapshots that are still being
// written will fail with errSuperseded.
func (s *snapshotStore) installed(index uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.installs++
	s.base, s.spare = index+1, 0
	s.floor = max(s.floor, s.base)
	entries, err := os.ReadDir(s.dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if _, at, ok := lanefile.ParseSnapshotName(e.Name()); !ok || at <= index {
			continue
		}
		if err := os.Remove(filepath.Join(s.dir, e.Name())); err != nil {
			return err
		}
	}
	s.list = slices.DeleteFunc(s.list, func(info *lanefile.Snapshot) bool { return info.Meta.Index > index })
	return dirs.Sync(s.dir)
}

func (s *snapshotStore) installCount() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.installs
}

// rename gives a snapshot its final name, unless a leader's snapshot has superseded it.
func (s *snapshotStore) rename(tmp string, sink *snapshotSink) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if sink.superseded() {
		return errSuperseded
	}
	return os.Rename(tmp, sink.info.Path)
}

// errSuperseded says that a leader's snapshot was installed while this node wrote its own.
var errSuperseded = errors.New("a snapshot from the leader was installed in the meantime")

// logged reports whether this node's log held the entry at index. It may not have: a snapshot that
// falls due during an install is taken at the installed index.
func (s *snapshotStore) logged(index uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return index >= s.base
}

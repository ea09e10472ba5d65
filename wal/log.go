package wal

import (
	"cmp"
	"log/slog"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/tidwall/wal"

	"forebay/internal/storage/logfile"
)

// Config says where the log is and how it behaves. Only Dir must be set.
type Config struct {
	// Dir is the log's directory. Open creates it if needed.
	Dir string
	// SegmentSize is the size in bytes at which a segment ends, from 4 KiB to 1 GiB. It may change
	// between opens. Default 4 MiB.
	SegmentSize int64
	// RingBytes bounds the newest entries that stay in memory, in bytes. A negative value keeps
	// none. Default 16 MiB.
	RingBytes int64
	// SnapshotIndex and SnapshotTerm name the newest snapshot, or are 0. A log that ends below the
	// snapshot is emptied and begins after it.
	SnapshotIndex, SnapshotTerm uint64
	// SnapshotTaken says that the snapshot was taken from this log, and not installed by a leader.
	// A log that is missing or ends below such a snapshot has lost entries, so Open refuses it.
	SnapshotTaken bool
	// KeepStart returns how many leading bytes of a command ReadStart needs. Open calls it for
	// each command after the snapshot. Nil keeps nothing.
	KeepStart func(data []byte) int
	// StallTimeout is how long a store or a read from disk may take. After that the log fails with
	// ErrStalled. Time in which the process cannot run does not count. Default 0: no limit.
	StallTimeout time.Duration
	// LockWait is how long Open waits for a held lock. A negative value does not wait. Default 3
	// s.
	LockWait time.Duration
	// OnFailure, if not nil, is called once, at the first failure: a failed write or sync, damage
	// found by a read, or a stall. The process must then end. The call comes from the goroutine
	// that met the failure, or from a timer. It must not block, and may call only Err on the Log.
	OnFailure func(error)
	// Logger takes one line per event that an operator acts on. Default slog.Default().
	Logger *slog.Logger
	// Registerer, if not nil, exports this log's metrics until Close. They are labelled with Lane.
	Registerer prometheus.Registerer
	// Lane is the value of the label "lane".
	Lane string
	// Files is the file layer. Default: the operating system.
	Files Files
}

// Defaults of Config.
const (
	DefaultSegmentSize = 4 << 20
	DefaultRingBytes   = 16 << 20
	DefaultLockWait    = logfile.DefaultLockWait

	minSegmentSize = 4 << 10
)

// library is what we use of tidwall/wal.
type library interface {
	WriteBatch(b *wal.Batch) error
	Close() error
}

// segment is one segment of the open log. Only the last one changes. Log.mu guards it, except for
// the fields that only the writer uses.
type segment struct {
	id          uint64 // changes when the segment is cut
	first, last uint64 // last is first-1 while it is empty
	size        int64
	before      int64 // bytes of all earlier segments, counted since Open
	// Only for the last segment:
	file    *handle
	offsets []uint32 // where each entry's length prefix begins
	chain   uint32
	lastCRC uint32
}

// Log is an open log. Create it with Open, and Close it.
type Log struct {
	cfg     Config
	files   Files
	p       logfile.Paths
	log     *slog.Logger
	metrics *logMetrics
	lock    *os.File

	// store is held to write entries or to change the log's end, also across syncs. It guards the
	// fields below.
	store   sync.Mutex
	lib     library
	buffer  buffer // lent to lib
	batch   *wal.Batch
	scratch []byte
	marks   *logfile.MarkFile
	active  *segment // the last segment; mu also guards its fields
	rolls   int      // segments ended since the library was opened
	epoch   uint64   // the manifest's epoch
	// lastTerm is the term of the last entry. In an empty log it is that of the entry before the
	// beginning, or 0 if that is unknown.
	lastTerm uint64

	// structure is held by a trim, a cut and a reset, which remove segments. An append that ends a
	// segment does not need it. It is locked after store.
	structure sync.Mutex
	manifest  *logfile.ManifestFile
	detached  []*segment // trimmed, but not removed yet; oldest first

	// mu guards what readers see. It is never held across a system call.
	mu          sync.RWMutex
	first, last uint64  // logical; last is first-1 when there is no entry
	compactTo   uint64  // raft has asked to delete everything below
	floor       uint64  // entries from here on must stay; 0 keeps all
	prev        entryID // the entry before a log that began after a snapshot
	installed   entryID // a leader's snapshot that will replace the log
	staleEnd    uint64  // the end before a reset to a lower index; raft may still use it
	segs        []*segment
	removed     int64  // bytes of the files that trims removed, counted since Open
	gen         uint64 // rises when a trim, cut or reset changes the log
	ids         uint64 // the last segment id
	closed      bool

	ring     ring
	starts   starts
	cold     coldCache
	priority writerPriority
	disk     diskGate
	applied  atomic.Uint64
	read     atomic.Uint64 // entries below it will not be read again soon
	bytes    atomic.Int64
	torn     int64 // bytes cut at open

	failure failure

	trimWanted chan struct{}
	uncached   uint64 // trimLoop has evicted the segments below this entry
	stop       chan struct{}
	trimmer    sync.WaitGroup
}

// entryID names an entry by index and term.
type entryID struct{ index, term uint64 }

// FirstIndex returns the index of the oldest entry, 0 if there is none.
func (l *Log) FirstIndex() (uint64, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.closed {
		return 0, ErrClosed
	}
	if l.first > l.last {
		return 0, nil
	}
	return l.first, nil
}

// LastIndex returns the index of the newest entry, 0 if there is none.
func (l *Log) LastIndex() (uint64, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.closed {
		return 0, ErrClosed
	}
	if l.first > l.last {
		return 0, nil
	}
	return l.last, nil
}

// IsMonotonic tells raft that indexes have no holes. Raft then empties the log when it installs a
// snapshot.
func (l *Log) IsMonotonic() bool { return true }

// SetFloor says that entry index and all later ones are still needed. Compaction keeps them; only
// a leader's snapshot can replace them. Until the first call compaction keeps everything.
//
// A lower index than before changes nothing. A higher one lets an earlier compaction continue in
// the background. SetFloor does not wait for the disk.
func (l *Log) SetFloor(index uint64) {
	l.mu.Lock()
	l.floor = max(l.floor, index)
	moved := l.advanceLocked()
	l.mu.Unlock()
	if moved {
		l.wantTrim()
	}
}

// SetRead says that entries below index will not be read again soon, so they may leave the page
// cache. A lower index than before changes nothing. SetRead does not wait for the disk.
func (l *Log) SetRead(index uint64) {
	if old := l.read.Load(); index > old && l.read.CompareAndSwap(old, index) {
		l.wantTrim()
	}
}

// SetApplied says that entries up to index are applied, so they are never deleted from the end. A
// lower index than before changes nothing.
func (l *Log) SetApplied(index uint64) {
	for {
		old := l.applied.Load()
		if index <= old || l.applied.CompareAndSwap(old, index) {
			return
		}
	}
}

// Installed says that a leader's snapshot, up to the entry with this index and term, has replaced
// the state. The next deletion of the whole log then ignores the floor, and the log begins at
// index+1.
func (l *Log) Installed(index, term uint64) {
	l.mu.Lock()
	l.installed = entryID{index, term}
	l.mu.Unlock()
}

// Bytes is the size of the segments on disk.
func (l *Log) Bytes() int64 { return l.bytes.Load() }

// BytesBefore estimates the bytes on disk that hold entries below index. It is exact at the
// borders of segments and within the last segment. Files that are trimmed but not yet removed
// count as lying before every index, so BytesBefore(0) is their size.
func (l *Log) BytesBefore(index uint64) int64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	s := l.findSegment(index)
	if s == nil {
		return l.segs[0].before - l.removed
	}
	sum := s.before - l.removed
	at := index - s.first
	switch {
	case index > s.last:
		return sum + s.size
	case at < uint64(len(s.offsets)):
		return sum + int64(s.offsets[at])
	}
	return sum + int64(float64(s.size)*float64(at)/float64(s.last-s.first+1))
}

// BytesFreed is the space that a trim of all entries below index would free. It counts the
// finished segments that lie wholly below index, and the files that are trimmed but not yet
// removed.
func (l *Log) BytesFreed(index uint64) int64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	s := l.findSegment(index)
	if s == nil {
		s = l.segs[0]
	}
	return s.before - l.removed
}

// BytesSince estimates the bytes on disk that hold entry index and later ones.
func (l *Log) BytesSince(index uint64) int64 { return max(l.Bytes()-l.BytesBefore(index), 0) }

// Stats describes the log at one moment.
type Stats struct {
	// First and Last are the oldest and newest entry, 0 when there is none.
	First, Last uint64
	// Floor is the first entry that must stay. Applied is the last entry that must not be cut.
	// Raft has asked to delete the entries below Asked.
	Floor, Applied, Asked uint64
	// Bytes and Segments are the size and the number of the segments on disk.
	Bytes    int64
	Segments int
	// RingEntries and RingBytes measure the entries in memory.
	RingEntries int
	RingBytes   int64
	// TornBytes is the size of the torn tail that Open cut off.
	TornBytes int64
}

// Stats returns consistent figures.
func (l *Log) Stats() Stats {
	l.mu.RLock()
	defer l.mu.RUnlock()
	st := Stats{
		Floor: l.floor, Applied: l.applied.Load(), Asked: l.compactTo,
		Bytes: l.bytes.Load(), Segments: len(l.segs), TornBytes: l.torn,
	}
	if l.first <= l.last {
		st.First, st.Last = l.first, l.last
	}
	st.RingEntries, st.RingBytes = l.ring.stats()
	return st
}

// Err returns the first failure, nil while there is none.
func (l *Log) Err() error { return l.failure.get() }

// Failed is closed at the first failure. Err then returns it.
func (l *Log) Failed() <-chan struct{} { return l.failure.done }

// Close waits for a running store, stops the log's goroutine, frees its buffers and unlocks the
// directory. Stored entries are durable already. Later calls return ErrClosed.
func (l *Log) Close() error {
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		return ErrClosed
	}
	l.closed = true
	l.mu.Unlock()
	close(l.stop)
	l.trimmer.Wait()
	l.store.Lock()
	defer l.store.Unlock()
	err := l.release()
	l.metrics.unregister()
	return err
}

// release closes everything in reverse order of opening, the lock last.
func (l *Log) release() error {
	var errs []error
	keep := func(err error) {
		// After a failure, errors from closing add nothing.
		if err != nil && l.failure.get() == nil {
			errs = append(errs, err)
		}
	}
	if l.lib != nil {
		keep(l.lib.Close())
		l.lib = nil
	}
	l.buffer, l.batch, l.scratch = buffer{}, nil, nil
	l.starts.forget()
	l.cold.clear()
	l.ring.clear()
	l.mu.Lock()
	for _, s := range l.segs {
		if s.file != nil {
			keep(s.file.release())
			s.file = nil
		}
	}
	l.mu.Unlock()
	if l.marks != nil {
		keep(l.marks.Close())
	}
	if l.manifest != nil {
		keep(l.manifest.Close())
	}
	if l.lock != nil {
		keep(l.lock.Close())
	}
	if len(errs) > 0 {
		return errs[0]
	}
	return nil
}

// newID numbers a segment. The caller holds mu.
func (l *Log) newID() uint64 {
	l.ids++
	return l.ids
}

// findSegment returns the last segment that begins at or below index, or nil. The caller holds mu.
func (l *Log) findSegment(index uint64) *segment {
	i, found := slices.BinarySearchFunc(l.segs, index, func(s *segment, index uint64) int {
		return cmp.Compare(s.first, index)
	})
	if !found {
		i--
	}
	if i < 0 {
		return nil
	}
	return l.segs[i]
}

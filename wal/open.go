package wal

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/tidwall/wal"

	"forebay/internal/base/advice"
	"forebay/internal/base/dirs"
	"forebay/internal/base/system"
	"forebay/internal/storage/logfile"
)

// applyDefaults fills in the defaults and checks the configuration.
func (cfg *Config) applyDefaults() error {
	if cfg.Dir == "" {
		return errors.New("wal: Dir is not set")
	}
	cfg.SegmentSize = cmp.Or(cfg.SegmentSize, DefaultSegmentSize)
	if cfg.SegmentSize < minSegmentSize || cfg.SegmentSize > logfile.MaxSegmentSize {
		return fmt.Errorf("wal: SegmentSize is %d, but must be between %d and %d", cfg.SegmentSize, minSegmentSize,
			logfile.MaxSegmentSize)
	}
	cfg.RingBytes = cmp.Or(cfg.RingBytes, DefaultRingBytes)
	cfg.LockWait = cmp.Or(cfg.LockWait, DefaultLockWait)
	cfg.Logger = cmp.Or(cfg.Logger, slog.Default())
	if cfg.Files == nil {
		cfg.Files = logfile.OS{}
	}
	return nil
}

// Open opens or creates the log in cfg.Dir, and recovers from a kill or a power cut: it cuts off a
// torn tail and completes an interrupted trim or reset.
//
// It returns a wrapped ErrInUse if another process holds the directory, a *CorruptError for
// damage, and a *VersionError for a newer format. It finds both of these before it changes
// anything.
func Open(cfg Config) (*Log, error) {
	if err := cfg.applyDefaults(); err != nil {
		return nil, err
	}
	stop := make(chan struct{})
	l := &Log{
		cfg: cfg, files: cfg.Files, p: logfile.PathsOf(cfg.Dir), log: cfg.Logger,
		lib: nopLibrary{}, batch: new(wal.Batch), ring: ring{limit: cfg.RingBytes},
		failure:    failure{done: make(chan struct{}), report: cfg.OnFailure},
		trimWanted: make(chan struct{}, 1), stop: stop, disk: diskGate{stop: stop, turn: make(chan struct{}, 1)},
	}
	l.metrics = newMetrics(l)
	err := l.open()
	if err == nil {
		err = l.metrics.register(cfg.Registerer, cfg.Lane)
	}
	if err != nil {
		// Errors from closing would add nothing to err.
		_ = l.release()
		return nil, advice.While(err, "opening the log in %s", cfg.Dir)
	}
	l.trimmer.Go(l.trimLoop)
	return l, nil
}

func (l *Log) open() error {
	if err := l.files.MkdirAll(l.p.Dir); err != nil {
		return fmt.Errorf("creating the directory: %w", err)
	}
	var err error
	if l.lock, err = logfile.LockDir(l.p.Lock, l.cfg.LockWait); err != nil {
		return err
	}
	if err := logfile.CheckNoSwap(l.files, l.p); err != nil {
		return err
	}
	s, err := logfile.TakeSurvey(l.files, l.p)
	if err != nil {
		return err
	}
	if s.Fresh && l.cfg.SnapshotTaken && l.cfg.SnapshotIndex > 0 {
		return l.lostError("no log")
	}
	if s.Fresh || s.Manifest.Resetting {
		if s, err = l.initialize(s); err != nil {
			return err
		}
	}
	f, err := l.examine(s)
	if err != nil {
		return err
	}
	if end := max(f.tail.Last, s.Manifest.First-1); l.cfg.SnapshotTaken && end < l.cfg.SnapshotIndex {
		return l.lostError(fmt.Sprintf("a log that ends at entry %d", end))
	}
	// Nothing was changed up to here.
	if err := l.adopt(s, f); err != nil {
		return err
	}
	l.applied.Store(l.cfg.SnapshotIndex)
	if l.outdated(f) {
		l.log.Warn("log ends before the newest snapshot; emptying it", "dir", l.p.Dir,
			"last", l.last, "snapshot", l.cfg.SnapshotIndex)
		return l.reset(entryID{l.cfg.SnapshotIndex, l.cfg.SnapshotTerm})
	}
	return l.openLibrary()
}

// lostError refuses a log that does not reach a snapshot that was taken from it.
func (l *Log) lostError(found string) error {
	return &CorruptError{
		Dir: l.p.Dir, Offset: -1, Index: l.cfg.SnapshotIndex, Found: found,
		Expected: fmt.Sprintf("entries up to %d, because this node took a snapshot at that entry", l.cfg.SnapshotIndex),
	}
}

// outdated reports whether the newest snapshot replaces the log. It does if the log ends below the
// snapshot, or has another term at its index.
func (l *Log) outdated(f *findings) bool {
	return l.last < l.cfg.SnapshotIndex ||
		(l.cfg.SnapshotTerm > 0 && f.snapTerm > 0 && f.snapTerm != l.cfg.SnapshotTerm)
}

// initialize creates a new log or completes an interrupted reset, and surveys the result.
func (l *Log) initialize(s *logfile.Survey) (*logfile.Survey, error) {
	before := entryID{l.cfg.SnapshotIndex, l.cfg.SnapshotTerm}
	if s.Manifest.Resetting {
		before = entryID{s.Manifest.PrevIndex, s.Manifest.PrevTerm}
	}
	if err := l.files.MkdirAll(l.p.Segments); err != nil {
		return nil, fmt.Errorf("creating the segment directory: %w", err)
	}
	err := l.files.SyncDir(filepath.Dir(l.p.Dir))
	if err == nil {
		err = l.files.SyncDir(l.p.Dir)
	}
	if err != nil {
		return nil, fmt.Errorf("syncing the directory: %w", err)
	}
	l.manifest = logfile.NewManifest(s)
	// resetFiles replaces a mark that is lost or unreadable.
	l.marks, err = logfile.OpenMark(l.files, l.p)
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !dirs.Unreadable(err) {
		return nil, advice.While(err, "opening the mark")
	}
	tail, err := l.resetFiles(before)
	if err != nil {
		return nil, fmt.Errorf("initializing the log: %w", err)
	}
	err = errors.Join(tail.release(), l.manifest.Close(), l.marks.Close())
	l.manifest, l.marks = nil, nil
	if err != nil {
		return nil, fmt.Errorf("initializing the log: %w", err)
	}
	return logfile.TakeSurvey(l.files, l.p)
}

// findings are the results of Open's scans.
type findings struct {
	tail     logfile.Scanned
	seals    []logfile.Seal // of all segments but the last, ascending
	remade   int            // how many seals a scan had to make again
	snapTerm uint64
}

// examine scans the last segment, those from the snapshot on, and those without a seal. It returns
// damage as an error.
func (l *Log) examine(s *logfile.Survey) (*findings, error) {
	if err := s.Err(); err != nil {
		return nil, err
	}
	snap := l.cfg.SnapshotIndex
	if s.Manifest.First > snap+1 {
		return nil, s.Corrupt(s.Manifest.First, -1, snap+1,
			fmt.Sprintf("entry %d, the first after the newest snapshot", snap+1),
			fmt.Sprintf("a log that starts at entry %d (a snapshot may be missing)", s.Manifest.First), nil)
	}
	f := &findings{}
	term := s.Manifest.PrevTerm
	known := func(i int) bool {
		return i < len(s.Segments)-1 && s.Segments[i].Seal != nil && s.Segments[i].Seal.Last < max(snap, 1)
	}
	var unknown []string
	for i, sv := range s.Segments {
		if !known(i) {
			unknown = append(unknown, l.p.Segment(sv.First))
		}
	}
	ahead := startPrefetch(l.files, unknown)
	defer ahead.stop()
	for i, sv := range s.Segments {
		tail := i == len(s.Segments)-1
		if known(i) {
			f.seals = append(f.seals, *sv.Seal)
			continue
		}
		sc, err := s.Scan(i, term, snap, l.keepStart)
		ahead.passed()
		if err != nil {
			return nil, err
		}
		if sc.Damage != nil {
			return nil, sc.Damage
		}
		term = sc.Term
		f.snapTerm = max(f.snapTerm, sc.SnapTerm)
		if tail {
			f.tail = sc
			break
		}
		if sv.Seal == nil {
			f.remade++
		}
		f.seals = append(f.seals, logfile.Seal{First: sv.First, Last: sc.Last, Size: sv.Size, Chain: sc.Chain})
	}
	return f, nil
}

// keepStart keeps the beginning of an entry for ReadStart.
func (l *Log) keepStart(h logfile.Header, body []byte) {
	if l.cfg.KeepStart != nil && h.Index > l.cfg.SnapshotIndex {
		l.starts.add(h, body, l.cfg.KeepStart)
	}
}

// adopt brings the directory in line with the findings, and sets up the Log from them.
func (l *Log) adopt(s *logfile.Survey, f *findings) error {
	if err := l.removeLeftovers(s); err != nil {
		return fmt.Errorf("removing leftover files: %w", err)
	}
	tailFirst := s.Segments[len(s.Segments)-1].First
	file, err := l.files.Open(l.p.Segment(tailFirst), os.O_RDWR)
	if err != nil {
		return fmt.Errorf("opening the last segment (check that it is writable): %w", err)
	}
	tail := &segment{
		id: l.newID(), first: tailFirst, last: f.tail.Last, size: f.tail.End, file: newHandle(file),
		offsets: f.tail.Offsets, chain: f.tail.Chain, lastCRC: f.tail.LastCRC,
	}
	for _, sl := range f.seals {
		l.segs = append(l.segs, &segment{id: l.newID(), first: sl.First, last: sl.Last, size: sl.Size, before: l.bytes.Load()})
		l.bytes.Add(sl.Size)
	}
	tail.before = l.bytes.Load()
	l.segs, l.active = append(l.segs, tail), tail
	l.bytes.Add(tail.size)
	l.first, l.last = s.Manifest.First, tail.last
	l.prev, l.lastTerm = entryID{s.Manifest.PrevIndex, s.Manifest.PrevTerm}, f.tail.Term
	if err := l.repairTail(s, f, tail); err != nil {
		return advice.While(err, "repairing the last segment")
	}
	if err := l.adoptManifest(s, f, tailFirst); err != nil {
		return fmt.Errorf("opening the manifest: %w", err)
	}
	if l.marks, err = logfile.OpenMark(l.files, l.p); err != nil {
		return advice.While(err, "opening the mark")
	}
	if err := l.writeMark(&segmentPlan{first: tail.first, last: tail.last, size: tail.size, lastCRC: tail.lastCRC}); err != nil {
		return fmt.Errorf("writing the mark: %w", err)
	}
	return nil
}

// removeLeftovers removes trimmed segments and temporary files that a crash left.
func (l *Log) removeLeftovers(s *logfile.Survey) error {
	for _, name := range []string{l.p.Manifest, l.p.Mark} {
		if err := l.files.Remove(name + logfile.TempSuffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	for _, name := range s.Leftovers {
		err := l.files.Remove(filepath.Join(l.p.Segments, name))
		// A bad structure concerns only this file, which nobody needs. EIO may concern the whole
		// disk.
		if errors.Is(err, system.ErrBadStructure) {
			l.log.Warn("failed to remove a trimmed log segment; leaving it in place", "dir", l.p.Dir, "segment", name, "error", err)
		} else if err != nil {
			return err
		}
	}
	return l.files.SyncDir(l.p.Segments)
}

// repairTail cuts off a torn tail, and rewrites everything above the mark. After a failed sync
// those bytes may be only in the page cache, where the kernel marks them clean.
func (l *Log) repairTail(s *logfile.Survey, f *findings, tail *segment) error {
	if t := f.tail.Torn; t != nil {
		l.log.Warn("truncated a torn tail of the log; that data was never acknowledged", "dir", l.p.Dir, "segment", t.Segment,
			"offset", t.Offset, "bytes", t.Bytes, "index", t.Index, "expected", t.Expected, "found", t.Found)
		l.metrics.tornTails.Inc()
		l.torn = t.Bytes
		if err := tail.file.Truncate(tail.size); err != nil {
			return err
		}
	}
	from := int64(0)
	if s.Mark.Segment == tail.first {
		from = s.Mark.Offset
	}
	if err := l.rewrite(tail, from); err != nil {
		return err
	}
	return tail.file.Sync()
}

// rewrite writes the last segment's bytes back in place, from an offset on.
func (l *Log) rewrite(tail *segment, from int64) error {
	buf := make([]byte, min(max(tail.size-from, 0), logfile.ScanWindow))
	for from < tail.size {
		n := int(min(tail.size-from, int64(len(buf))))
		if got, err := tail.file.ReadAt(buf[:n], from); got < n {
			if err == nil || errors.Is(err, io.EOF) {
				return io.ErrUnexpectedEOF
			}
			return l.p.ReadError(logfile.RelSegment(tail.first), from+int64(got), 0, err)
		}
		if _, err := tail.file.WriteAt(buf[:n], from); err != nil {
			return err
		}
		from += int64(n)
	}
	return nil
}

// adoptManifest opens the manifest. It compacts it unless its seals match the finished segments.
func (l *Log) adoptManifest(s *logfile.Survey, f *findings, tailFirst uint64) error {
	var err error
	if l.manifest, err = logfile.OpenManifest(s, f.seals); err != nil {
		return err
	}
	l.epoch = s.Manifest.Epoch
	_, tailSealed := s.Seals[tailFirst]
	if f.remade == 0 && s.LostSeals == 0 && !tailSealed && !l.manifest.Bloated() {
		return nil
	}
	return l.manifest.Compact()
}

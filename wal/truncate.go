package wal

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"

	"forebay/internal/base/system"
	"forebay/internal/storage/logfile"
)

// DeleteRange deletes entries lo to hi, both included. There are three cases:
//
//   - From the beginning, a compaction. The first index moves at once, but not past the floor; it
//     follows when the floor rises. Whole segments are removed in the background.
//   - From the end, a conflict. The entries go at once and durably. If one of them is applied,
//     DeleteRange returns ErrApplied.
//   - Everything, after Installed. The log is emptied, and begins after the installed snapshot.
func (l *Log) DeleteRange(lo, hi uint64) error {
	l.store.Lock()
	defer l.store.Unlock()
	if err := l.failure.get(); err != nil {
		return err
	}
	l.mu.RLock()
	closed, first, last, installed := l.closed, l.first, l.last, l.installed
	l.mu.RUnlock()
	if closed {
		return ErrClosed
	}
	lo, hi = max(lo, first), min(hi, last)
	if lo > hi {
		return nil
	}
	applied := l.applied.Load()
	switch {
	case lo == first && hi == last && installed.index > 0:
		return l.watched(func() error { return l.reset(installed) })
	case hi == last && lo > applied && (lo > first || applied > 0):
		return l.watched(func() error { return l.cut(lo - 1) })
	case lo == first:
		l.compact(hi + 1)
		return nil
	case hi == last:
		return fmt.Errorf("%w: %d to %d, applied up to %d", ErrApplied, lo, hi, applied)
	}
	return fmt.Errorf("%w: %d to %d of %d to %d", ErrRange, lo, hi, first, last)
}

// compact moves the logical first index as far as raft asks and the floor allows.
func (l *Log) compact(asked uint64) {
	l.mu.Lock()
	l.compactTo = max(l.compactTo, asked)
	moved := l.advanceLocked()
	l.mu.Unlock()
	if moved {
		l.wantTrim()
	}
}

// advanceLocked moves the first index, and reports whether it moved. The caller holds mu.
func (l *Log) advanceLocked() bool {
	first := min(l.compactTo, l.floor, l.last+1)
	if first <= l.first {
		return false
	}
	l.first = first
	l.gen++
	l.ring.cutFront(first)
	return true
}

// cut durably deletes the entries above last. The caller holds store.
func (l *Log) cut(last uint64) error {
	l.starts.forget()
	l.structure.Lock()
	defer l.structure.Unlock()
	end, at, err := l.cutPoint(last)
	if err != nil {
		return l.failure.set(err)
	}
	if err := l.lib.Close(); err != nil {
		return l.fail("closing", l.p.Segments, err)
	}
	if err := l.cutFiles(last, at, &end); err != nil {
		return l.fail("cutting the end", l.p.Dir, err)
	}
	return l.openLibrary()
}

// cutPoint returns the plan of the segment that will end the log, and its position in l.segs. The
// caller holds store and structure, so l.segs cannot change.
func (l *Log) cutPoint(last uint64) (segmentPlan, int, error) {
	at := len(l.segs) - 1
	for at > 0 && l.segs[at].first > last {
		at--
	}
	s := l.segs[at]
	p := segmentPlan{first: s.first, last: last}
	if last == l.prev.index {
		p.lastTerm = l.prev.term
	}
	if last < s.first {
		return p, at, nil
	}
	// Read the segment, because the chain and the CRC at the cut are not in memory.
	f, err := l.files.Open(l.p.Segment(s.first), os.O_RDONLY)
	if err != nil {
		return p, at, l.corrupt(s.first, -1, last, "a segment that can be opened", err.Error(), err)
	}
	defer f.Close()
	sc := logfile.NewScanner(f, s.size, s.first)
	for sc.Next <= last {
		off := sc.Off
		h, _, bad := sc.Frame()
		if bad != nil {
			return p, at, l.corrupt(s.first, bad.Offset, bad.Index, bad.Expected, bad.Found, bad.Err)
		}
		p.offsets = append(p.offsets, uint32(off))
		p.size, p.chain, p.lastCRC, p.lastTerm = sc.Off, sc.Chain, h.CRC, h.Term
	}
	return p, at, nil
}

// cutFiles runs the steps of DESIGN.md, "Cut".
func (l *Log) cutFiles(last uint64, at int, end *segmentPlan) error {
	// First hide the entries from readers.
	l.mu.Lock()
	gone := l.segs[at+1:]
	kept := l.segs[at]
	var freed int64
	for _, s := range gone {
		freed += s.size
	}
	freed += kept.size - end.size
	tailFile := l.active.file
	l.active.file = nil
	l.active = kept
	l.segs = l.segs[: at+1 : at+1]
	*kept = segment{id: l.newID(), first: end.first, last: end.last, size: end.size, before: kept.before}
	l.last, l.first, l.lastTerm = last, min(l.first, last+1), end.lastTerm
	l.compactTo = min(l.compactTo, last) // an earlier compaction must not delete the new entries
	l.gen++
	l.mu.Unlock()
	l.ring.cutBack(last)
	l.cold.remove(func(c *coldSegment) bool { return c.first >= end.first })

	err := l.manifest.Replace(func(c *logfile.Manifest, seals []logfile.Seal) []logfile.Seal {
		c.Epoch++
		c.Synced = last
		l.epoch = c.Epoch
		i := 0
		for i < len(seals) && seals[i].First < end.first {
			i++
		}
		return seals[:i]
	})
	for i := len(gone) - 1; i >= 0 && err == nil; i-- {
		if err = l.files.Remove(l.p.Segment(gone[i].first)); err == nil {
			err = l.files.SyncDir(l.p.Segments)
		}
	}
	closing := tailFile.release()
	if err == nil {
		err = closing
	}
	if err != nil {
		return err
	}
	f, err := l.files.Open(l.p.Segment(end.first), os.O_RDWR)
	if err != nil {
		return err
	}
	if err = f.Truncate(end.size); err == nil {
		err = f.Sync()
	}
	l.mu.Lock()
	kept.id = l.newID() // it will grow, so an index built meanwhile is void
	kept.file, kept.offsets, kept.chain, kept.lastCRC = newHandle(f), end.offsets, end.chain, end.lastCRC
	l.mu.Unlock()
	l.bytes.Add(-freed)
	if err == nil {
		err = l.writeMark(end)
	}
	return err
}

// reset durably empties the log, which then begins after entry before. The caller holds store.
func (l *Log) reset(before entryID) error {
	l.starts.forget()
	l.structure.Lock()
	defer l.structure.Unlock()
	if err := l.lib.Close(); err != nil {
		return l.fail("closing", l.p.Segments, err)
	}
	l.mu.Lock()
	file := l.active.file
	l.active.file = nil
	l.staleEnd = 0
	if l.last > before.index {
		l.staleEnd = l.last
	}
	l.first, l.last = before.index+1, before.index
	l.prev, l.installed, l.lastTerm = before, entryID{}, before.term
	l.compactTo = 0
	l.active = &segment{id: l.newID(), first: before.index + 1, last: before.index}
	l.segs = []*segment{l.active}
	l.removed = 0
	l.gen++
	l.mu.Unlock()
	l.bytes.Store(0)
	l.detached = nil // resetFiles removes all segments
	l.ring.clear()
	l.cold.clear()
	err := file.release()
	if err == nil {
		file, err = l.resetFiles(before)
	}
	if err != nil {
		return l.fail("emptying", l.p.Dir, err)
	}
	l.mu.Lock()
	l.active.file = file
	l.mu.Unlock()
	l.log.Info("log emptied", "dir", l.p.Dir, "first", before.index+1)
	return l.openLibrary()
}

// resetFiles runs the steps of DESIGN.md, "Reset", and returns the new segment's file. The same
// steps create a new log.
func (l *Log) resetFiles(before entryID) (*handle, error) {
	first := before.index + 1
	if err := l.manifest.Replace(func(c *logfile.Manifest, _ []logfile.Seal) []logfile.Seal {
		l.epoch = c.Epoch + 1
		*c = logfile.Manifest{
			Seq: c.Seq, Epoch: c.Epoch + 1, First: first, PrevIndex: before.index, PrevTerm: before.term,
			Synced: before.index, Resetting: true,
		}
		return nil
	}); err != nil {
		return nil, err
	}
	names, err := l.files.List(l.p.Segments)
	if err != nil {
		return nil, err
	}
	for _, e := range names {
		if _, ok := logfile.ParseSegment(e.Name()); !ok {
			continue
		}
		// A file with a bad structure may stay: see removeLeftovers.
		if err := l.files.Remove(filepath.Join(l.p.Segments, e.Name())); err != nil &&
			!errors.Is(err, system.ErrBadStructure) {
			return nil, err
		}
	}
	if l.marks == nil {
		if l.marks, err = logfile.CreateMark(l.files, l.p); err != nil {
			return nil, err
		}
	}
	f, err := l.files.Open(l.p.Segment(first), os.O_CREATE|os.O_EXCL|os.O_RDWR)
	if err != nil {
		return nil, err
	}
	if err = f.Sync(); err == nil {
		err = l.files.SyncDir(l.p.Segments)
	}
	if err == nil {
		err = l.manifest.Replace(func(c *logfile.Manifest, _ []logfile.Seal) []logfile.Seal {
			c.Resetting = false
			return nil
		})
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return newHandle(f), nil
}

var (
	_ raft.LogStore          = (*Log)(nil)
	_ raft.MonotonicLogStore = (*Log)(nil)
)

package wal

import (
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tidwall/wal"

	"forebay/internal/storage/logfile"
)

const (
	// writeBytes is about how much the library gets at a time. A large group takes several writes,
	// so the buffers stay small and are reused.
	writeBytes = 1 << 20
	// keptBuffers is the size up to which the buffer of an entry is reused.
	keptBuffers = 4 << 20
	// reopenAfter is the number of finished segments after which the library is reopened. It
	// remembers every segment until then, even the removed ones.
	reopenAfter = 4096
)

// segmentPlan is the state that a segment will have once a change is durable.
type segmentPlan struct {
	first, last uint64
	size        int64
	offsets     []uint32
	chain       uint32
	lastCRC     uint32
	lastTerm    uint64 // set only for a cut
}

// StoreLog stores one entry, as StoreLogs does.
func (l *Log) StoreLog(e *raft.Log) error { return l.StoreLogs([]*raft.Log{e}) }

// StoreLogs appends entries. When it returns nil they are durable. That takes one sync, or more if
// a segment ends. The log keeps references to the entries' Data, so the caller must not change it.
// An entry whose Extensions are "segment" starts a new segment.
//
// The entries must follow the last one, with two exceptions:
//   - An empty log begins with any index.
//   - Raft has asked to delete the whole log, and the floor has kept it. Entries beyond its end
//     then replace it, because they follow a leader's snapshot. So do entries from its first index
//     on.
//
// ErrOutOfOrder and ErrTooLarge refuse the group before anything is written. After an error of the
// system the log has failed, and every later call returns that first error.
func (l *Log) StoreLogs(logs []*raft.Log) error {
	if len(logs) == 0 {
		return nil
	}
	l.store.Lock()
	defer l.store.Unlock()
	if err := l.failure.get(); err != nil {
		return err
	}
	defer l.watch()()
	l.disk.beginStore()
	defer l.disk.endStore()
	l.priority.begin()
	defer l.priority.end()
	began := time.Now()
	if err := l.admit(logs); err != nil {
		return err
	}
	for len(logs) > 0 {
		n := untilCheckpoint(logs)
		if err := l.append(logs[:n]); err != nil {
			return err
		}
		logs = logs[n:]
	}
	l.metrics.appendSeconds.Observe(time.Since(began).Seconds())
	if l.rolls < reopenAfter || !l.structure.TryLock() {
		return nil // a trim is changing the directory; the next store reopens the library
	}
	defer l.structure.Unlock()
	return l.reopenLibrary()
}

// append durably stores admitted entries, of which only the first may be a checkpoint.
func (l *Log) append(logs []*raft.Log) error {
	ended, err := l.endSegmentBefore(logs[0])
	if err != nil {
		return err
	}
	names := &dirSyncer{sync: func() error { return l.files.SyncDir(l.p.Segments) }}
	plan, bytes, err := l.write(logs, ended, names)
	var file *handle
	if err == nil {
		file, err = l.syncWritten(plan, names)
	}
	if err != nil {
		_ = names.wait(0) // report the first error
		return l.fail("appending", l.p.Segment(plan[len(plan)-1].first), err)
	}
	if err := l.writeMark(&plan[len(plan)-1]); err != nil {
		return l.fail("writing the mark", l.p.Mark, err)
	}
	// The watch may have reported this store as hung. The process is then ending, so the
	// entries must not be acknowledged.
	if err := l.failure.get(); err != nil {
		return err
	}
	l.publish(plan, file, logs)
	l.metrics.appended.Add(float64(len(logs)))
	l.metrics.appendedBytes.Add(float64(bytes))
	return nil
}

// admit refuses entries that cannot be stored, before anything is written. If the entries replace
// the log, it cuts or resets the log first.
func (l *Log) admit(logs []*raft.Log) error {
	for i, e := range logs {
		if e.Index != logs[0].Index+uint64(i) {
			return fmt.Errorf("%w: entry %d after %d", ErrOutOfOrder, e.Index, logs[i-1].Index)
		}
		if n := len(e.Data) + len(e.Extensions); n > MaxEntry {
			return fmt.Errorf("%w: entry %d has %d bytes, but the limit is %d", ErrTooLarge, e.Index, n, MaxEntry)
		}
		if i > 0 {
			if err := checkTerm(logs[i-1].Term, e); err != nil {
				return err
			}
		}
	}
	l.mu.RLock()
	closed, first, last, prev, installed := l.closed, l.first, l.last, l.prev, l.installed
	asked, believed := l.compactTo, l.staleEnd
	l.mu.RUnlock()
	begin := logs[0].Index
	switch {
	case closed:
		return ErrClosed
	case begin == last+1 && (first <= last || installed.index != last || installed.index == 0 || installed == prev):
		return checkTerm(l.lastTerm, logs[0])
	case begin == first && asked > last && l.applied.Load() < begin:
		// Raft deleted the whole log because of a conflict, and DeleteRange took that for a
		// compaction.
		if prev.index+1 == begin {
			if err := checkTerm(prev.term, logs[0]); err != nil {
				return err
			}
		}
		return l.cut(begin - 1)
	case begin == 0 || (first <= last && (begin <= last || asked <= last)):
		return fmt.Errorf("%w: entry %d, but the log ends at entry %d", ErrOutOfOrder, begin, last)
	}
	// The log is empty, or raft asked to delete all of it and then skipped entries. The skipped
	// entries are in a leader's snapshot.
	before := entryID{index: begin - 1}
	if installed.index == before.index {
		before = installed
	} else if before.index == believed && believed > 0 {
		return fmt.Errorf("%w: entry %d, but the log starts after the snapshot at entry %d", ErrOutOfOrder,
			begin, prev.index)
	}
	if err := checkTerm(before.term, logs[0]); err != nil {
		return err
	}
	return l.reset(before)
}

// checkTerm refuses an entry whose term is below that of the entry before it. No leader has such a
// log, and Open would call it damage.
func checkTerm(term uint64, e *raft.Log) error {
	if e.Term < term {
		return fmt.Errorf("%w: entry %d has term %d, but the previous entry has term %d", ErrOutOfOrder,
			e.Index, e.Term, term)
	}
	return nil
}

// write frames the entries and gives them to the library, about writeBytes at a time. It returns
// one plan for each segment that it touched. After an error the last plan is that of the failed
// segment.
//
// The plans repeat the library's rule. A segment ends once its size reaches the limit. A reopened
// segment that is over the limit ends before the first write. ended says that the last segment
// already has an empty successor.
//
// At most one new segment waits for the directory's sync. Otherwise a power cut could keep the
// second name and lose the first. The one exception is an entry as large as a segment, written
// after a reopened segment that is over the limit.
func (l *Log) write(logs []*raft.Log, ended bool, names *dirSyncer) ([]segmentPlan, int64, error) {
	t := l.active
	p := segmentPlan{first: t.first, last: t.last, size: t.size, offsets: t.offsets, chain: t.chain, lastCRC: t.lastCRC}
	plan := make([]segmentPlan, 0, 2)
	roll := func() {
		plan = append(plan, p)
		p = segmentPlan{first: p.last + 1, last: p.last, lastCRC: p.lastCRC}
	}
	if ended || p.size > l.cfg.SegmentSize {
		roll()
	}
	synced := logfile.SyncMark{Index: t.last, Offset: t.size, CRC: t.lastCRC}
	l.batch.Clear()
	var bytes, waiting int64
	flush := func() error {
		if waiting == 0 {
			return nil
		}
		l.buffer.lend(waiting)
		waiting = 0
		return l.lib.WriteBatch(l.batch)
	}
	for i, e := range logs {
		var crc uint32
		if p.size+logfile.DiskSize(len(e.Data)+len(e.Extensions)) >= l.cfg.SegmentSize && len(plan) > 0 && i > 0 {
			if err := flush(); err != nil {
				return append(plan, p), bytes, err
			}
			if err := names.wait(len(plan)); err != nil {
				return append(plan, p), bytes, err
			}
		}
		l.scratch, crc = logfile.AppendFrame(l.scratch[:0], e, synced)
		l.batch.Write(e.Index, l.scratch)
		n := logfile.DiskSize(len(e.Data) + len(e.Extensions))
		p.offsets = append(p.offsets, uint32(p.size))
		p.size += n
		p.last, p.chain, p.lastCRC = e.Index, logfile.Chain(p.chain, crc), crc
		bytes += n
		waiting += n
		if waiting >= writeBytes || i == len(logs)-1 {
			if err := flush(); err != nil {
				return append(plan, p), bytes, err
			}
		}
		if cap(l.scratch) > keptBuffers {
			l.batch, l.scratch = new(wal.Batch), nil
		}
		if p.size >= l.cfg.SegmentSize {
			roll()
		}
		if waiting == 0 { // the library has created the successor of each ended segment
			names.begin(len(plan))
		}
	}
	return append(plan, p), bytes, nil
}

// syncWritten makes the library's writes durable, and checks the sizes against the plan. If a
// segment has ended, it returns the file of the new last segment.
func (l *Log) syncWritten(plan []segmentPlan, names *dirSyncer) (*handle, error) {
	tail, end := l.active.file, &plan[len(plan)-1]
	if len(plan) == 1 {
		if err := l.sync(tail); err != nil {
			return nil, err
		}
		return nil, checkSize(tail, end.size)
	}
	if err := checkSize(tail, plan[0].size); err != nil {
		return nil, err
	}
	f, err := l.files.Open(l.p.Segment(end.first), os.O_RDWR)
	if err != nil {
		return nil, err
	}
	file := newHandle(f)
	// The library has synced every segment that it ended. The last segment and the directory are
	// synced in parallel. Either may survive a crash alone, because both are above the mark.
	names.begin(len(plan) - 1)
	if end.size > 0 {
		err = l.sync(file)
	}
	if err == nil {
		err = checkSize(file, end.size)
	}
	if err == nil {
		err = names.wait(len(plan) - 1)
	}
	for i := range plan[:len(plan)-1] {
		if err == nil {
			err = l.manifest.AppendSeal(logfile.Seal{First: plan[i].first, Last: plan[i].last, Size: plan[i].size, Chain: plan[i].chain})
		}
	}
	if err != nil {
		return nil, errors.Join(err, file.release())
	}
	return file, nil
}

func (l *Log) sync(f *handle) error {
	began := time.Now()
	l.priority.end()
	err := f.Sync()
	l.priority.begin()
	l.metrics.syncSeconds.Observe(time.Since(began).Seconds())
	return err
}

func checkSize(f File, want int64) error {
	got, err := f.Size()
	if err == nil && got != want {
		return fmt.Errorf("segment has %d bytes after the write, expected %d", got, want)
	}
	return err
}

// writeMark records that everything up to the end of p is synced.
func (l *Log) writeMark(p *segmentPlan) error {
	return l.marks.Write(logfile.Mark{
		Epoch: l.epoch, Index: p.last, Segment: p.first, Offset: p.size, CRC: p.lastCRC,
	})
}

// publish makes durable entries visible to readers.
func (l *Log) publish(plan []segmentPlan, file *handle, logs []*raft.Log) {
	l.ring.push(logs)
	var old *handle                 // evicted from the cold cache
	defer func() { old.giveUp() }() // runs after mu is unlocked
	l.mu.Lock()
	defer l.mu.Unlock()
	var grown int64
	for i := range plan {
		p := &plan[i]
		if i > 0 {
			l.active = &segment{id: l.newID(), first: p.first, last: p.last, before: l.active.before + l.active.size}
			l.segs = append(l.segs, l.active)
		}
		t := l.active
		grown += p.size - t.size
		t.last, t.size, t.chain, t.lastCRC = p.last, p.size, p.chain, p.lastCRC
		switch {
		case i == len(plan)-1:
			t.offsets = p.offsets
			if file != nil {
				t.file = file
			}
		case t.file != nil:
			old = l.cold.put(t.id, t.first, t.file, p.offsets)
			t.file, t.offsets = nil, nil
		}
	}
	l.rolls += len(plan) - 1
	l.last, l.lastTerm = logs[len(logs)-1].Index, logs[len(logs)-1].Term
	l.installed = entryID{}
	l.bytes.Add(grown)
}

// reopenLibrary closes and opens the library. The caller holds store and structure.
func (l *Log) reopenLibrary() error {
	if err := l.lib.Close(); err != nil {
		return l.fail("closing", l.p.Segments, err)
	}
	return l.openLibrary()
}

// openLibrary opens the library and checks that it sees the same last entry as we do.
func (l *Log) openLibrary() error {
	lib, err := wal.Open(l.p.Segments, &wal.Options{
		NoSync: true, SegmentSize: int(l.cfg.SegmentSize), SegmentCacheSize: 1, NoCopy: true, AllowEmpty: true,
		DirPerms: 0o750, FilePerms: 0o640,
	})
	if err != nil {
		l.lib = nopLibrary{}
		return l.fail("opening", l.p.Segments, err)
	}
	l.lib, l.rolls = lib, 0
	l.buffer.opened(lib, int(l.cfg.SegmentSize))
	last, err := lib.LastIndex()
	if err == nil && last != l.active.last {
		err = fmt.Errorf("the segment library reports entries up to %d, expected %d", last, l.active.last)
	}
	if err != nil {
		return l.fail("opening", l.p.Segments, err)
	}
	return nil
}

// nopLibrary stands in for a library that could not be opened. The log has failed by then, and
// writes no more.
type nopLibrary struct{}

func (nopLibrary) WriteBatch(*wal.Batch) error { return ErrClosed }

func (nopLibrary) Close() error { return nil }

package wal

import (
	"errors"
	"fmt"
	"io"
	"runtime"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"forebay/internal/storage/logfile"
)

// handle is an open file that is closed when its last user releases it.
type handle struct {
	File
	users atomic.Int32
}

func newHandle(f File) *handle {
	h := &handle{File: f}
	h.users.Store(1)
	return h
}

// retain adds a user. The caller must know that the file still has one.
func (h *handle) retain() *handle {
	h.users.Add(1)
	return h
}

func (h *handle) release() error {
	if h.users.Add(-1) > 0 {
		return nil
	}
	return h.Close()
}

// giveUp releases a file that may be nil. It ignores the error, because nothing unsynced was
// written through the file.
func (h *handle) giveUp() {
	if h != nil {
		_ = h.release()
	}
}

// GetLog fills out with entry index, or returns raft.ErrLogNotFound. The newest entries come from
// memory. Others are read from disk into a new buffer and checked. The caller must not change
// out.Data. Damage is a *CorruptError, and fails the log.
func (l *Log) GetLog(index uint64, out *raft.Log) error {
	return l.ReadLog(index, out, nil)
}

// ReadLog is GetLog with a reusable buffer, which grows as needed. out.Data lies in *buf, so the
// caller may change it, and out is valid only until *buf is used again. With a nil buf it is GetLog.
// Concurrent calls need separate buffers.
func (l *Log) ReadLog(index uint64, out *raft.Log, buf *[]byte) error {
	// A reader that never blocks would keep its processor for 10 ms, even from a writer that
	// returns from its sync.
	runtime.Gosched()
	if l.ring.get(index, out) {
		if buf != nil {
			*buf = append((*buf)[:0], out.Data...)
			out.Data = *buf
		}
		return nil
	}
	if buf == nil {
		buf = new([]byte)
	}
	l.metrics.coldReads.Inc()
	defer l.watch()()
	for {
		sp, err := l.locate(index, out)
		if err != nil || sp.file == nil {
			return err
		}
		err = l.readFrame(sp, buf, out)
		sp.file.giveUp()
		if err == nil {
			return nil
		}
		if l.generation() == sp.gen {
			return l.failure.set(err)
		} // otherwise the log changed during the read: try again
	}
}

// span is the position of a frame. Its receiver must release the file.
type span struct {
	file     *handle
	segment  uint64
	index    uint64
	off, end int64
	gen      uint64
}

func (l *Log) generation() uint64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.gen
}

// locate finds the frame of entry index. For the entry before the log's beginning it fills out
// itself, and returns no file.
func (l *Log) locate(index uint64, out *raft.Log) (span, error) {
	for {
		l.mu.RLock()
		if l.closed {
			l.mu.RUnlock()
			return span{}, ErrClosed
		}
		// Raft asks for the term of the entry before the beginning. Entry 1 is excluded, because
		// raft would also send it to followers, and we do not have its data.
		if index == l.prev.index && index+1 == l.first && index > 1 && l.prev.term > 0 {
			*out = raft.Log{Index: index, Term: l.prev.term, Type: raft.LogNoop}
			l.mu.RUnlock()
			return span{}, nil
		}
		if index < l.first || index > l.last {
			l.mu.RUnlock()
			return span{}, raft.ErrLogNotFound
		}
		s := l.findSegment(index)
		sp := span{segment: s.first, index: index, gen: l.gen}
		if s.file != nil {
			sp.off, sp.end = bounds(s.offsets, s.size, index-s.first)
			sp.file = s.file.retain()
			l.mu.RUnlock()
			return sp, nil
		}
		id, first, last, size := s.id, s.first, s.last, s.size
		l.mu.RUnlock()
		c, err := l.cold.get(id, first, func(c *coldSegment) error { return l.index(c, last, size) })
		if err == nil {
			sp.off, sp.end = bounds(c.offsets, size, index-first)
			sp.file = c.file
			return sp, nil
		}
		if l.generation() == sp.gen {
			return span{}, l.failure.set(err)
		}
	}
}

// bounds returns where the i-th entry begins and ends.
func bounds(offsets []uint32, size int64, i uint64) (off, end int64) {
	end = size
	if i+1 < uint64(len(offsets)) {
		end = int64(offsets[i+1])
	}
	return int64(offsets[i]), end
}

// corrupt returns a *CorruptError, unless err says that the system refused the read.
func (l *Log) corrupt(segment uint64, off int64, index uint64, expected, found string, err error) error {
	if err != nil {
		return l.p.ReadError(logfile.RelSegment(segment), off, index, err)
	}
	return &CorruptError{Dir: l.p.Dir, Segment: logfile.RelSegment(segment), Offset: off, Index: index, Expected: expected, Found: found}
}

// readFrame reads one frame into *into, and checks all of it.
func (l *Log) readFrame(sp span, into *[]byte, out *raft.Log) error {
	leave := l.cold.enter()
	defer func() { leave() }()
	l.priority.yield()
	if n := int(sp.end - sp.off); cap(*into) < n {
		*into = make([]byte, n)
	} else {
		*into = (*into)[:n]
	}
	buf := *into
	var err error
	n, known := logfile.ReadCached(sp.file.File, buf, sp.off)
	switch {
	case !known:
		n, err = sp.file.ReadAt(buf, sp.off)
	case n < len(buf):
		leave() // waiting for the disk needs no processor
		l.disk.read(func() { n, err = sp.file.ReadAt(buf, sp.off) })
		leave = l.cold.enter()
	}
	if n < len(buf) {
		if err == nil || errors.Is(err, io.EOF) {
			return l.corrupt(sp.segment, sp.off, sp.index, fmt.Sprintf("a frame of %d bytes", len(buf)),
				fmt.Sprintf("the end of the file after %d bytes", n), nil)
		}
		return l.corrupt(sp.segment, sp.off, sp.index, "readable bytes", err.Error(), err)
	}
	// Check this one frame, without regard to its neighbours.
	sc := logfile.ScanBytes(buf, sp.index)
	h, body, bad := sc.Frame()
	if bad == nil && sc.Off != int64(len(buf)) {
		bad = &logfile.BadFrame{Index: sp.index, Expected: fmt.Sprintf("a frame of %d bytes",
			len(buf)), Found: fmt.Sprintf("a frame of %d bytes", sc.Off)}
	}
	if bad != nil {
		return l.corrupt(sp.segment, sp.off+bad.Offset, bad.Index, bad.Expected, bad.Found, bad.Err)
	}
	h.Entry(body, out)
	return nil
}

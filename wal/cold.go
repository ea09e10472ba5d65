package wal

import (
	"fmt"
	"os"
	"runtime"
	"sync"

	"forebay/internal/storage/logfile"
)

// coldSegments is how many finished segments stay open with their index of offsets. An index takes
// 4 bytes per entry.
const coldSegments = 16

// coldSegment is a finished segment that is being read.
type coldSegment struct {
	id, first uint64
	file      *handle
	offsets   []uint32
	used      uint64
	once      sync.Once
	err       error
	// The cache's lock guards both. ready: the segment is indexed. out: it has left the cache.
	ready, out bool
}

// coldCache keeps the segments that were read last. It is safe for concurrent use. Only the
// readers of a segment wait while it is indexed. The lock is never held across a system call.
type coldCache struct {
	mu    sync.Mutex
	clock uint64
	items []*coldSegment

	made  sync.Once
	turns chan struct{}
}

// enter waits until fewer than half of the processors copy and check frames. Cold readers are many
// and can wait. The one writer needs a processor as soon as its sync returns.
func (c *coldCache) enter() (leave func()) {
	c.made.Do(func() { c.turns = make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2)) })
	c.turns <- struct{}{}
	return func() { <-c.turns }
}

// get returns the segment, indexed, with its file retained for the caller.
func (c *coldCache) get(id, first uint64, index func(*coldSegment) error) (*coldSegment, error) {
	for {
		item := c.item(id, first)
		item.once.Do(func() { c.fill(item, index) })
		if item.err != nil {
			c.remove(func(s *coldSegment) bool { return s == item })
			return nil, item.err
		}
		c.mu.Lock()
		if !item.out {
			item.file.retain()
			c.mu.Unlock()
			return item, nil
		}
		c.mu.Unlock() // it was evicted meanwhile: try again
	}
}

// fill indexes the segment. It releases the file if the segment was evicted meanwhile.
func (c *coldCache) fill(item *coldSegment, index func(*coldSegment) error) {
	item.err = index(item)
	c.mu.Lock()
	item.ready = true
	out := item.out
	c.mu.Unlock()
	if out {
		item.file.giveUp()
	}
}

func (c *coldCache) item(id, first uint64) *coldSegment {
	c.mu.Lock()
	for _, s := range c.items {
		if s.id == id {
			c.clock++
			s.used = c.clock
			c.mu.Unlock()
			return s
		}
	}
	item := &coldSegment{id: id, first: first}
	old := c.addLocked(item)
	c.mu.Unlock()
	old.giveUp()
	return item
}

// put adds a segment that has just been finished, with its index and file. It may return the file
// of an evicted segment. The caller releases that file once it holds no lock.
func (c *coldCache) put(id, first uint64, file *handle, offsets []uint32) (old *handle) {
	item := &coldSegment{id: id, first: first, file: file, offsets: offsets, ready: true}
	item.once.Do(func() {})
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.addLocked(item)
}

// addLocked adds a segment. It returns the file to release if it had to evict another.
func (c *coldCache) addLocked(item *coldSegment) (old *handle) {
	c.clock++
	item.used = c.clock
	if len(c.items) < coldSegments {
		c.items = append(c.items, item)
		return nil
	}
	oldest := 0
	for i, s := range c.items {
		if s.used < c.items[oldest].used {
			oldest = i
		}
	}
	old = c.items[oldest].outLocked()
	c.items[oldest] = item
	return old
}

// outLocked marks the segment as evicted, and returns the file to release. It returns nil while
// the segment is being indexed, because fill then releases the file.
func (s *coldSegment) outLocked() *handle {
	s.out = true
	if !s.ready {
		return nil
	}
	return s.file
}

func (c *coldCache) remove(which func(*coldSegment) bool) {
	var old []*handle
	c.mu.Lock()
	kept := c.items[:0]
	for _, s := range c.items {
		if which(s) {
			old = append(old, s.outLocked())
			continue
		}
		kept = append(kept, s)
	}
	clear(c.items[len(kept):])
	c.items = kept
	c.mu.Unlock()
	for _, file := range old {
		file.giveUp()
	}
}

func (c *coldCache) clear() { c.remove(func(*coldSegment) bool { return true }) }

// index opens a finished segment and finds its entries.
func (l *Log) index(c *coldSegment, last uint64, size int64) error {
	f, err := l.files.Open(l.p.Segment(c.first), os.O_RDONLY)
	if err != nil {
		return l.corrupt(c.first, -1, c.first, "a segment that can be opened", err.Error(), err)
	}
	scan := func() { c.offsets, err = l.offsets(f, c.first, last, size) }
	// If the first byte is in the page cache, the rest probably is, too.
	if n, known := logfile.ReadCached(f, make([]byte, 1), 0); known && n == 0 {
		l.disk.read(scan)
	} else {
		scan()
	}
	if err != nil {
		f.Close()
		return err
	}
	c.file = newHandle(f)
	return nil
}

// offsets reads the headers of a finished segment, and returns where each frame begins.
func (l *Log) offsets(f File, first, last uint64, size int64) ([]uint32, error) {
	sc := logfile.NewScanner(f, size, first)
	sc.HeadersOnly = true
	offsets := make([]uint32, 0, last-first+1)
	for !sc.Done() {
		at := sc.Off
		if _, _, bad := sc.Frame(); bad != nil {
			return nil, l.corrupt(first, bad.Offset, bad.Index, bad.Expected, bad.Found, bad.Err)
		}
		offsets = append(offsets, uint32(at))
	}
	if sc.Next != last+1 {
		return nil, l.corrupt(first, sc.Off, sc.Next, fmt.Sprintf("entries up to %d", last),
			fmt.Sprintf("the end of the segment after entry %d", sc.Next-1), nil)
	}
	return offsets, nil
}

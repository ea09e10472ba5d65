package wal

import "time"

// removalRate limits removal while the log is storing, in bytes per second: one segment of 4 MiB
// every 8 ms. Removing many files at once is one large change of the file system, and the next
// sync would wait for it. A log that grows faster fills up; stores then pause, and the limit
// lifts.
const removalRate = 512 << 20

func (l *Log) wantTrim() {
	select {
	case l.trimWanted <- struct{}{}:
	default: // a trim is requested already
	}
}

// trimLoop trims on request, until Close.
func (l *Log) trimLoop() {
	for {
		select {
		case <-l.stop:
			return
		case <-l.trimWanted:
			if err := l.trim(); err != nil {
				_ = l.fail("trimming", l.p.Dir, err)
				return
			}
			l.uncache(stillCached)
		}
	}
}

// trim removes the finished segments below the first index. While the log is storing it pauses
// after each segment, without holding a lock.
func (l *Log) trim() error {
	err := l.detach()
	for err == nil {
		var freed int64
		if freed, err = l.removeOldest(); freed == 0 {
			break
		}
		l.disk.pause(time.Duration(freed) * time.Second / removalRate)
	}
	return err
}

// detach durably takes the finished segments below the first index out of the log. Their files are
// then leftovers.
func (l *Log) detach() error {
	l.structure.Lock()
	defer l.structure.Unlock()
	if l.failure.get() != nil {
		return nil
	}
	l.mu.RLock()
	n := 0
	for n < len(l.segs)-1 && l.segs[n].last < l.first {
		n++
	}
	gone, first := l.segs[:n:n], l.segs[n].first
	l.mu.RUnlock()
	if n == 0 {
		return nil
	}
	if err := l.watched(func() error { return l.manifest.SetFirst(first) }); err != nil {
		return err
	}
	l.mu.Lock()
	l.segs = append([]*segment(nil), l.segs[n:]...)
	l.gen++
	l.mu.Unlock()
	l.cold.remove(func(c *coldSegment) bool { return c.first < first })
	l.detached = append(l.detached, gone...)
	return nil
}

// removeOldest removes the oldest detached file and returns its size, or 0 if there is none. After
// the last file it syncs the directory.
func (l *Log) removeOldest() (int64, error) {
	l.structure.Lock()
	defer l.structure.Unlock()
	if len(l.detached) == 0 || l.failure.get() != nil {
		return 0, nil
	}
	s := l.detached[0]
	if err := l.watched(func() error { return l.files.Remove(l.p.Segment(s.first)) }); err != nil {
		return 0, err
	}
	l.detached = l.detached[1:]
	l.mu.Lock()
	l.removed += s.size
	l.bytes.Add(-s.size)
	l.mu.Unlock()
	if len(l.detached) > 0 {
		return s.size, nil
	}
	if err := l.watched(func() error { return l.files.SyncDir(l.p.Segments) }); err != nil {
		return 0, err
	}
	if l.manifest.Bloated() {
		// Compacting is optional. A full disk may have no room for it, and that is no failure.
		if err := l.watched(l.manifest.Compact); err != nil {
			l.log.Warn("failed to compact the log's manifest", "dir", l.p.Dir, "error", err)
		}
	}
	return s.size, nil
}

// stillCached is how many bytes at the log's end always stay in the page cache. A restart reads
// the entries after the newest snapshot, and a follower that was briefly away reads those it
// missed.
const stillCached = 256 << 20

// uncache evicts finished segments below SetRead's index from the page cache. still is how many
// bytes at the log's end stay cached. Segments that were read before Open are skipped. Without
// eviction, data that is read only once would push out pages that others need. The kernel also
// writes to recycled pages faster than to new ones.
func (l *Log) uncache(still int64) {
	files, can := l.files.(evicter)
	read := l.read.Load()
	if !can || l.uncached == 0 {
		l.uncached = read
		return
	}
	l.mu.RLock()
	var done []uint64
	end := l.segs[len(l.segs)-1].before
	for s := l.findSegment(max(l.uncached, l.segs[0].first)); s.last < read && s.before < end &&
		end-s.before >= still; s = l.findSegment(l.uncached) {
		done = append(done, s.first)
		l.uncached = s.last + 1
	}
	l.mu.RUnlock()
	for _, first := range done {
		files.Evict(l.p.Segment(first))
	}
}

// evicter is a file layer that can drop a file from the page cache.
type evicter interface{ Evict(name string) }

package wal

import (
	"errors"
	"os"
	"syscall"

	"github.com/hashicorp/raft"

	"forebay/internal/base/checkpoint"
)

func isCheckpoint(e *raft.Log) bool { return string(e.Extensions) == checkpoint.Extension }

// untilCheckpoint counts the entries before the next checkpoint. The first entry always counts.
func untilCheckpoint(logs []*raft.Log) int {
	n := 1
	for n < len(logs) && !isCheckpoint(logs[n]) {
		n++
	}
	return n
}

// endSegmentBefore gives the last segment an empty successor if e is a checkpoint, and reports
// whether it did. The library cannot end a segment early, but it appends to the last file that it
// finds when it is opened. The caller holds store, so the last segment is synced.
func (l *Log) endSegmentBefore(e *raft.Log) (ended bool, err error) {
	if !isCheckpoint(e) || l.active.size == 0 {
		return false, nil
	}
	l.structure.Lock()
	defer l.structure.Unlock()
	path := l.p.Segment(e.Index)
	f, err := l.files.Open(path, os.O_CREATE|os.O_EXCL|os.O_RDWR)
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		// The entry may still fit into the last segment, and a later one may release space.
		l.log.Warn("failed to start a log segment at a checkpoint; released records stay on this disk until a later checkpoint",
			"dir", l.p.Dir, "error", err)
		return false, nil
	}
	if err == nil {
		err = f.Close()
	}
	if err != nil {
		return false, l.fail("starting a segment", path, err)
	}
	return true, l.reopenLibrary()
}

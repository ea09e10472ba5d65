package wal

import (
	"errors"
	"strings"
	"testing"

	"forebay/internal/storage/logfile/logtest"
)

// TestAFallingTermIsRefused: no leader has such a log, and Open would call it damage.
func TestAFallingTermIsRefused(t *testing.T) {
	cfg := testConfig(t.TempDir())
	l := mustOpen(t, cfg)
	refused := func(when string, index, term uint64) {
		t.Helper()
		before := l.Stats()
		// The term falls at the first entry of a group, or within the group.
		for _, group := range [][2]uint64{{term, term}, {term + 1, term}} {
			logs := logtest.Entries(index, index+1, group[0], 10)
			logs[1].Term = group[1]
			if group[0] > term {
				logs[0].Term = 99
			}
			if err := l.StoreLogs(logs); !errors.Is(err, ErrOutOfOrder) || !strings.Contains(err.Error(), "but the previous entry has term") {
				t.Errorf("%s: an entry of term %d ended with: %v", when, term, err)
			}
		}
		if after := l.Stats(); after != before || l.Err() != nil {
			t.Errorf("%s: the log was changed: %+v, then %+v, %v", when, before, after, l.Err())
		}
	}
	logtest.Fill(t, l, 1, 40, 2, 300)
	logtest.Fill(t, l, 41, 60, 5, 300)
	refused("behind the last entry", 61, 4)
	for _, last := range []uint64{50, 40, 1} { // the end of term 5 is cut, then all of it
		if err := l.DeleteRange(last+1, 60); err != nil {
			t.Fatal(err)
		}
		term := uint64(2)
		if last > 40 {
			term = 5
		}
		refused("after a cut", last+1, term-1)
		logtest.MustClose(t, l)
		l = mustOpen(t, cfg)
		refused("after a cut and an open", last+1, term-1)
	}
	logtest.Fill(t, l, 2, 3, 2, 300)                         // term 2 is accepted again
	for ended := false; !ended; ended = l.active.size == 0 { // until a segment ends
		logtest.Fill(t, l, l.last+1, l.last+1, 3, 10)
	}
	logtest.MustClose(t, l)
	l = mustOpen(t, cfg)
	refused("after an open with an empty segment", l.last+1, 2)

	l.Installed(200, 7)
	if err := l.DeleteRange(1, l.last); err != nil {
		t.Fatal(err)
	}
	refused("after an installed snapshot", 201, 6)
	logtest.MustClose(t, l)
	cfg.SnapshotIndex, cfg.SnapshotTerm = 200, 7
	l = mustOpen(t, cfg)
	refused("after an installed snapshot and an open", 201, 6)
	l.Installed(300, 9)
	refused("after one that found an empty log", 301, 8)
	logtest.Fill(t, l, 301, 310, 9, 300)
	logtest.WantEntries(t, l, 301, 310, 9, 300)
}

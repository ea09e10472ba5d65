package wal

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"forebay/internal/storage/logfile"
	"forebay/internal/storage/logfile/logtest"
)

// tailImage is a log of 20 entries in one segment, and the bytes around its end.
type tailImage struct {
	cfg            Config
	segment        string
	whole          []byte
	start19, end19 int // bytes of entry 19; entry 20 follows
	markOf         map[uint64][]byte
}

const tailEntrySize = 40

// newTailImage stores 18 entries, then 19 and 20 in one group or in two, and
// remembers the mark after each.
func newTailImage(t *testing.T, together bool) *tailImage {
	t.Helper()
	cfg := testConfig(t.TempDir())
	cfg.Files = logtest.QuickFiles{}
	l := mustOpen(t, cfg)
	im := &tailImage{cfg: cfg, segment: logtest.SegmentFiles(t, cfg.Dir)[0], markOf: map[uint64][]byte{}}
	mark := func(n uint64) { im.markOf[n] = logtest.ReadFile(t, logfile.PathsOf(cfg.Dir).Mark) }
	logtest.MustStore(t, l, logtest.Entries(1, 18, 1, tailEntrySize)...)
	mark(18)
	if together {
		logtest.MustStore(t, l, logtest.Entries(19, 20, 1, tailEntrySize)...)
	} else {
		logtest.MustStore(t, l, logtest.Entry(19, 1, tailEntrySize))
		mark(19)
		logtest.MustStore(t, l, logtest.Entry(20, 1, tailEntrySize))
	}
	mark(20)
	logtest.MustClose(t, l)
	im.whole = logtest.ReadFile(t, im.segment)
	n := int(logfile.DiskSize(tailEntrySize))
	im.start19, im.end19 = len(im.whole)-2*n, len(im.whole)-n
	return im
}

// put writes the segment, and a mark that names synced as the last synced entry.
func (im *tailImage) put(t *testing.T, segment []byte, synced uint64) {
	t.Helper()
	logtest.PutFile(t, im.segment, segment)
	logtest.PutFile(t, logfile.PathsOf(im.cfg.Dir).Mark, im.markOf[synced])
}

// wantTorn opens the log. The log must hold exactly the entries 1 to last, and must still work.
func (im *tailImage) wantTorn(t *testing.T, last uint64, torn bool) {
	t.Helper()
	l, err := Open(im.cfg)
	if err != nil {
		t.Fatalf("torn tail was not cut back: %v", err)
	}
	defer logtest.MustClose(t, l)
	if got := l.Stats().TornBytes > 0; got != torn {
		t.Fatalf("a torn tail was found: %v, want %v", got, torn)
	}
	logtest.WantEntries(t, l, 1, last, 1, tailEntrySize)
	logtest.MustStore(t, l, logtest.Entry(last+1, 1, tailEntrySize))
	logtest.WantEntries(t, l, 1, last+1, 1, tailEntrySize)
}

// TestTornOrCorrupt cuts and flips every byte of the last two entries. Above the mark that is
// a torn tail, at or below it corruption (FAULTS 7 and 11).
func TestTornOrCorrupt(t *testing.T) {
	for _, together := range []bool{true, false} {
		im := newTailImage(t, together)
		t.Run(fmt.Sprintf("together=%v/cut", together), func(t *testing.T) {
			for at := im.start19; at < len(im.whole); at++ {
				last := uint64(18)
				if at >= im.end19 {
					last = 19
				}
				im.put(t, im.whole[:at], 18)
				im.wantTorn(t, last, at != im.start19 && at != im.end19)
				im.put(t, im.whole[:at], 20)
				if d := wantDamage(t, im.cfg); d.Index != last+1 {
					t.Fatalf("cut at %d: damage at entry %d, want %d: %v", at, d.Index, last+1, d)
				}
			}
		})
		t.Run(fmt.Sprintf("together=%v/flip", together), func(t *testing.T) {
			for at := im.start19; at < len(im.whole); at++ {
				bad, last := append([]byte(nil), im.whole...), uint64(18)
				bad[at] ^= 1 << (at % 8)
				if at >= im.end19 {
					last = 19
				}
				im.put(t, bad, 20)
				if d := wantDamage(t, im.cfg); d.Index != last+1 || d.Offset < int64(im.start19) {
					t.Fatalf("flip at %d: damage at entry %d, byte %d: %v", at, d.Index, d.Offset, d)
				}
				im.put(t, bad, 18)
				if !together && last == 18 {
					// Entry 20 records that entry 19 was synced. By the old mark alone, entry 19
					// would count as torn.
					if d := wantDamage(t, im.cfg); d.Index != 19 {
						t.Fatalf("flip at %d: damage at entry %d, want 19: %v", at, d.Index, d)
					}
					continue
				}
				im.wantTorn(t, last, true)
			}
		})
	}
}

func TestZerosAtTheTailAreNoEntries(t *testing.T) {
	im := newTailImage(t, true)
	for _, zeros := range []int{1, 2, 63, 64, 65, 4096, 1 << 20} {
		im.put(t, append(append([]byte(nil), im.whole...), make([]byte, zeros)...), 20)
		im.wantTorn(t, 20, true)
		// The last two were never synced, and their pages were not written.
		im.put(t, append(append([]byte(nil), im.whole[:im.start19]...), make([]byte, zeros)...), 18)
		im.wantTorn(t, 18, true)
		// The same entries were synced, so this is damage and not a torn tail.
		im.put(t, append(append([]byte(nil), im.whole[:im.start19]...), make([]byte, zeros)...), 20)
		if d := wantDamage(t, im.cfg); d.Index != 19 {
			t.Fatalf("%d zeros: %v", zeros, d)
		}
	}
}

// TestPagesInAnyOrder tears a group of many entries at each sector in turn. That sector holds
// zeros, and the later ones are intact.
func TestPagesInAnyOrder(t *testing.T) {
	cfg := testConfig(t.TempDir())
	cfg.Files, cfg.SegmentSize = logtest.QuickFiles{}, 1<<20
	l := mustOpen(t, cfg)
	logtest.MustStore(t, l, logtest.Entries(1, 10, 1, 300)...)
	mark := logtest.ReadFile(t, logfile.PathsOf(cfg.Dir).Mark)
	from := l.Bytes()
	logtest.MustStore(t, l, logtest.Entries(11, 60, 1, 300)...)
	logtest.MustClose(t, l)
	segment := logtest.SegmentFiles(t, cfg.Dir)[0]
	whole := logtest.ReadFile(t, segment)
	const sector = 512
	for at := (from/sector + 1) * sector; at+sector < int64(len(whole)); at += sector {
		bad := append([]byte(nil), whole...)
		clear(bad[at : at+sector])
		logtest.PutFile(t, segment, bad)
		logtest.PutFile(t, logfile.PathsOf(cfg.Dir).Mark, mark)
		l := mustOpen(t, cfg)
		last := uint64(at / logfile.DiskSize(300)) // the entry before the first one that was hit
		logtest.WantEntries(t, l, 1, last, 1, 300)
		logtest.MustClose(t, l)
	}
}

// TestUnsyncedTailIsWrittenAgain: frames above the mark may be in the page cache
// alone after a failed sync, so open writes them once more.
func TestUnsyncedTailIsWrittenAgain(t *testing.T) {
	im := newTailImage(t, true)
	im.put(t, im.whole, 18)
	var wrote, synced int
	im.cfg.Files = &logtest.HookedFiles{Files: logtest.QuickFiles{}, Before: func(op, name string) error {
		if filepath.Base(filepath.Dir(name)) == logfile.SegmentsDir {
			switch op {
			case "write":
				wrote++
			case "sync":
				if wrote == 0 {
					return errors.New("synced before it was written again")
				}
				synced++
			}
		}
		return nil
	}}
	l := mustOpen(t, im.cfg)
	if wrote == 0 || synced == 0 {
		t.Fatalf("the tail above the mark was written %d times and synced %d times", wrote, synced)
	}
	logtest.WantEntries(t, l, 1, 20, 1, tailEntrySize)
	logtest.MustClose(t, l)
	if err := os.Truncate(im.segment, int64(im.start19)); err != nil {
		t.Fatal(err)
	}
	// Open has moved the mark, so the entries that it kept now count as synced.
	wantRefused(t, im.cfg)
}

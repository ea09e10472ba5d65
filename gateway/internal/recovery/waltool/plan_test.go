package waltool

import (
	"errors"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"

	"forebay/internal/storage/logfile"
	"forebay/internal/storage/repair"
	"forebay/wal"
)

// TestWhereTheEndIsKnown: after a power cut the mark may be old, so the number of entries in an
// unreadable end is unknown.
func TestWhereTheEndIsKnown(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "lanes", "0")
	log, err := wal.Open(wal.Config{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	for i := range uint64(10) {
		err = errors.Join(err, log.StoreLog(&raft.Log{Index: i + 1, Term: 1, Type: raft.LogNoop}))
	}
	if err := errors.Join(err, log.Close()); err != nil {
		t.Fatal(err)
	}
	lane, err := OpenLane(dir)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		damage  logfile.CorruptError
		unknown bool
	}{
		"a bad entry":                    {logfile.CorruptError{Segment: "log/1", Index: 7}, false},
		"a bad end":                      {logfile.CorruptError{Segment: "log/1", Index: 21}, false},
		"an entry that cannot be read":   {logfile.CorruptError{Segment: "log/1", Index: 7, Err: syscall.EIO}, false},
		"an end that cannot be read":     {logfile.CorruptError{Segment: "log/1", Index: 21, Err: syscall.EIO}, true},
		"a mark that is not a whole one": {logfile.CorruptError{Segment: "mark"}, true},
	} {
		p := &repairPlan{lane: lane, report: &repair.Report{First: 1, Last: 20, Damage: []*logfile.CorruptError{&c.damage}}}
		p.findEnd()
		if p.end != 20 || p.endUnknown != c.unknown {
			t.Errorf("%s: the log ends with %d, perhaps later: %t", name, p.end, p.endUnknown)
		}
	}
}

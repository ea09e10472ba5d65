package state

import (
	"errors"
	"strings"
	"testing"
)

func TestParseVersion(t *testing.T) {
	for text, want := range map[string]Version{
		"0.1": 1, "0.2.0": 2, "1.12.3-rc1": 1<<16 | 12, "2.0-dev": 2 << 16,
	} {
		if v, err := ParseVersion(text); err != nil || v != want {
			t.Errorf("%q is %v, %v", text, v, err)
		}
	}
	for _, text := range []string{"", "1", "x.y", "-1.2"} {
		if v, err := ParseVersion(text); err == nil {
			t.Errorf("%q is %v", text, v)
		}
	}
}

// TestAgreedVersion: the agreed version is the newest that all members know. It never falls.
func TestAgreedVersion(t *testing.T) {
	for _, tt := range []struct {
		name     string
		recorded Version
		members  []Version
		want     Version
	}{
		{"nobody known", 2, nil, 2},
		{"one left behind", 1, []Version{2, 1, 2}, 1},
		{"all there", 1, []Version{2, 2, 3}, 2},
		{"an older node came", 2, []Version{2, 1}, 2},
		{"another major version", 9, []Version{1 << 16, 1<<16 | 1}, 1 << 16},
	} {
		if got := Agreed(tt.recorded, tt.members...); got != tt.want {
			t.Errorf("%s: %v, want %v", tt.name, got, tt.want)
		}
	}
}

// TestEntriesWaitForTheirVersion: a cluster at the first version writes only entries that the
// first release reads. They lead only to snapshots that it reads.
func TestEntriesWaitForTheirVersion(t *testing.T) {
	l := fullLog(t)
	l.ok(Discard{IDs: []uint64{1, 2}, At: at0})
	l.done("table")
	l.ok(Release{Term: 1, Seq: 1, At: at0})
	l.ok(Void{Term: 1, Seq: 5, At: at0})
	for i, e := range l.entries {
		if err := First.Allows(e); err != nil {
			t.Errorf("entry %d: %v", i, err)
		}
	}
	if err := First.Allows(l.s.Marshal(nil)); err != nil {
		t.Error(err)
	}
	for tag := tagForm; kindByTag(tag) != nil; tag++ {
		since := First
		switch {
		case tag == tagSkip:
			since = 2
		case tag >= tagReadmit:
			since = 5
		case tag == tagRun:
			since = 4
		case tag > tagSkip:
			since = 3
		}
		allowed(t, since, []byte{tag, entryVersion})
	}
	allowed(t, 3, []byte{tagDone, keepsVersion})
	l.ok(Skip{Term: 1, Seq: 1005, At: at0})
	allowed(t, 2, l.s.Marshal(nil))
}

// allowed checks that since is the first version that allows an entry or a snapshot.
func allowed(t *testing.T, since Version, data []byte) {
	t.Helper()
	for v := First; v <= Newest; v++ {
		if err := v.Allows(data); (err != nil) != (v < since) || (err != nil && !errors.Is(err, ErrTooNew)) {
			t.Errorf("% x at version %s: %v, it is of %s", data[:2], v, err, since)
		}
	}
}

func TestClusterVersionOfTheState(t *testing.T) {
	l := newLog(t)
	for _, tt := range []struct {
		value string
		want  Version
	}{{"", First}, {"0.2", 2}, {"nonsense", First}} {
		l.ok(Set{Key: VersionKey, Value: tt.value})
		if v := l.s.ClusterVersion(); v != tt.want {
			t.Errorf("%q is version %v, want %v", tt.value, v, tt.want)
		}
	}
}

// TestUnknownEntriesEndTheNode: an unknown entry is a fatal error. Its text tells the operator to
// upgrade.
func TestUnknownEntriesEndTheNode(t *testing.T) {
	blockOfTomorrow := small(t, from("t", 0, 100, 1))
	blockOfTomorrow[1] = 4
	for name, entry := range map[string][]byte{
		"kind": {0x7f, 1}, "version": {tagCut, 2}, "block": blockOfTomorrow,
	} {
		t.Run(name, func(t *testing.T) {
			l := newLog(t)
			before := l.meaning()
			out := l.s.Apply(l.index+1, entry)
			var fatal *FatalError
			if !errors.As(out.Err, &fatal) || !strings.Contains(out.Err.Error(), "written by a newer version of Forebay, so upgrade this node") {
				t.Errorf("outcome %v", out.Err)
			}
			if l.meaning() != before || l.s.AppliedIndex() != l.index {
				t.Error("the state changed")
			}
		})
	}
}

package state

import "testing"

func TestReach(t *testing.T) {
	release := func(seq uint64) Release { return Release{Term: 1, Seq: seq, At: at0} }
	for name, c := range map[string]struct {
		entries []any
		since   int64
		whole   bool
	}{
		"nothing is released":  {nil, 0, true},
		"one is released":      {[]any{release(1)}, 2000, false},
		"its cut is noted":     {[]any{release(1), ReleasedAt(2, at0+1000)}, 1001, false},
		"the note is outdated": {[]any{release(1), ReleasedAt(2, at0+1000), release(2)}, 3000, false},
		"the note is garbled":  {[]any{release(1), Set{Key: releasedKey, Value: "2 x"}}, 2000, false},
		"all are released":     {[]any{release(3)}, 3001, false},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLog(t)
			for i := range int64(3) {
				l.ok(small(t, from("u", 0, i, 1)))
				l.ok(Cut{Term: 1, Seq: uint64(i + 1), At: at0 + 1000*(i+1)})
			}
			for _, e := range c.entries {
				l.ok(e)
			}
			if since, whole := reopened(t, l.s).Reach(); since-at0 != c.since || whole != c.whole {
				t.Errorf("got %d, %v, want %d, %v", since-at0, whole, c.since, c.whole)
			}
		})
	}
}

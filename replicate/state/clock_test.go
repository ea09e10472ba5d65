package state

import "testing"

const tenYears = int64(10 * 365 * 24 * 3600 * 1000)

func cutAt(t *testing.T, l *log, at int64) {
	t.Helper()
	p, _ := l.s.Position("t", 0)
	l.ok(small(t, from("t", 0, p.Next, 1)))
	l.ok(Cut{Term: 1, Seq: l.s.LastSeq() + 1, At: at})
}

// TestClockBack: HARD-CASES 8. The first three batches are dated as version 0.2 dates them.
func TestClockBack(t *testing.T) {
	l := newLog(t)
	cutAt(t, l, at0+1)
	cutAt(t, l, at0+tenYears)
	cutAt(t, l, at0+2)
	latest := at0 + tenYears + 1
	l.no(ClockBack{Term: 2, From: latest, At: at0 + 3}, "belongs to term 2")
	l.no(ClockBack{Term: 1, From: latest - 1, At: at0 + 3}, "cannot set the log's time back")
	l.no(ClockBack{Term: 1, From: latest, At: latest}, "cannot set the log's time back")
	l.no(ClockBack{Term: 1, From: latest, At: -1}, "the clock is wrong")
	back := ClockBack{Term: 1, From: latest, At: at0 + 3}
	l.ok(back)
	l.restart()
	diff(t, at0+3, l.s.Clock())
	cutAt(t, l, at0+9)
	l.no(back, "cannot set the log's time back")
	l.restart()
	var got []int64
	for _, b := range l.s.Batches(1, 10) {
		got = append(got, b.CutAt)
	}
	diff(t, []int64{at0 + 1, at0 + tenYears, latest, at0 + 9}, got)
}

// TestClockBackWithoutACut: the clock was ahead only when a term began.
func TestClockBackWithoutACut(t *testing.T) {
	l := newLog(t)
	cutAt(t, l, at0+1)
	l.ok(Begin{Term: 2, Node: "n1", At: at0 + tenYears})
	l.ok(ClockBack{Term: 2, From: at0 + tenYears, At: at0 + 50})
	diff(t, []int64{at0 + 50, at0 + 1}, []int64{l.s.Clock(), l.s.Open().LastCutAt})
}

func TestClockBackOnDisk(t *testing.T) {
	entry := Encode(ClockBack{Term: 3, From: 1000, At: 1})
	diff(t, []byte{0x25, 1, 3, 0xd0, 0x0f, 2}, entry)
	kind, detail := Describe(entry)
	diff(t, "clock: back from "+formatTime(1000)+" to "+formatTime(1)+" (term 3)", kind+": "+detail)
}

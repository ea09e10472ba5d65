package state

import (
	"encoding/hex"
	"errors"
	"math"
	"testing"

	"forebay/internal/record"
)

func epochAt(number int32, from int64) record.Epoch {
	return record.Epoch{Topic: "t", TopicID: idA, Epoch: number, From: from}
}

func wantEpochs(t *testing.T, l *log, want ...record.Epoch) {
	t.Helper()
	diff(t, want, l.s.Epochs("t", 0))
}

// epochs returns a setup that begins these leader epochs in order, with ten records in each.
func epochs(numbers ...int32) func(*log) {
	return func(l *log) {
		for _, n := range numbers {
			p, _ := l.s.Position("t", 0)
			l.ok(Epochs{Epochs: []record.Epoch{epochAt(n, p.Next)}, At: at0})
			l.ok(small(l.t, from("t", 0, p.Next, 10)))
		}
	}
}

func TestEpochs(t *testing.T) {
	of := func(e ...record.Epoch) func(*log) any { return entry(Epochs{Epochs: e, At: at0}) }
	other := epochAt(7, 0)
	other.Partition = 1
	foreign := epochAt(7, 100)
	foreign.TopicID = idB
	unknown := epochAt(7, 0)
	unknown.Partition = 9
	runSteps(t, []step{
		{name: "of several partitions", entry: of(epochAt(3, 100), other), check: func(t *testing.T, l *log) {
			wantEpochs(t, l, epochAt(3, 100))
			diff(t, []record.Epoch{other}, l.s.Epochs("t", 1))
		}},
		{name: "grow", setup: epochs(3), entry: of(epochAt(5, 110)), check: func(t *testing.T, l *log) {
			wantEpochs(t, l, epochAt(3, 100), epochAt(5, 110))
		}},
		{name: "the last one again", setup: epochs(3), entry: of(epochAt(3, 110)), check: func(t *testing.T, l *log) {
			wantEpochs(t, l, epochAt(3, 100))
		}},
		{name: "one without records is replaced", setup: func(l *log) { epochs(3)(l); l.ok(Epochs{Epochs: []record.Epoch{epochAt(5, 110)}}) }, entry: of(epochAt(6, 110)), check: func(t *testing.T, l *log) {
			wantEpochs(t, l, epochAt(3, 100), epochAt(6, 110))
		}},
		{name: "one without records gives way to a lower one", setup: func(l *log) { epochs(3)(l); l.ok(Epochs{Epochs: []record.Epoch{epochAt(7, 110)}}) }, entry: of(epochAt(4, 110)), check: func(t *testing.T, l *log) {
			wantEpochs(t, l, epochAt(3, 100), epochAt(4, 110))
		}},
		{name: "one without records gives way to the last", setup: func(l *log) { epochs(3)(l); l.ok(Epochs{Epochs: []record.Epoch{epochAt(7, 110)}}) }, entry: of(epochAt(3, 110)), check: func(t *testing.T, l *log) {
			wantEpochs(t, l, epochAt(3, 100))
		}},
		{name: "only the newest are kept", setup: epochs(0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15), entry: of(epochAt(16, 260)), check: func(t *testing.T, l *log) {
			got := l.s.Epochs("t", 0)
			if len(got) != maxEpochs || got[0] != epochAt(1, 110) || got[15] != epochAt(16, 260) {
				t.Errorf("epochs %v", got)
			}
		}},
		{name: "lower", setup: epochs(3), entry: of(other, epochAt(2, 110)), words: "the last recorded epoch is 3"},
		{name: "below zero", entry: of(epochAt(-1, 100)), words: "invalid leader epoch -1"},
		{name: "elsewhere", entry: of(other, epochAt(3, 99)), words: `the next offset of "t"/0 is 100, not 99`},
		{name: "of another topic id", entry: of(foreign), words: `topic "t" has ID 0a`},
		{name: "of an unknown partition", entry: of(unknown), words: "its start offset must be recorded first"},
		{name: "twice at once", entry: of(epochAt(3, 100), epochAt(4, 100)), words: "two leader epochs"},
		{name: "a broken clock", entry: entry(Epochs{At: -1}), words: "the clock is wrong"},
	})
}

func TestRewind(t *testing.T) {
	back := func(base, next int64) func(*log) any {
		return entry(Rewind{Rewind: record.Rewind{Topic: "t", TopicID: idA, Base: base, Next: next}, At: at0})
	}
	cutAfter := func(setup func(*log)) func(*log) { return func(l *log) { setup(l); l.cut() } }
	runSteps(t, []step{
		{name: "goes back, and is no gap", setup: cutAfter(epochs(3, 5, 6)), entry: back(130, 115), check: func(t *testing.T, l *log) {
			wantNext(t, l, "t", 0, idA, 115)
			wantEpochs(t, l, epochAt(3, 100), epochAt(5, 110))
			diff(t, []record.Rewound{{Topic: "t", TopicID: idA, First: 115, Last: 129, At: at0}}, l.s.RewoundAfter(0, maxHistory))
			if len(l.s.Gaps()) != 0 {
				t.Errorf("gaps %v", l.s.Gaps())
			}
		}},
		{name: "to where an epoch began", setup: cutAfter(epochs(3, 5)), entry: back(120, 110), check: func(t *testing.T, l *log) {
			wantEpochs(t, l, epochAt(3, 100))
		}},
		{name: "gives up a large block", setup: func(l *log) { l.ok(large(l.t, from("t", 0, 100, 2))[0]) }, entry: back(100, 90), check: func(t *testing.T, l *log) {
			wantNext(t, l, "t", 0, idA, 90)
			l.no(large(t, from("t", 0, 100, 2))[1], "has no preceding part")
		}},
		{name: "records of others may be in the open batch", setup: func(l *log) { l.ok(small(l.t, from("t", 1, 0, 2))) }, entry: back(100, 90)},
		{name: "nowhere", entry: back(100, 100), words: `cannot rewind "t"/0 from offset 100 to 100`},
		{name: "below zero", entry: back(100, -1), words: "cannot rewind"},
		{name: "from elsewhere", entry: back(99, 90), words: `the next offset of "t"/0 is 100, not 99`},
		{name: "before the cut", setup: epochs(3), entry: back(110, 105), words: "the open batch contains records from the partition"},
	})
	l := newLog(t)
	epochs(3)(l)
	if out := l.apply(back(110, 105)(l)); !errors.Is(out.Err, record.ErrInOpenBatch) {
		t.Errorf("before the cut: %v", out.Err)
	}
}

// TestOlderEntriesForgetEpochs: an entry that moves a partition back also drops the epochs of the
// offsets that it takes back.
func TestOlderEntriesForgetEpochs(t *testing.T) {
	runSteps(t, []step{
		{name: "truncated", setup: epochs(3, 5), entry: entry(Advance{Advance: record.Advance{Topic: "t", TopicID: idA, Base: 120, Next: 105, Reason: record.AdvanceTruncated}}), check: func(t *testing.T, l *log) {
			wantEpochs(t, l, epochAt(3, 100))
		}},
		{name: "another topic", setup: epochs(3, 5), entry: entry(TopicChange{TopicChange: record.TopicChange{Topic: "t", Old: idA, New: idB}}), check: func(t *testing.T, l *log) {
			wantEpochs(t, l)
		}},
	})
}

// setBack makes three batches that sink "a" has. It refused 101 and 102 in the first, and 104 in
// the second.
func setBack(keeps bool) func(*log) {
	return func(l *log) {
		batches(3)(l)
		l.ok(SinkAdd{Name: "a", Destination: "old", At: at0})
		second := refusal(104)
		second.Indexes = []uint64{6}
		l.ok(Refuse{Sink: "a", Term: 1, Seq: 1, Refusals: []RefusedRecord{refusal(101)}, At: at0})
		l.ok(Refuse{Sink: "a", Term: 1, Seq: 1, Drop: true, Refusals: []RefusedRecord{refusal(102)}, At: at0})
		l.ok(Done{Term: 1, Keeps: keeps, Done: record.Done{Sink: "a", Seq: 1}})
		l.ok(Refuse{Sink: "a", Term: 1, Seq: 2, Refusals: []RefusedRecord{second}, At: at0})
	}
}

func wantExcluded(t *testing.T, l *log, seq uint64, offsets ...int64) {
	t.Helper()
	var want []record.RecordID
	for _, o := range offsets {
		want = append(want, record.RecordID{Topic: "t", Offset: o})
	}
	diff(t, want, l.s.Excluded("a", seq))
}

func TestSinkBack(t *testing.T) {
	back := func(cursor, to uint64) func(*log) any {
		return entry(SinkBack{Name: "a", Term: 1, Cursor: cursor, To: to, At: at0})
	}
	allDone := func(l *log) {
		setBack(true)(l)
		for range 2 {
			k, _ := l.s.Sink("a")
			l.ok(Done{Term: 1, Keeps: true, Done: record.Done{Sink: "a", Seq: k.Cursor}})
		}
	}
	runSteps(t, []step{
		{name: "what was refused stays out", setup: setBack(true), entry: back(2, 1), check: func(t *testing.T, l *log) {
			wantCursor(t, l, "a", 1)
			wantExcluded(t, l, 1, 101, 102)
			if len(l.s.Dones(1)) != 0 {
				t.Errorf("dones %v", l.s.Dones(1))
			}
			again := reopened(t, l.s)
			again.Apply(l.index+1, Encode(Done{Term: 1, Keeps: true, Done: record.Done{Sink: "a", Seq: 1}}))
			diff(t, []record.RecordID{{Topic: "t", Offset: 104}}, again.Excluded("a", 2))
		}},
		{name: "an old done has forgotten it", setup: setBack(false), entry: back(2, 1), check: func(t *testing.T, l *log) {
			wantExcluded(t, l, 1)
		}},
		{name: "by some batches", setup: allDone, entry: back(4, 2), check: func(t *testing.T, l *log) {
			wantCursor(t, l, "a", 2)
			wantExcluded(t, l, 2, 104)
			if k, _ := l.s.Sink("a"); k.Delivered != 1 || k.Behind != 2 || len(l.s.Dones(1)) != 1 || len(l.s.Dones(3)) != 0 {
				t.Errorf("sink %+v", k)
			}
		}},
		{name: "over numbers that were given up", setup: func(l *log) {
			allDone(l)
			l.ok(Skip{Term: 1, Seq: 1000, At: at0})
			batches(1)(l)
			l.ok(Done{Term: 1, Keeps: true, Done: record.Done{Sink: "a", Seq: 1001}})
		}, entry: back(1002, 4), check: func(t *testing.T, l *log) {
			wantCursor(t, l, "a", 1001)
			if k, _ := l.s.Sink("a"); k.Delivered != 3 {
				t.Errorf("sink %+v", k)
			}
		}},
		{name: "a batch that was released", setup: func(l *log) { allDone(l); l.ok(Discard{IDs: []uint64{1}}); l.ok(Release{Term: 1, Seq: 1}) }, entry: back(4, 1), words: "batch 1 has been released; the oldest batch in the log is 2"},
		{name: "all released", setup: func(l *log) { allDone(l); l.ok(Discard{IDs: []uint64{1, 2}}); l.ok(Release{Term: 1, Seq: 3}) }, entry: back(4, 3), words: "batch 3 has been released, and the log contains no other batches"},
		{name: "before the first", setup: allDone, entry: back(4, 0), words: "batch 0 has been released"},
		{name: "forward", setup: allDone, entry: back(4, 4), words: `cannot rewind sink "a" from batch 4 to batch 4`},
		{name: "from elsewhere", setup: allDone, entry: back(3, 1), words: `the next batch for sink "a" is 4, not 3`},
		{name: "of a deposed leader", setup: allDone, entry: entry(SinkBack{Name: "a", Cursor: 4, To: 1}), words: "belongs to term 0"},
		{name: "unknown", entry: back(4, 1), words: `sink "a" does not exist`},
	})
}

func TestSinkPlace(t *testing.T) {
	of := func(from, to string, generation uint64) func(*log) any {
		return entry(SinkPlace{Name: "a", From: from, To: to, Generation: generation, At: at0})
	}
	runSteps(t, []step{
		{name: "moves", setup: setBack(true), entry: of("old", "new", 1), check: func(t *testing.T, l *log) {
			if k, _ := l.s.Sink("a"); k.Destination != "new" || k.Generation != 1 || k.Cursor != 2 {
				t.Errorf("sink %+v", k)
			}
		}},
		{name: "twice", setup: func(l *log) { setBack(true)(l); l.ok(of("old", "new", 1)(l)) }, entry: of("old", "new", 1), words: `writes to "new", not to "old"`},
		{name: "of another generation", setup: setBack(true), entry: of("old", "new", 2), words: "is at generation 0, so its next generation cannot be 2"},
		{name: "the last generation", setup: setBack(true), entry: of("old", "new", math.MaxUint64), words: "its next generation cannot be"},
		{name: "unknown", entry: of("old", "new", 1), words: `sink "a" does not exist`},
	})
}

// withHistory is fullLog plus an example of everything that version 0.3 adds.
func withHistory(t testing.TB) *log {
	t.Helper()
	l := fullLog(t)
	other := epochAt(7, 2)
	other.Partition = 1
	l.ok(Epochs{Epochs: []record.Epoch{epochAt(4, 113), other}, At: at0 + 6000})
	l.ok(Rewind{Rewind: record.Rewind{Topic: "t", TopicID: idA, Partition: 1, Base: 2, Next: 1}, At: at0 + 6001})
	l.ok(Done{Term: 1, Keeps: true, Done: record.Done{Sink: "table", Seq: 1, Attempts: 1, StartedAt: at0 + 6002, DoneAt: at0 + 6003}})
	l.ok(Done{Term: 1, Keeps: true, Done: record.Done{Sink: "files", Seq: 2, Attempts: 1, StartedAt: at0 + 6002, DoneAt: at0 + 6004}})
	l.ok(SinkBack{Name: "files", Term: 1, Cursor: 3, To: 2, At: at0 + 6005})
	l.ok(SinkPlace{Name: "table", From: "sqlite:/db", To: "sqlite:/new", Generation: 1, At: at0 + 6006})
	return l
}

func TestGoldenEntriesOfHistory(t *testing.T) {
	goldenEntries(t, "entries-history.golden", withHistory(t), fullLog(t).index+1)
}

// TestGoldenSnapshotWithHistory pins version 3. Only a state that entries of 0.3 have changed
// needs it.
func TestGoldenSnapshotWithHistory(t *testing.T) {
	got := withHistory(t).s.Marshal(nil)
	want := golden(t, "snapshot-history.golden", got)
	diff(t, hex.Dump(want), hex.Dump(got))
	s, err := Unmarshal(want)
	if err != nil {
		t.Fatal(err)
	}
	if len(s.Epochs("t", 0)) != 1 || len(s.Epochs("t", 1)) != 0 || len(s.RewoundAfter(0, maxHistory)) != 1 || got[4] != snapshotHistory {
		t.Errorf("version %d, epochs %v, rewound %v", got[4], s.Epochs("t", 0), s.RewoundAfter(0, maxHistory))
	}
	diff(t, []record.SinkState{
		{Name: "files", Cursor: 2, Behind: 1, Destination: "file:/out", Delivered: 1},
		{Name: "table", Cursor: 2, Behind: 1, Paused: true, Destination: "sqlite:/new", Parked: 2, Dropped: 1, Generation: 1, Delivered: 1},
	}, s.Sinks())
}

// TestHistoryThatIsOverLeavesNoTrace: a snapshot has version 3 only while the state needs its
// fields.
func TestHistoryThatIsOverLeavesNoTrace(t *testing.T) {
	l := newLog(t)
	before := l.meaning()
	l.ok(Epochs{Epochs: []record.Epoch{epochAt(4, 100)}, At: at0})
	if l.meaning() == before || l.s.Marshal(nil)[4] != snapshotHistory {
		t.Fatal("the epoch is not in the snapshot")
	}
	l.ok(TopicChange{TopicChange: record.TopicChange{Topic: "t", Old: idA, New: idB}})
	if v := l.s.Marshal(nil)[4]; v != snapshotPlain {
		t.Errorf("the snapshot is of version %d", v)
	}
}

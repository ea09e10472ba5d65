package store_test

import (
	"context"
	"errors"
	"iter"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/sinktest"
	"forebay/sinks/store"
	"forebay/sinks/store/storetest"
)

// meter counts the requests that Amazon bills as PUT, POST or LIST.
type meter struct {
	store.Store
	versions bool
	billed   atomic.Int64
}

func metered(s store.Store, versions bool) *meter {
	m := &meter{versions: versions}
	m.Store = storetest.Hooked{Store: s, Hook: func(ctx context.Context, call string, do func(context.Context) error) error {
		if call != storetest.Other {
			m.billed.Add(1)
		}
		return do(ctx)
	}}
	return m
}

func (m *meter) Unfinished(ctx context.Context) iter.Seq2[store.Upload, error] {
	m.billed.Add(1)
	return m.Store.Unfinished(ctx)
}

func (m *meter) KeepsVersions() bool { return m.versions }

func (m *meter) ListAfter(ctx context.Context, prefix, after string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for name, err := range m.List(ctx, prefix) {
			if (err != nil || name > after) && !yield(name, err) {
				return
			}
		}
	}
}

// Three lanes cut a batch every 5 seconds. Each run of 5 minutes has records of ten topics.
func TestRequestsOfAnHour(t *testing.T) {
	recs := sinktest.Records(0, 10)
	for i := range recs {
		recs[i].Topic += string(rune('a' + i))
	}
	for versions, limit := range map[bool]int64{false: 1400, true: 1700} {
		synctest.Test(t, func(t *testing.T) {
			s := metered(storetest.NewMemory(), versions)
			for lane := range uint32(3) {
				sink, id := storetest.NewSink(t, s, format.Config{Layout: format.Layout{Path: "{topic}"}}), identity(1, 1)
				id.Lane, id.Next.Lane = lane, lane
				must(t, sink.Open(t.Context(), id))
				for seq := uint64(2); seq <= 720; seq += 2 {
					time.Sleep(10 * time.Second)
					must(t, sink.Watch(t.Context()))
					b := sinktest.NewBatch(1, seq, recs)
					if seq%60 == 0 {
						b.ID.Lane = lane
						must(t, sink.Deliver(t.Context(), b, sinktest.Accept))
						must(t, sink.Advanced(t.Context(), record.BatchID{Lane: lane, Seq: seq + 1}, b.ID))
					}
				}
			}
			billed := s.billed.Load()
			t.Logf("versioning %v: %d billed requests", versions, billed)
			if files := strings.Count(strings.Join(storetest.Names(t, s, ""), " "), "/batch-"); billed > limit || files != 360 {
				t.Errorf("%d requests wrote %d files, want at most %d for 360", billed, files, limit)
			}
		})
	}
}

// laneLog plays the log's part: the cursor, and the note of batches without marks.
type laneLog struct{ term, next, unmarked uint64 }

func (l *laneLog) open(t testing.TB, s store.Store) (*store.Sink, error) {
	l.term++
	sink, id := storetest.NewSink(t, s, format.Config{}), identity(l.term, l.next)
	id.Unmarked = l.unmarked
	if l.next == 1 {
		id.Positions = textAt(1)
	}
	err := sink.Open(t.Context(), id)
	if err == nil {
		l.unmarked = 0
	}
	return sink, err
}

// run delivers the batches up to last as one.
func (l *laneLog) run(t testing.TB, sink *store.Sink, last uint64, records int) error {
	b, asked := sinktest.NewBatch(l.term, last, sinktest.Records(int64(last)*100, records)), false
	b.Positions = func() string { return textAt(last + 1) }
	b.Unmarked = func(context.Context) error {
		asked = true
		if l.unmarked == 0 {
			l.unmarked = l.next
		}
		return nil
	}
	if err := sink.Deliver(t.Context(), b, sinktest.Accept); err != nil {
		return err
	}
	l.next = last + 1
	if !asked {
		l.unmarked = 0
	}
	return advance(t.Context(), sink, l.next)
}

// started delivers batch 1.
func started(t testing.TB, s store.Store) (*laneLog, *store.Sink) {
	t.Helper()
	l := &laneLog{next: 1}
	sink, err := l.open(t, s)
	must(t, err)
	must(t, l.run(t, sink, 1, 6))
	return l, sink
}

func TestAnHourOfEmptyBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := metered(storetest.NewMemory(), false)
		l, sink := started(t, s)
		s.billed.Store(0)
		for range 720 {
			time.Sleep(5 * time.Second)
			must(t, l.run(t, sink, l.next, 0))
		}
		if billed := s.billed.Load(); billed > 24 {
			t.Errorf("%d billed requests", billed)
		}
		if m, err := sink.Marks(t.Context()); err != nil || m[0].Next+60 < l.next || m[0].Positions != textAt(m[0].Next) {
			t.Errorf("the marks are %v (%v), want one of the last five minutes", m, err)
		}
		must(t, sink.Close())
		tidy(t, s)
		fencesAt(t, s, l.next)
	})
}

func TestRunsAndEmptyBatchesDieAtEveryCall(t *testing.T) {
	finish := func(l *laneLog, sink *store.Sink) (err error) {
		for _, run := range [][2]uint64{{2, 0}, {5, 0}, {9, 6}, {14, 6}, {15, 0}, {16, 6}, {20, 0}} {
			if err == nil && run[0] >= l.next {
				err = l.run(t, sink, run[0], int(run[1]))
			}
		}
		return errors.Join(err, sink.Close())
	}
	for _, adopt := range []bool{false, true} {
		var left atomic.Int64
		for k := int64(0); k == 0 || left.Load() < 0; k++ {
			s := storetest.NewMemory()
			left.Store(1000)
			l, sink := started(t, metered(dying(s, &left), adopt))
			left.Store(k)
			_ = finish(l, sink) // it dies
			sink, err := l.open(t, s)
			must(t, err)
			if !adopt {
				must(t, finish(l, sink))
				tidy(t, s)
			}
			// The positions may be those of any empty batch after the last file.
			files := map[string]int{textAt(2): 1, textAt(10): 2, textAt(15): 3, textAt(17): 4, textAt(21): 4}
			m, err := fence(t, s)
			if seen := len(storetest.Read(t, s)); err != nil || seen != files[m.Positions] || (!adopt && seen != 4) {
				t.Fatalf("call %d: the mark is %+v (%v), and the store has %d batches", k, m, err, seen)
			}
		}
	}
}

func lacksFrom(t *testing.T, l *laneLog, s store.Store, from uint64) {
	t.Helper()
	_, err := l.open(t, s)
	if lacks, ok := errors.AsType[*sinks.LacksError](err); !ok || lacks.From.Seq != from {
		t.Fatalf("got %v, want the batches from %d on to be missing", err, from)
	}
}

func TestEmptyBatchesHideNoRestore(t *testing.T) {
	for _, versions := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := metered(storetest.NewMemory(), versions)
			l, sink := started(t, s)
			must(t, l.run(t, sink, 2, 0))
			backup := storetest.Objects(t, s)
			must(t, l.run(t, sink, 3, 6))
			must(t, l.run(t, sink, 4, 0))
			storetest.Replace(t, s, backup)
			time.Sleep(10 * time.Second)
			if l.run(t, sink, 5, 0) == nil || sink.Watch(t.Context()) == nil {
				t.Error("the open sink has not noticed the restore")
			}
			must(t, sink.Close())
			lacksFrom(t, l, s, 2)
		})
	}
}

// A backup has an old cursor, and the manifest of a later run.
func TestAHoleIsNoJump(t *testing.T) {
	s := storetest.NewMemory()
	l, sink := started(t, s)
	must(t, deliverText(t, sink, 1, 5, textAt(6)))
	must(t, deliverText(t, sink, 1, 8, textAt(9)))
	must(t, s.Delete(t.Context(), storetest.Names(t, s, "_forebay/_manifest")[0]))
	if deliverText(t, sink, 1, 10, "") == nil {
		t.Error("a batch was published over the hole")
	}
	l.next = 9
	lacksFrom(t, l, s, 2)
	fencesAt(t, s, 2)
}

// A rule expires all objects that are a day old.
func TestAnIdleCursorOutlivesALifecycleRule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, hours := storetest.NewMemory(), map[string]int{}
		l, sink := started(t, s)
		for range 100 {
			time.Sleep(time.Hour)
			for _, name := range storetest.Names(t, s, "") {
				hours[name]++
				if hours[name]%24 == 0 {
					must(t, s.Delete(t.Context(), name))
				}
			}
			if err := sink.Watch(t.Context()); err != nil { // the term's object has expired
				sink, err = l.open(t, s)
				must(t, errors.Join(err, sink.Watch(t.Context())))
			}
			if own := storetest.Names(t, s, "_forebay/"); len(own) > 4 || !strings.Contains(own[0], "_cursor-") {
				t.Fatalf("the store has %v", own)
			}
		}
		fencesAt(t, s, 2)
	})
}

// No batch follows that would move the cursor. Consumers wait for it.
func TestAnIdleSinkRepeatsAFailedMoveOfTheCursor(t *testing.T) {
	var left atomic.Int64
	left.Store(1000)
	s := storetest.NewMemory()
	_, sink := started(t, dying(s, &left))
	must(t, deliverText(t, sink, 1, 5, textAt(6)))
	left.Store(0)
	if advance(t.Context(), sink, 6) == nil {
		t.Fatal("the cursor has moved in a dead store")
	}
	left.Store(1000)
	must(t, sink.Watch(t.Context()))
	tidy(t, s)
	fencesAt(t, s, 6)
}

// The deposed leader had another filter. Its manifest arrives after the batch was done as empty.
func TestALateManifestAmongEmptyBatches(t *testing.T) {
	s := begun(t)
	arrive, l := delayed(t, s, storetest.PutManifest), &laneLog{term: 5, next: 2}
	sink, err := l.open(t, s)
	must(t, err)
	must(t, l.run(t, sink, 2, 0))
	must(t, arrive(t.Context()))
	must(t, l.run(t, sink, 9, 6))
	if batches := storetest.Read(t, s); len(batches) != 3 {
		t.Errorf("the store has %d batches, want 1, 2 and 9", len(batches))
	}
	tidy(t, s)
	fencesAt(t, s, 10)
}

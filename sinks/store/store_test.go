package store_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/goleak"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/sinktest"
	"forebay/sinks/store"
	"forebay/sinks/store/storetest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var parquet = format.Config{Format: format.Parquet, Compression: format.Snappy}

func TestConformance(t *testing.T) {
	kind := sinks.Kind{Name: "memory", Guarantee: sinks.ExactlyOnce, Speculates: true, TakesRuns: true}
	for name, variants := range map[string][]format.Config{
		"parquet": {parquet, storetest.Split()},
		"split":   {storetest.Split(), parquet, {}},
	} {
		t.Run(name, func(t *testing.T) {
			sinktest.Run(t, func(testing.TB) *sinktest.Harness {
				return storetest.Harness(kind, storetest.NewMemory(), variants...)
			})
		})
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// identity is that of a log which has delivered all batches below next.
func identity(term, next uint64) sinks.Identity {
	id := sinktest.Identity(term, next)
	id.Claimed, id.Held = next > 1, next
	return id
}

func opened(t testing.TB, s store.Store, cfg format.Config, term, next uint64) *store.Sink {
	t.Helper()
	sink := storetest.NewSink(t, s, cfg)
	must(t, sink.Open(t.Context(), identity(term, next)))
	return sink
}

// batch has six records. Each third batch has none.
func batch(term, seq uint64) record.Batch {
	if seq%3 == 0 {
		return sinktest.NewBatch(term, seq, nil)
	}
	return sinktest.NewBatch(term, seq, sinktest.Records(int64(seq)*100, 6))
}

func advance(ctx context.Context, sink *store.Sink, next uint64) error {
	return sink.Advanced(ctx, record.BatchID{Seq: next}, record.BatchID{Seq: 1})
}

func deliver(t testing.TB, sink *store.Sink, term, from, to uint64) {
	t.Helper()
	for seq := from; seq <= to; seq++ {
		must(t, sink.Deliver(t.Context(), batch(term, seq), sinktest.Accept))
		must(t, advance(t.Context(), sink, seq+1))
	}
}

// holds expects each record of a range of batches once, and no other.
func holds(t testing.TB, s store.Store, from, to uint64) {
	t.Helper()
	var want, got []int64
	for seq := from; seq <= to; seq++ {
		must(t, batch(1, seq).Read(t.Context(), func(r *record.Record) error { want = append(want, r.Offset); return nil }))
	}
	for _, seen := range storetest.Read(t, s) {
		for _, r := range seen.Records {
			got = append(got, r.Offset)
		}
	}
	if !slices.Equal(got, want) {
		t.Fatalf("a consumer sees the offsets %v, want %v", got, want)
	}
}

// tidy expects an owner, a term and a cursor, and no uploads.
func tidy(t testing.TB, s store.Store) {
	t.Helper()
	if own, uploads := storetest.Names(t, s, "_forebay/"), storetest.Uploads(t, s); len(own) != 3 || len(uploads) != 0 {
		t.Fatalf("left behind: %v and the uploads %v", own, uploads)
	}
}

// instead returns a store that runs fn in place of the first call with the given name.
func instead(s store.Store, name string, fn func(ctx context.Context, do func(context.Context) error) error) store.Store {
	var used atomic.Bool
	return storetest.Hooked{Store: s, Hook: func(ctx context.Context, call string, do func(context.Context) error) error {
		if call == name && !used.Swap(true) {
			return fn(ctx, do)
		}
		return do(ctx)
	}}
}

func TestNamesAndBookkeeping(t *testing.T) {
	s := storetest.NewMemory()
	deliver(t, opened(t, s, parquet, 6, 1), 6, 1, 1)
	sink := opened(t, s, storetest.Split(), 7, 2)
	must(t, sink.Deliver(t.Context(), sinktest.NewBatch(7, 2, sinktest.Records(0, 1)), sinktest.Accept))
	want := []string{
		"_forebay/_cursor-0-00000000000000000002",
		"_forebay/_manifest-0-00000000000000000002-0",
		"_forebay/_owner-0-00000000000000000001",
		"_forebay/_term-0-00000000000000000007-5fd81095",
		"batch-0-00000000000000000001.parquet",
		"part=0/batch-0-00000000000000000002.1.jsonl",
	}
	if diff := cmp.Diff(want, storetest.Names(t, s, "")); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	deliver(t, sink, 7, 3, 50)
	tidy(t, s)
}

// A process ends at each call of a run, before or after the call takes effect. The next one has
// another format. Each batch is then whole or absent, and in the end all are there once.
func TestEveryCall(t *testing.T) {
	const last = 4
	for k := int64(1); ; k++ {
		s, done := storetest.NewMemory(), uint64(1)
		var steps atomic.Int64
		dying := storetest.Hooked{Store: s, Hook: func(ctx context.Context, _ string, do func(context.Context) error) error {
			if steps.Add(1) >= k {
				return sinktest.ErrCrashed
			}
			err := do(ctx)
			if steps.Add(1) < k {
				return err
			}
			return sinktest.ErrCrashed
		}}
		sink := storetest.NewSink(t, dying, storetest.Split())
		err := sink.Open(t.Context(), identity(1, 1))
		for err == nil && done <= last {
			if err = sink.Deliver(t.Context(), batch(1, done), sinktest.Accept); err == nil {
				done++
				err = advance(t.Context(), sink, done)
			}
		}
		if sinks.IsPermanent(err) {
			t.Fatalf("step %d: %v", k, err)
		}
		sink = opened(t, s, parquet, 2, done)
		for _, seen := range storetest.Read(t, s) {
			if len(seen.Records) != 6 {
				t.Fatalf("step %d: batch %v has %d records after Open", k, seen.ID, len(seen.Records))
			}
		}
		deliver(t, sink, 2, done, last+1)
		holds(t, s, 1, last+1)
		tidy(t, s)
		if steps.Load() < k {
			return
		}
	}
}

// The old leader stands still before each of its calls. Meanwhile a new one with another format
// delivers the batch, and a consumer takes its files. Then the old leader goes on.
func TestADeposedLeaderPublishesNoSecondForm(t *testing.T) {
	for k := int64(1); ; k++ {
		s, taken := storetest.NewMemory(), storetest.NewMemory()
		var newer *store.Sink
		var calls atomic.Int64
		var turn sync.Mutex
		calls.Store(-1000)
		older := opened(t, storetest.Hooked{Store: s, Hook: func(ctx context.Context, _ string, do func(context.Context) error) error {
			turn.Lock()
			defer turn.Unlock()
			if calls.Add(1) == k {
				newer = opened(t, s, parquet, 2, 1)
				deliver(t, newer, 2, 1, 1)
				for name, content := range storetest.Objects(t, s) {
					if !strings.HasPrefix(name, "_") {
						must(t, errors.Join(taken.PutIfAbsent(ctx, name, content), s.Delete(ctx, name)))
					}
				}
			}
			return do(ctx)
		}}, storetest.Split(), 1, 1)
		calls.Store(0)
		_ = older.Deliver(t.Context(), batch(1, 1), sinktest.Accept)
		if newer == nil {
			return
		}
		holds(t, taken, 1, 1)
		holds(t, s, 1, 0)
		deliver(t, opened(t, s, parquet, 3, 2), 3, 2, 2)
		holds(t, s, 2, 2)
		tidy(t, s)
	}
}

// The old leader's put of its manifest hangs. The new leader refuses a record. Then the old put
// takes effect, and its batch includes that record.
func TestALateManifestIsReportedWithItsRefusals(t *testing.T) {
	for _, crash := range []bool{false, true} {
		s := storetest.NewMemory()
		var land func(context.Context) error
		older := opened(t, instead(s, storetest.PutManifest, func(_ context.Context, do func(context.Context) error) error {
			land = do
			return context.DeadlineExceeded
		}), storetest.Split(), 1, 1)
		b := batch(1, 1)
		b.LastRefusal = func() uint64 { return 4 }
		if older.Deliver(t.Context(), b, sinktest.Accept) == nil {
			t.Fatal("a put without an answer gave no error")
		}
		var reported []uint64
		again := func(term uint64, settle sinks.Settle, answer error) error {
			b := sinktest.NewBatch(term, 1, sinktest.Records(100, 5))
			b.LastRefusal = func() uint64 { return 5 }
			b.Found = func(_ context.Context, last uint64) error { reported = append(reported, last); return answer }
			return opened(t, s, parquet, term, 1).Deliver(t.Context(), b, settle)
		}
		err := again(2, func(ctx context.Context, _ []record.Refusal) error {
			must(t, land(ctx))
			if crash {
				return sinktest.ErrCrashed
			}
			return nil
		}, record.ErrLeadLost)
		if !crash && (!errors.Is(err, record.ErrLeadLost) || !slices.Equal(reported, []uint64{4})) {
			t.Fatalf("got %v after the reports %v, want the error of Found after one with 4", err, reported)
		}
		reported = nil
		must(t, again(3, nil, nil))
		if !slices.Equal(reported, []uint64{4}) {
			t.Fatalf("reported %v, want 4", reported)
		}
		holds(t, s, 1, 1)
	}
}

// The client repeats a put whose answer was lost, and hears that the manifest exists.
func TestARepeatedPutKeepsItsUploads(t *testing.T) {
	s := storetest.NewMemory()
	twice := instead(s, storetest.PutManifest, func(ctx context.Context, do func(context.Context) error) error {
		_ = do(ctx)
		return do(ctx)
	})
	deliver(t, opened(t, twice, storetest.Split(), 1, 1), 1, 1, 1)
	holds(t, s, 1, 1)
	tidy(t, s)
}

// halfPublished leaves batch 1 with a manifest, two files and one upload.
func halfPublished(t *testing.T, s store.Store) *store.Sink {
	t.Helper()
	var completions atomic.Int64
	var others sync.WaitGroup
	others.Add(2)
	sink := opened(t, storetest.Hooked{Store: s, Hook: func(ctx context.Context, call string, do func(context.Context) error) error {
		if call == storetest.Complete {
			switch completions.Add(1) {
			case 1, 2:
				defer others.Done()
			case 3:
				others.Wait()
				return sinktest.ErrInjected
			}
		}
		return do(ctx)
	}}, storetest.Split(), 1, 1)
	if err := sink.Deliver(t.Context(), batch(1, 1), sinktest.Accept); err == nil || len(storetest.Names(t, s, "part=")) != 2 {
		t.Fatalf("got %v and the objects %v", err, storetest.Names(t, s, ""))
	}
	return sink
}

// The store expires an upload while the gateway is down. The batch is replaced as a whole.
func TestALostUploadIsWrittenAnew(t *testing.T) {
	s := storetest.NewMemory()
	halfPublished(t, s)
	must(t, s.Abort(t.Context(), storetest.Uploads(t, s)[0]))
	deliver(t, opened(t, s, parquet, 2, 1), 2, 1, 1)
	if names := storetest.Names(t, s, "batch-"); len(names) != 1 || !strings.HasSuffix(names[0], "01.r1.parquet") {
		t.Errorf("the store has %v", names)
	}
	holds(t, s, 1, 1)
	tidy(t, s)
}

// With at-most-once, the log's cursor moves although the publication has failed.
func TestTheCursorPassesOnlyWholeBatches(t *testing.T) {
	s := storetest.NewMemory()
	must(t, advance(t.Context(), halfPublished(t, s), 2))
	holds(t, s, 1, 1)
	tidy(t, s)
}

// replacing is a store that ignores the condition of a put.
type replacing struct{ store.Store }

func (r replacing) PutIfAbsent(ctx context.Context, name string, content []byte) error {
	return errors.Join(r.Delete(ctx, name), r.Store.PutIfAbsent(ctx, name, content))
}

func TestOpenRefuses(t *testing.T) {
	const owner = "_forebay/_owner-0-00000000000000000001"
	for says, s := range map[string]struct {
		store.Store
		objects map[string][]byte
	}{
		"ignores If-None-Match":        {Store: replacing{storetest.NewMemory()}},
		"but no owner under _forebay/": {storetest.NewMemory(), map[string][]byte{"a=b/batch-0-00000000000000000009.1.csv": {1}}},
		"has format 2":                 {storetest.NewMemory(), map[string][]byte{owner: []byte(`{"format":2,"sink":[]}`)}},
		"cannot parse":                 {storetest.NewMemory(), map[string][]byte{owner: []byte(`{`)}},
	} {
		storetest.Replace(t, s, s.objects)
		err := storetest.NewSink(t, s, parquet).Open(t.Context(), identity(1, 1))
		if !sinks.IsPermanent(err) || !strings.Contains(err.Error(), says) {
			t.Errorf("got %v, want a permanent error that says %q", err, says)
		}
		if names := storetest.Names(t, s, ""); len(names) != len(s.objects) {
			t.Errorf("%s: the store has %v", says, names)
		}
	}
}

// A rule of the bucket expires old objects, and with them the owner and the term.
func TestAnExpiredOwnerIsRestored(t *testing.T) {
	s := storetest.NewMemory()
	sink := opened(t, s, parquet, 1, 1)
	deliver(t, sink, 1, 1, 1)
	for _, name := range append(storetest.Names(t, s, "_forebay/_owner"), storetest.Names(t, s, "_forebay/_term")...) {
		must(t, s.Delete(t.Context(), name))
	}
	if err := sink.Watch(t.Context()); err == nil || sinks.IsPermanent(err) {
		t.Fatalf("Watch gave %v", err)
	}
	stranger := identity(1, 1)
	stranger.LogID = "another"
	if err := storetest.NewSink(t, s, parquet).Open(t.Context(), stranger); !errors.Is(err, sinks.ErrForeign) {
		t.Fatalf("another log got %v", err)
	}
	deliver(t, opened(t, s, parquet, 1, 2), 1, 2, 2)
	holds(t, s, 1, 2)
	tidy(t, s)
}

// All batches are uploaded at once, by two attempts each. They settle in order.
func TestOverlapAndSpeculation(t *testing.T) {
	const last = 12
	s := storetest.NewMemory()
	sink := opened(t, s, storetest.Split(), 1, 1)
	var uploaded, attempts sync.WaitGroup
	uploaded.Add(2 * last)
	done := make([]chan struct{}, last+1)
	for i := range done {
		done[i] = make(chan struct{})
	}
	succeeded := make(chan uint64, 2*last)
	for i := range uint64(2 * last) {
		seq := i/2 + 1
		attempts.Go(func() {
			err := sink.Deliver(t.Context(), batch(1, seq), func(context.Context, []record.Refusal) error {
				uploaded.Done()
				<-done[seq-1]
				return nil
			})
			if err != nil {
				t.Errorf("batch %d: %v", seq, err)
			}
			succeeded <- seq
		})
	}
	uploaded.Wait()
	if seen, uploads := storetest.Read(t, s), storetest.Uploads(t, s); len(seen) != 0 || len(uploads) != 2*3*last*2/3 {
		t.Errorf("before settle: %d batches and %d uploads", len(seen), len(uploads))
	}
	for seq := uint64(1); seq <= last; seq++ {
		close(done[seq-1])
		if err := advance(t.Context(), sink, seq); err != nil {
			t.Error(err)
		}
		for <-succeeded != seq {
			continue
		}
	}
	attempts.Wait()
	must(t, advance(t.Context(), sink, last+1))
	holds(t, s, 1, last)
	tidy(t, s)
}

// A second attempt of the same term puts its manifest after the first one was written and deleted.
func TestALateAttemptOfTheSameTerm(t *testing.T) {
	s := storetest.NewMemory()
	var sink *store.Sink
	sink = opened(t, instead(s, storetest.PutManifest, func(ctx context.Context, do func(context.Context) error) error {
		deliver(t, sink, 1, 1, 1)
		must(t, s.Delete(ctx, fmt.Sprintf("batch-0-%020d.parquet", 1))) // a consumer takes it
		return do(ctx)
	}), parquet, 1, 1)
	deliver(t, sink, 1, 1, 2)
	holds(t, s, 2, 2)
	tidy(t, s)
}

func TestAFolderThatQuotesARecordStaysPrivate(t *testing.T) {
	failing := instead(storetest.NewMemory(), storetest.Part, func(context.Context, func(context.Context) error) error {
		return errors.New("PUT /part=1/batch-0-1: connection reset")
	})
	err := opened(t, failing, storetest.Split(), 1, 1).Deliver(t.Context(), batch(1, 1), sinktest.Accept)
	if err == nil || strings.Contains(record.Redact(err.Error()), "part=1") {
		t.Errorf("got %v", err)
	}
}

// The first attempt's completion is slow. The second finds neither the upload nor its object, and
// replaces the batch. The first then succeeds, so the second is cancelled before it has completed.
func TestACancelledReplacementIsCompleted(t *testing.T) {
	s := storetest.NewMemory()
	var sink *store.Sink
	var completions atomic.Int64
	var unseen atomic.Bool
	hooked := storetest.Hooked{Store: s, Hook: func(ctx context.Context, call string, do func(context.Context) error) error {
		if call == storetest.List && unseen.Swap(false) {
			return nil
		}
		if call != storetest.Complete {
			return do(ctx)
		}
		switch completions.Add(1) {
		case 1:
			err := do(ctx)
			if second := sink.Deliver(ctx, batch(1, 1), sinktest.Accept); !errors.Is(second, context.Canceled) {
				t.Errorf("the second attempt gave %v", second)
			}
			return err
		case 2:
			unseen.Store(true)
			return store.ErrNotFound
		case 3:
			return context.Canceled
		}
		return do(ctx)
	}}
	sink = opened(t, hooked, parquet, 1, 1)
	deliver(t, sink, 1, 1, 1)
	holds(t, s, 1, 1)
	tidy(t, s)
}

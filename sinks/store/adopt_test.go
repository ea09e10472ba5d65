package store_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/sinktest"
	"forebay/sinks/store"
	"forebay/sinks/store/storetest"
)

// adopted is the term and the cursor after an adoption.
const adopted = 1000

func textAt(next uint64) string { return fmt.Sprint("before ", next) }

func deliverText(t testing.TB, sink *store.Sink, term, seq uint64, text string) error {
	b := batch(term, seq)
	b.Positions = func() string { return text }
	return sink.Deliver(t.Context(), b, sinktest.Accept)
}

// begun returns a store that has batch 1 and its positions.
func begun(t testing.TB) store.Store {
	t.Helper()
	s := storetest.NewMemory()
	must(t, deliverText(t, opened(t, s, format.Config{}, 1, 1), 1, 1, textAt(2)))
	return s
}

func fence(t testing.TB, s store.Store) (sinks.Mark, error) {
	return storetest.NewSink(t, s, format.Config{}).Fence(t.Context(), sinktest.Identity(adopted, 0))
}

func fencesAt(t testing.TB, s store.Store, next uint64) {
	t.Helper()
	if m, err := fence(t, s); err != nil || m.Next != next || m.Positions != textAt(next) {
		t.Fatalf("Fence returned %+v (%v), want the mark before batch %d", m, err, next)
	}
}

func openAdopted(t testing.TB, s store.Store) error {
	id := sinktest.Identity(adopted, adopted)
	id.Positions = textAt(adopted)
	return storetest.NewSink(t, s, format.Config{}).Open(t.Context(), id)
}

// delayed fails batch 2 at the first call with a name. That call takes effect when arrive runs.
func delayed(t testing.TB, s store.Store, call string) (arrive func(context.Context) error) {
	t.Helper()
	slow := instead(s, call, func(_ context.Context, do func(context.Context) error) error {
		arrive = do
		return sinktest.ErrInjected
	})
	opened(t, s, format.Config{}, 1, 2) // completes batch 1
	if deliverText(t, opened(t, slow, storetest.Split(), 1, 2), 1, 2, textAt(3)) == nil {
		t.Fatal("the delivery did not fail")
	}
	return arrive
}

func TestAManifestArrivesAfterTheFence(t *testing.T) {
	s := begun(t)
	arrive := delayed(t, s, storetest.PutManifest)
	fencesAt(t, s, 2)
	must(t, arrive(t.Context()))
	must(t, openAdopted(t, s))
	holds(t, s, 1, 1)
	tidy(t, s)
}

func TestALateManifestBringsItsOwnPositions(t *testing.T) {
	s := begun(t)
	arrive := delayed(t, s, storetest.PutManifest)
	newer := opened(t, s, format.Config{}, 2, 2)
	must(t, arrive(t.Context()))
	must(t, deliverText(t, newer, 2, 2, "of the attempt that came second"))
	must(t, advance(t.Context(), newer, 3))
	fencesAt(t, s, 3)
}

// dying returns a store whose calls fail once left has counted down to 0.
func dying(s store.Store, left *atomic.Int64) store.Store {
	return storetest.Hooked{Store: s, Hook: func(ctx context.Context, _ string, do func(context.Context) error) error {
		if left.Add(-1) < 0 {
			return sinktest.ErrCrashed
		}
		return do(ctx)
	}}
}

// Batch 2 is partly visible, and may have lost an upload. The adoption dies at each of its calls.
func TestAdoptionDiesAtEveryCall(t *testing.T) {
	for lost, next := range map[bool]uint64{false: 3, true: 2} {
		var left atomic.Int64
		for k := int64(0); k == 0 || left.Load() < 0; k++ {
			s := begun(t)
			must(t, delayed(t, s, storetest.PutManifest)(t.Context()))
			uploads := storetest.Uploads(t, s)
			uploads[0].Tags = []string{uploads[0].ID + "1"}
			must(t, s.Complete(t.Context(), uploads[0]))
			if lost {
				must(t, s.Abort(t.Context(), uploads[1]))
			}
			left.Store(k)
			if _, err := fence(t, dying(s, &left)); err == nil {
				holds(t, s, 1, next-1)
				_ = openAdopted(t, dying(s, &left)) // it may die
			}
			if m, err := fence(t, s); err != nil || (m.Next != next && m.Next != adopted) || m.Positions != textAt(m.Next) {
				t.Fatalf("call %d, lost %v: Fence returned %+v (%v)", k, lost, m, err)
			}
			must(t, openAdopted(t, s))
			holds(t, s, 1, next-1)
		}
	}
}

func TestASinkIsAddedAgain(t *testing.T) {
	s := storetest.NewMemory()
	deliver(t, opened(t, s, format.Config{}, 1, 1), 1, 1, 1)
	must(t, s.Delete(t.Context(), storetest.Names(t, s, "batch-")[0]))
	err := storetest.NewSink(t, s, format.Config{}).Open(t.Context(), identity(1, 1))
	if err == nil || !strings.Contains(err.Error(), "move all objects out of the prefix, including _forebay/") {
		t.Fatalf("got %v, want a way on", err)
	}
	storetest.Replace(t, s, nil)
	deliver(t, opened(t, s, format.Config{}, 1, 1), 1, 1, 1)
	holds(t, s, 1, 1)
}

func TestPositionsCostNoRequest(t *testing.T) {
	var left atomic.Int64
	left.Store(1000)
	s := begun(t)
	sink := opened(t, dying(s, &left), format.Config{}, 1, 2)
	// Three calls for the file, three listings, and a put and a delete of manifest and cursor.
	left.Store(10)
	must(t, deliverText(t, sink, 1, 2, textAt(3)))
	must(t, advance(t.Context(), sink, 3))
	tidy(t, s)
	fencesAt(t, s, 3)
}

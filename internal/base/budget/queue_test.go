package budget_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"forebay/internal/base/budget"
)

// request is a call of Reserve in the background.
type request struct {
	memory *budget.Reservation
	err    error
	done   chan struct{}
}

func ask(ctx context.Context, q *budget.Queue, bytes int64) *request {
	r := &request{done: make(chan struct{})}
	go func() {
		defer close(r.done)
		r.memory, r.err = q.Reserve(ctx, bytes)
	}()
	synctest.Wait()
	return r
}

// expectServed checks which of the requests have returned, by their indexes.
func expectServed(t *testing.T, all []*request, want ...int) {
	t.Helper()
	synctest.Wait()
	var got []int
	for i, r := range all {
		select {
		case <-r.done:
			got = append(got, i)
		default:
		}
	}
	if !slices.Equal(got, want) {
		t.Fatalf("requests %v are served, want %v", got, want)
	}
}

func TestRequestsAreServedInOrderAndAnOversizedOneAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, q := t.Context(), budget.NewQueue(100, 100)
		all := []*request{ask(ctx, q, 40), ask(ctx, q, 40), ask(ctx, q, 500), ask(ctx, q, 10)}
		expectServed(t, all, 0, 1)
		if q.TryReserve(10) != nil {
			t.Error("TryReserve has overtaken a waiting request")
		}
		if q.TryReserve(0) == nil {
			t.Error("work that needs no memory was put off")
		}
		all[0].memory.Release()
		all[0].memory.Release()
		expectServed(t, all, 0, 1)
		all[1].memory.Release()
		expectServed(t, all, 0, 1, 2)
		all[2].memory.Release()
		expectServed(t, all, 0, 1, 2, 3)
		if got := q.Reserved(); got != 10 {
			t.Errorf("%d bytes are reserved, want 10", got)
		}
	})
}

func TestAWaitEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := budget.NewQueue(100, 100)
		short, cancel := context.WithCancel(t.Context())
		all := []*request{ask(t.Context(), q, 60), ask(short, q, 60), ask(t.Context(), q, 30)}
		expectServed(t, all, 0)
		cancel()
		expectServed(t, all, 0, 1, 2)
		if !errors.Is(all[1].err, context.Canceled) || q.Reserved() != 90 {
			t.Errorf("the error is %v, and %d bytes are reserved, want 90", all[1].err, q.Reserved())
		}
	})
}

func TestASlowHolderIsPassedOnlyBelowTheCeiling(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, q := t.Context(), budget.NewQueue(100, 200)
		all := []*request{ask(ctx, q, 90)}
		time.Sleep(budget.Patience)
		synctest.Wait()
		if q.TryReserve(90) != nil {
			t.Error("work that can be put off has exceeded the capacity")
		}
		all = append(all, ask(ctx, q, 90), ask(ctx, q, 90))
		time.Sleep(time.Hour)
		expectServed(t, all, 0, 1)
		all[0].memory.Release()
		expectServed(t, all, 0, 1, 2)
	})
}

func TestAReservationGrowsOnlyIntoFreeMemory(t *testing.T) {
	q := budget.NewQueue(100, 100)
	first, second := q.TryReserve(30), q.TryReserve(30)
	if !first.TryGrow(70) || first.TryGrow(71) || q.Reserved() != 100 {
		t.Errorf("%d bytes are reserved, want 100", q.Reserved())
	}
	second.Release()
	if !first.TryGrow(500) {
		t.Error("the only reservation could not exceed the capacity")
	}
	first.Release()
	if q.Reserved() != 0 {
		t.Errorf("%d bytes remain reserved", q.Reserved())
	}
}

package budget_test

import (
	"sync"
	"sync/atomic"
	"testing"

	"forebay/internal/base/budget"
)

func TestNoMoreIsTakenThanThereIs(t *testing.T) {
	var (
		b      = budget.New(100)
		taken  atomic.Int64
		takers sync.WaitGroup
	)
	for range 50 {
		takers.Go(func() {
			if b.Take(7) {
				taken.Add(7)
			}
		})
	}
	takers.Wait()
	if taken.Load() != 98 {
		t.Errorf("%d bytes were taken, want 98", taken.Load())
	}
	b.Give(98)
	if !b.Take(100) || b.Take(1) {
		t.Error("the budget is not 100 after all was given back")
	}
}

func TestAContextCarriesItsBudget(t *testing.T) {
	b := budget.New(1)
	if with, without := budget.Of(b.Attach(t.Context())), budget.Of(t.Context()); with != b || without != nil {
		t.Errorf("got %p and %p, want %p and nil", with, without, b)
	}
}

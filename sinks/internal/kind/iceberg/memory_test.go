package iceberg

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"forebay/internal/base/budget"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/mergeplan"
)

// compactWithin is compactLater with the node's queue of reservations.
func (l *lake) compactWithin(q *budget.Queue, s *Sink) {
	l.t.Helper()
	s.settings.Compact = true
	s.compactor.Seen = []mergeplan.Sighting{{At: time.Now().Add(-time.Hour), Sequence: l.metadata().LastSequenceNumber}}
	check(l.t, s.Watch(q.Attach(l.t.Context())))
	s.settings.Compact = false
}

func TestACompactionIsPutOffWhileMemoryIsShort(t *testing.T) {
	l, q := newLake(t, ""), budget.NewQueue(2*usualGroupBytes, 0)
	s, _ := l.twoFiles()
	other := q.TryReserve(1)
	l.compactWithin(q, s)
	l.hasFiles(s, 2)
	if s.compactor.failures > 0 || len(s.compactor.trouble.list()) > 0 {
		t.Errorf("the deferral counts as a failure: %q", noticesOf(s))
	}
	other.Release()
	l.compactWithin(q, s)
	l.hasFiles(s, 1)
	if q.Reserved() != 0 {
		t.Errorf("%d bytes remain reserved", q.Reserved())
	}
}

func TestACompactionThatWasPutOffForLongJoinsTheQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := budget.NewQueue(2*usualGroupBytes, 0)
		other := q.TryReserve(1)
		c := &compaction{Sink: &Sink{table: &table{}, settings: &Settings{}}}
		reserve := func() error {
			ctx, cancel := context.WithTimeout(q.Attach(t.Context()), maxCompactTime)
			defer cancel()
			memory, err := c.reserve(ctx)
			memory.Release()
			return err
		}
		says(t, reserve(), errNoMemory.Error())
		time.Sleep(maxDeferral)
		says(t, reserve(), errNoMemory.Error())
		if len(c.compactor.trouble.list()) != 1 {
			t.Error("a wait in vain gave no notice")
		}
		time.Sleep(maxDeferral)
		time.AfterFunc(time.Second, other.Release)
		check(t, reserve())
	})
}

func TestACompactionReservesMoreForALargeRow(t *testing.T) {
	l, q := newLake(t, ""), budget.NewQueue(record.DeliveryMemory(record.LargeBytes), 0)
	l.settings.RowGroupBytes = 1 << 20
	s := l.open(at(0, 1))
	l.deliver(s, 1, strings.Repeat("x", record.LargeBytes))
	l.deliver(s, 2, "b")
	other := q.TryReserve(1)
	l.compactWithin(q, s)
	l.hasFiles(s, 2)
	if s.compactor.largestRow < record.LargeBytes || s.compactor.failures > 0 {
		t.Errorf("the compactor knows a row of %d bytes, and %d failures", s.compactor.largestRow, s.compactor.failures)
	}
	other.Release()
	l.compactWithin(q, s)
	l.hasFiles(s, 1)
	l.hasNoOrphans()
}

func TestMatchedPositionsCountAgainstTheBudgetUntilTheCommit(t *testing.T) {
	const size, rows = 1 << 20, 1000
	l, lender := keyedLake(t), budget.New(size)
	s := l.open(at(0, 1))
	var lines []string
	for id := range rows {
		lines = append(lines, fmt.Sprintf(`{"id":%d}`, id))
	}
	l.send(s, lines...)
	check(t, s.Deliver(lender.Attach(t.Context()), keyedBatch(s, lines...), func(context.Context, []sinks.Refusal) error {
		if lender.Take(size - rows) {
			t.Error("the budget does not count the matched positions")
		}
		return nil
	}))
	if !lender.Take(size) || lender.Take(1) {
		t.Error("the budget is not as it was before the delivery")
	}
}

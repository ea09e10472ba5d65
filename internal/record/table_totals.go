package record

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
)

// MaxCountedTables bounds the totals of one sink, because a name that contains the date produces new
// tables for ever.
const MaxCountedTables = 1000

// TableTotals adds up the deliveries of one batcher, by sink and table. It travels in the batcher's
// context. The zero value is ready to use, and it is safe for concurrent use.
type TableTotals struct {
	mu    sync.Mutex
	sinks map[string]map[string]TableCount
}

type tableTotalsKey struct{}

// Attach returns a context in which [AddTables] counts into t.
func (t *TableTotals) Attach(ctx context.Context) context.Context {
	return context.WithValue(ctx, tableTotalsKey{}, t)
}

// BySink returns the tables of each sink that has reported any, in no particular order.
func (t *TableTotals) BySink() map[string][]TableCount {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := map[string][]TableCount{}
	for sink, tables := range t.sinks {
		all[sink] = slices.Collect(maps.Values(tables))
	}
	return all
}

// AddTables adds a delivered batch, if ctx has TableTotals. If the sink then has too many tables, it
// forgets those that have been idle for longest.
func AddTables(ctx context.Context, sink string, delivered []TableCount, cutAt int64) {
	t, ok := ctx.Value(tableTotalsKey{}).(*TableTotals)
	if !ok || len(delivered) == 0 {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.sinks == nil {
		t.sinks = map[string]map[string]TableCount{}
	}
	if t.sinks[sink] == nil {
		t.sinks[sink] = map[string]TableCount{}
	}
	tables := t.sinks[sink]
	for _, c := range delivered {
		if sum := tables[c.Table]; c.Written+c.Refused > 0 {
			tables[c.Table] = TableCount{c.Table, sum.Written + c.Written, sum.Refused + c.Refused, max(sum.CutAt, cutAt)}
		}
	}
	if excess := len(tables) - MaxCountedTables; excess > 0 {
		byAge := slices.SortedFunc(maps.Values(tables), func(a, b TableCount) int { return cmp.Compare(a.CutAt, b.CutAt) })
		for _, c := range byAge[:excess] {
			delete(tables, c.Table)
		}
	}
}

// ForgetTables discards the totals of a sink that has stopped, if ctx has TableTotals.
func ForgetTables(ctx context.Context, sink string) {
	if t, ok := ctx.Value(tableTotalsKey{}).(*TableTotals); ok {
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.sinks, sink)
	}
}

package batcher

import (
	"cmp"
	"maps"
	"slices"

	"forebay/internal/record"
)

// maxCountedTables bounds the counts of one sink, because a name that contains the date produces new
// tables for ever.
const maxCountedTables = 1000

// Tables returns the counts of each table of a sink with several tables, in no particular order. They
// cover the same deliveries as [Batcher.Counts].
func (b *Batcher) Tables() map[string][]record.TableCount {
	all := map[string][]record.TableCount{}
	for _, w := range b.sinks() {
		w.mu.Lock()
		if len(w.tables) > 0 {
			all[w.cfg.Name] = slices.Collect(maps.Values(w.tables))
		}
		w.mu.Unlock()
	}
	return all
}

// countTables adds a delivery, and forgets the tables that have been idle for longest if there are too
// many. The caller must hold w.mu.
func (w *worker) countTables(delivered []record.TableCount, cutAt int64) {
	for _, c := range delivered {
		if c.Written+c.Refused == 0 {
			continue
		}
		if w.tables == nil {
			w.tables = map[string]record.TableCount{}
		}
		sum := w.tables[c.Table]
		w.tables[c.Table] = record.TableCount{
			Table: c.Table, Written: sum.Written + c.Written, Refused: sum.Refused + c.Refused, CutAt: max(sum.CutAt, cutAt),
		}
	}
	if excess := len(w.tables) - maxCountedTables; excess > 0 {
		byAge := slices.SortedFunc(maps.Values(w.tables), func(a, b record.TableCount) int { return cmp.Compare(a.CutAt, b.CutAt) })
		for _, c := range byAge[:excess] {
			delete(w.tables, c.Table)
		}
	}
}

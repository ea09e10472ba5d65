package audit

import (
	"cmp"
	"slices"
	"sort"

	"forebay/internal/readback"
)

// A truncate is a delete of every key of its table. The audit does not know those keys when it reads
// the event, so it keeps the truncates in memory, and inserts them into the history of each key.

// truncates has the truncates of each table, as changes without a key.
type truncates map[readback.TableID][]*change

func (all truncates) add(t change) { all[t.Table] = append(all[t.Table], &t) }

// noteIfRefusedTruncate reports whether the record that was just evaluated is a truncate that the
// sink has refused, or would refuse. A sink never applies one that arrives as a letter.
func (k *keyComparison) noteIfRefusedTruncate(g given) bool {
	if !readback.IsTruncate(&k.changes) {
		return false
	}
	isRefused := k.changes.Refused != nil || g.refused || g.letter || g.share.refused.has(g.Offset)
	if isRefused {
		table := readback.TableIDOf(k.changes.Table)
		k.refusedUntil[table] = max(k.refusedUntil[table], g.Timestamp)
	}
	return isRefused
}

// precedesRefusedTruncate reports whether an operator was told to delete the row of a change. To
// report that row as absent would lead to a repair that restores it. Only timestamps can order the
// change and the truncate, which is usually in another partition.
func (k *keyComparison) precedesRefusedTruncate(c *change) bool {
	until, isRefused := k.refusedUntil[c.Table]
	return isRefused && c.timestamp <= until
}

// keepCompared removes the truncates that are no longer in the range, and sorts the others.
func (all truncates) keepCompared(k *keyComparison) {
	for table, list := range all {
		list = slices.DeleteFunc(list, func(t *change) bool {
			at := item{lane: t.batch.Lane, seq: t.batch.Seq, offset: t.offset}
			return t.earlier || (!t.later && !k.includes(k.shares[t.stream], at))
		})
		slices.SortFunc(list, compareChanges)
		all[table] = list
	}
}

// compareChanges is the order in which [byKey] sorts the changes of a key.
func compareChanges(a, b *change) int {
	return cmp.Or(cmp.Compare(a.rank(), b.rank()), cmp.Compare(uint64(a.at), uint64(b.at)), cmp.Compare(a.nth, b.nth))
}

// between returns the truncates after one change of a key and before the next, which is nil at the
// end of the history. Consecutive truncates have the same effect, so it returns only the last
// delivered one and the first later one.
func (all truncates) between(previous, next *change) []*change {
	list := all[previous.Table]
	firstAfter := func(c *change) int {
		return sort.Search(len(list), func(i int) bool { return compareChanges(list[i], c) > 0 })
	}
	if next != nil {
		list = list[:firstAfter(next)]
	}
	list = list[firstAfter(previous):]
	later := countDelivered(list)
	return list[max(later-1, 0):min(later+1, len(list))]
}

func countDelivered(list []*change) int {
	return sort.Search(len(list), func(i int) bool { return list[i].later })
}

// addTruncates adds the truncates that precede a change of a key, or that end its history if next is nil.
func (k *keyComparison) addTruncates(h *keyHistory, next *change) {
	if h.previous != nil {
		for _, t := range k.truncates.between(h.previous, next) {
			k.addTruncate(h, t, h.previous.Key)
		}
	}
	h.previous = next
}

// truncateStray applies the last delivered truncate to a row that no record has written, and that
// would otherwise be excused as older than the range. That requires knowing every key that was
// written after the truncate, which lost records, an earlier mapping and sampled windows prevent.
func (k *keyComparison) truncateStray(h *keyHistory) {
	isStray := h.row != nil && h.last == nil && !h.hasLater
	knowsAllKeys := !k.holes && !k.remapped && k.audit.live == nil
	if !isStray || !knowsAllKeys {
		return
	}
	list := k.truncates[h.row.table]
	if n := countDelivered(list); n > 0 && list[n-1].reaches(h.row) {
		k.addTruncate(h, list[n-1], h.row.key)
	}
}

func (k *keyComparison) addTruncate(h *keyHistory, t *change, key readback.Key) {
	ofKey := *t
	ofKey.Key = key
	h.add(&ofKey, k.shares[t.stream])
}

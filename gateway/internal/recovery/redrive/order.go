package redrive

import (
	"cmp"
	"slices"

	"forebay/gateway/internal/delivery/positions"
)

// sortForDelivery orders the records of a partition by offset, and interleaves the partitions by
// timestamp.
func sortForDelivery(all []*candidate) {
	slices.SortFunc(all, func(a, b *candidate) int {
		return cmp.Or(a.partition().Compare(b.partition()), cmp.Compare(a.generation(), b.generation()), cmp.Compare(a.Offset, b.Offset))
	})
	// A timestamp that goes backward must not reorder its partition.
	times := make(map[*candidate]int64, len(all))
	for i, c := range all {
		times[c] = c.timestamp
		if i > 0 && all[i-1].partition() == c.partition() {
			times[c] = max(c.timestamp, times[all[i-1]])
		}
	}
	slices.SortStableFunc(all, func(a, b *candidate) int { return cmp.Compare(times[a], times[b]) })
}

// generation is lower for a record that precedes the present records of its partition.
func (p *place) generation() int {
	if p.isOffsetReused {
		return 0
	}
	return 1
}

// groupsOf splits sorted records into as few groups as keep each row's records in order. The log
// delivers a group in the order of its ids, which differs from that of the offsets if a record was
// parked a second time.
func groupsOf(sorted []*candidate) (groups [][]uint64) {
	// chain is a row, or a whole partition if the rows of one of its records are unknown.
	type chain struct {
		row       uint64
		partition positions.Partition
	}
	type member struct {
		group int
		id    uint64
	}
	isOneChain := map[positions.Partition]bool{}
	for _, c := range sorted {
		if c.isRowUnknown || c.empties {
			isOneChain[c.partition()] = true
		}
	}
	last := map[chain]member{}
	for _, c := range sorted {
		var chains []chain
		for _, r := range c.rows {
			chains = append(chains, chain{row: r.digest})
		}
		if isOneChain[c.partition()] {
			chains = append(chains, chain{partition: c.partition()})
		}
		group := 0
		for _, name := range chains {
			before := last[name]
			if before.id > c.id {
				before.group++
			}
			group = max(group, before.group)
		}
		for _, name := range chains {
			last[name] = member{group, c.id}
		}
		if group == len(groups) {
			groups = append(groups, nil)
		}
		groups[group] = append(groups[group], c.id)
	}
	return groups
}

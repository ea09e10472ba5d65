package keep

import "slices"

const (
	// The log shrinks from one snapshot to the next, so more snapshots mean smaller steps. These
	// constants limit the snapshots between the floor's snapshot and the newest one. A lane may
	// always keep keepBetween of them. It keeps up to keepMost, if they fit into a budget. The
	// budget is keepBytes or 1/keepShare of the log's limit, whichever is larger.
	keepBetween = 16
	keepMost    = 256
	keepBytes   = 16 << 20
	keepShare   = 256
)

// Between returns how many snapshots may stay between the floor's and the newest. There are n
// snapshots of size bytes in total, and the log may take maxBytes.
func Between(n int, size, maxBytes int64) int {
	fit := int64(n) * max(keepBytes, maxBytes/keepShare) / max(size, 1)
	return int(min(max(fit, keepBetween), keepMost))
}

// Below returns the floor's snapshot: the newest one below the floor, or 0. indexes is sorted
// newest first. The log keeps every entry from that index on. A follower that is too far behind
// gets that snapshot.
func Below(indexes []uint64, floor uint64) uint64 {
	for _, index := range indexes {
		if index < floor {
			return index
		}
	}
	return 0
}

// Spare returns the snapshot that followers get after a start, until the state has caught up. It
// is the oldest snapshot from which the log continues, or 0 if the log begins at entry 1. indexes
// is sorted newest first.
//
// That snapshot is safe to send. A log is only ever cut back to the floor's snapshot, and older
// snapshots are removed after that.
func Spare(indexes []uint64, first uint64) uint64 {
	spare := uint64(0)
	for _, index := range indexes {
		if first > 1 && index+1 >= first {
			spare = index
		}
	}
	return spare
}

// Offered reports whether a follower may get the snapshot at index. It must lie below the floor or
// be the spare. The log must also continue from it: first is where the log began when it was
// opened or emptied.
func Offered(index, floor, first, spare uint64) bool {
	return (index < floor || index == spare) && index+1 >= first
}

// Superfluous returns the positions in indexes of the snapshots that can go. indexes is sorted
// newest first. All snapshots older than the floor's go. Then, while more than keep lie between
// the floor's and the newest, the one with the closest neighbours goes.
func Superfluous(indexes []uint64, floor uint64, keep int) []int {
	var live, gone []int
	for i, index := range indexes {
		live = append(live, i)
		if index < floor {
			for j := i + 1; j < len(indexes); j++ {
				gone = append(gone, j)
			}
			break
		}
	}
	for len(live)-2 > keep {
		best := 1
		for k := 1; k < len(live)-1; k++ {
			if indexes[live[k-1]]-indexes[live[k+1]] < indexes[live[best-1]]-indexes[live[best+1]] {
				best = k
			}
		}
		gone = append(gone, live[best])
		live = slices.Delete(live, best, best+1)
	}
	slices.Sort(gone)
	return gone
}

package keep

import (
	"maps"
	"math"
	"slices"
	"strings"

	"forebay/internal/base/hold"
)

// HeldOthers is the reason for holding intake while the leader has room but a majority has none. A
// colon and the names of the nodes follow it.
const HeldOthers = hold.Others

// Disk is the state of another voter's disk, as that node last reported it. The zero value means
// that nothing is known, and counts as having room.
type Disk struct {
	// Free is the disk's free space. MinFree is that node's wal.minFree.
	Free, MinFree int64
	// Log is the size of the logs of all lanes on that node. MaxLog is their limit.
	Log, MaxLog int64
	// Away is set if the node has not answered for a while.
	Away bool
}

// HeldByOthers returns the reason for holding intake if no majority of the voters can take blocks.
// A voter cannot if its disk is full or it is away. now is the current reason, as for HeldBy.
// Nothing is held while no disk is full, because Raft itself detects a missing majority.
func HeldByOthers(now string, others map[string]Disk) string {
	more := int64(0)
	if hold.Parse(now).Limit == HeldOthers {
		more = 2
	}
	if lacking := Lacking(others, more); lacking != "" {
		return hold.Reason{Limit: HeldOthers, Detail: lacking}.String()
	}
	return ""
}

// Lacking names the full and the absent voters if the rest is no majority and a disk is full.
// Otherwise it returns "". A disk is full if its free space is below its MinFree plus more
// percent.
func Lacking(others map[string]Disk, more int64) string {
	var full, away []string
	for _, node := range slices.Sorted(maps.Keys(others)) {
		switch d := others[node]; {
		case d.MinFree > 0 && d.Free < d.MinFree+d.MinFree/100*more:
			full = append(full, node)
		case d.Away:
			away = append(away, node+" is away")
		}
	}
	voters := len(others) + 1
	if len(full) == 0 || voters-len(full)-len(away) > voters/2 {
		return ""
	}
	return strings.Join(append(full, away...), ", ")
}

// DueByOthers is DueByRoom for the disks and logs of the other voters. Their logs may be some
// segments larger than the leader's, or have a lower limit. That would hold the lanes that they
// lead.
//
// bytes is the size of this lane's log, and decides its share of the excess. v.Freed must say what
// the other nodes can free. Nodes that are away are ignored, because a release would not help
// them.
func DueByOthers(v View, bytes int64, others map[string]Disk) uint64 {
	release := uint64(0)
	for _, d := range others {
		if d.Away {
			continue
		}
		release = max(release, DueByRoom(v, Limits{MinFree: d.MinFree}, Usage{Free: d.Free}))
		ease := EaseBytes(d.MaxLog)
		if d.MaxLog > 0 && d.Log >= resumeBytes(d.MaxLog) {
			share := float64(d.Log-ease) * min(1, float64(bytes)/float64(d.Log))
			release = max(release, DueByRoom(v, Limits{MaxBytes: d.MaxLog}, Usage{Bytes: ease + int64(math.Ceil(share))}))
		}
	}
	return release
}

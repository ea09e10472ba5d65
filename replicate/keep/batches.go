package keep

import (
	"sort"

	"forebay/internal/base/hold"
)

// The reasons for holding intake. Each names the limit that was reached.
const (
	HeldMaxBytes   = hold.MaxBytes
	HeldMinFree    = hold.MinFree
	HeldMaxBatches = hold.MaxBatches
)

// View describes the kept batches. Numbers between First and Last may have been given up. For such
// a number, CutAt, Count and Freed answer as for the batch before it.
type View struct {
	// First and Last are the oldest and the newest kept batch. Last < First if none is kept.
	First, Last uint64
	// Delivered is the newest batch that every sink has. It is 0 if there is none, or no sink.
	Delivered uint64
	// CutAt returns the time of a batch's cut in Unix milliseconds. It grows with seq, except
	// where the log's time was set back.
	CutAt func(seq uint64) int64
	// LastCutAt is the time of the newest cut, or the time that the log was set back to
	// afterwards. It is 0 if it is not known.
	LastCutAt int64
	// After returns the next kept batch, or a number beyond Last. A nil After means seq+1.
	After func(seq uint64) uint64
	// Count returns the number of kept batches up to seq.
	Count func(seq uint64) uint64
	// Freed returns how many bytes the disk gets back when all batches up to seq are released. It
	// includes Usage.Leaving, and never falls as seq grows. First-1 means that no batch is
	// released.
	Freed func(seq uint64) int64
}

// Limits are the configured bounds of the log. 0 means no limit.
type Limits struct {
	MaxBytes, MinFree int64
	MaxBatches        uint64
}

// Usage is a measurement of the log and its disk.
type Usage struct {
	// Bytes is the size of the logs of all lanes of the node. Beside is the other lanes' part.
	Bytes, Beside int64
	Free          int64
	// Leaving is the size of this lane's deleted entries that are still on disk. It counts in
	// Bytes, and not yet in Free.
	Leaving int64
	Batches uint64
	// NoInodes is set if Free is 0 because the disk cannot create files.
	NoInodes bool
}

// EaseBytes is the size at which delivered batches are released early. It lies below the limit, so
// that a steady flow never has to be held.
func EaseBytes(maxBytes int64) int64 { return maxBytes - maxBytes/16 }

// EaseFree is the free space at which delivered batches are released early.
func EaseFree(minFree int64) int64 { return minFree + minFree/8 }

func easeBatches(maxBatches uint64) uint64 { return maxBatches - maxBatches/16 - 1 }

// DueByRoom returns the newest batch that must be released early because room is low. It picks the
// fewest batches, oldest first, that bring the log back within its bounds. If that is not
// possible, it frees as much as it can. It returns 0 if no batch needs to go, or none can.
func DueByRoom(v View, l Limits, u Usage) uint64 {
	end := min(v.Delivered, v.Last)
	if v.First == 0 || end < v.First {
		return 0
	}
	need := int64(0)
	if l.MaxBytes > 0 {
		need = max(need, u.ownShare(l.MaxBytes))
	}
	if l.MinFree > 0 {
		need = max(need, EaseFree(l.MinFree)-u.Free)
	}
	var release uint64
	if need > 0 {
		need = min(need, v.Freed(end))
	}
	if need > 0 && need > v.Freed(v.First-1) {
		n := sort.Search(int(end-v.First), func(i int) bool { return v.Freed(v.First+uint64(i)) >= need })
		release = v.First + uint64(n)
	}
	if ease := easeBatches(l.MaxBatches); l.MaxBatches > 0 && u.Batches > ease {
		n := sort.Search(int(end-v.First), func(i int) bool { return v.Count(v.First+uint64(i)) >= u.Batches-ease })
		release = max(release, v.First+uint64(n))
	}
	return release
}

// ownShare is how many bytes this lane should free for the limit of the whole node. Each lane
// frees in proportion to its size, so all lanes reach about equally far back in time. Close to the
// limit each lane tries to free the whole excess, because only a small lane may have delivered
// batches.
func (u Usage) ownShare(maxBytes int64) int64 {
	over := u.Bytes - EaseBytes(maxBytes)
	if over <= 0 || u.Bytes >= resumeBytes(maxBytes) {
		return over
	}
	return int64(float64(over) * float64(u.Bytes-u.Beside) / float64(u.Bytes))
}

// resumeBytes is the size below which held intake opens again.
func resumeBytes(maxBytes int64) int64 { return maxBytes - maxBytes/50 }

// After returns the usage as it will be when the batches up to seq are released.
func (u Usage) After(v View, seq uint64) Usage {
	freed, gone := u.Leaving, uint64(0)
	if seq >= v.First {
		freed = v.Freed(seq)
		// u is older than v, so v may count batches that u does not.
		gone = min(u.Batches, v.Count(seq))
	}
	return Usage{Bytes: u.Bytes - freed, Beside: u.Beside, Free: u.Free + freed, Batches: u.Batches - gone}
}

// HeldBy returns the reason for holding intake, or "". now is the current reason: a hold ends only
// 2 % inside the limit that began it. u must be the usage after the due releases, because
// delivered batches go before intake is held.
func HeldBy(now string, l Limits, u Usage) string {
	slack := func(reason string, bound int64) int64 {
		if now == reason {
			return bound / 50
		}
		return 0
	}
	switch {
	case l.MaxBytes > 0 && u.Bytes >= l.MaxBytes-slack(HeldMaxBytes, l.MaxBytes):
		return HeldMaxBytes
	case l.MinFree > 0 && u.Free < l.MinFree+slack(HeldMinFree, l.MinFree):
		return HeldMinFree
	case l.MaxBatches > 0 && u.Batches >= l.MaxBatches-uint64(slack(HeldMaxBatches, int64(l.MaxBatches))):
		return HeldMaxBatches
	default:
		return ""
	}
}

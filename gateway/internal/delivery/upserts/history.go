package upserts

import (
	"cmp"
	"slices"

	"forebay/internal/readback"
)

// keyHistory sums up the writes of one spelling of a key.
type keyHistory struct {
	failing Cases
	lanes   []laneWrites
	// byArrival is true if no version decides between the writes.
	byArrival bool
}

// laneWrites is what one lane has of a key. lastSeq is its last batch in the range, or 0.
type laneWrites struct {
	lane    uint32
	lastSeq uint64
	// oldest and newest are timestamps.
	oldest, newest int64
}

func (k *keyHistory) add(it item) {
	if it.role == Failing {
		k.failing.Add(1, it.note)
		return
	}
	if it.role == Repeated {
		k.failing = Cases{}
	}
	k.byArrival = k.byArrival || it.Is(readback.Deletes|readback.SoftDeletes) || (it.Version == "" && !it.Is(readback.Yields))
	if n := len(k.lanes); n == 0 || k.lanes[n-1].lane != it.Lane {
		k.lanes = append(k.lanes, laneWrites{lane: it.Lane, oldest: it.Timestamp})
	}
	l := &k.lanes[len(k.lanes)-1]
	l.oldest, l.newest = min(l.oldest, it.Timestamp), max(l.newest, it.Timestamp)
	if it.role == Repeated || it.role == Untried {
		l.lastSeq = it.Seq
	}
}

// end adds the key to the findings, and begins the next.
func (k *keyHistory) end(found *Findings) {
	found.Refused.Add(k.failing.Count, k.failing.Example)
	if len(k.lanes) > 1 && k.byArrival {
		k.noteSplit(found)
	}
	*k = keyHistory{lanes: k.lanes[:0]}
}

func (k *keyHistory) noteSplit(found *Findings) {
	winner := slices.MaxFunc(k.lanes, func(a, b laneWrites) int { return cmp.Compare(a.newest, b.newest) })
	split := false
	for _, l := range k.lanes {
		if l.lane == winner.lane {
			continue
		}
		found.Moves.add(l.newest, winner.oldest)
		if l.lastSeq > 0 {
			split = true
			found.SplitUntil[l.lane] = max(found.SplitUntil[l.lane], l.lastSeq+1)
		}
	}
	if split {
		found.Split++
	}
}

// rowHistory sums up the writes of all keys that the table may take for one.
type rowHistory struct {
	hasEarlier, hasLater, isStored bool
	inRange                        int
	// earlier and coming are the highest versions before the range, and from its start on.
	earlier, coming readback.Version
	// endsPartial is true if the write with the version coming leaves some columns alone.
	endsPartial bool
	// unbound is true if the stored version does not decide about some write.
	unbound bool
	// endsWithSnapshot is true if the last write keeps the stored version. A rewind applies such a
	// write regardless of that version only if no later write follows it.
	endsWithSnapshot bool
	// selfSufficient is true if some write of the range needs no stored row.
	selfSufficient bool
	// softDeleted is true if the key has a soft delete. Those do not count as writes above.
	// endsSoftDeleted is true if one of them has the version coming.
	softDeleted, endsSoftDeleted bool
}

// addSoftDelete takes a change that replaces none of the row's values, but may raise its version.
func (r *rowHistory) addSoftDelete(it item) {
	r.softDeleted = true
	switch {
	case it.Is(readback.Unordered):
		r.unbound = r.unbound || it.role != Earlier
	case it.role == Earlier:
		r.earlier = max(r.earlier, it.Version)
	case it.Version > r.coming:
		r.coming = it.Version
		r.endsSoftDeleted = true
	}
}

func (r *rowHistory) add(it item) {
	if it.Is(readback.SoftDeletes) {
		r.addSoftDelete(it)
		return
	}
	switch it.role {
	case Earlier:
		r.hasEarlier = !it.Is(readback.Deletes)
		r.earlier = max(r.earlier, it.Version)
		if !r.hasEarlier {
			r.earlier = ""
		}
		return
	case Later:
		r.hasLater = true
	default:
		r.inRange++
		r.selfSufficient = r.selfSufficient || !it.Is(readback.NeedsRow)
	}
	if r.endsWithSnapshot = it.Is(readback.KeepsVersion); r.endsWithSnapshot {
		return
	}
	r.unbound = r.unbound || it.Version == "" || it.Is(readback.Unordered)
	if it.Is(readback.Deletes) && it.Version >= r.earlier {
		r.earlier = ""
	}
	if it.Version >= r.coming {
		r.coming = it.Version
		r.endsPartial = !it.Is(readback.Whole)
		r.endsSoftDeleted = false
	}
}

// isLastWritten reports whether the range has the last write of the row.
func (r *rowHistory) isLastWritten() bool { return r.inRange > 0 && !r.hasLater }

// judge takes a stored row, after all writes.
func (r *rowHistory) judge(row item, found *Findings) {
	r.isStored = true
	byRange := row.role == storedByRange
	rewritten := r.inRange > 0 || r.hasLater
	if byRange && !rewritten && r.softDeleted { // nothing in the range could write the row again
		found.Partial++
	}
	switch {
	case byRange && !rewritten && r.hasEarlier:
		found.Overwritten.Add(1, row.note)
	case byRange && !rewritten:
		found.Stale.Add(1, row.note)
	case !rewritten && !r.hasEarlier && !r.softDeleted:
		found.Unexplained.Add(1, row.note)
	case r.inRange == 0 || r.unbound || r.endsWithSnapshot:
	case byRange && r.earlier > r.coming:
		found.Overwritten.Add(1, row.note)
	case byRange && row.Version > r.coming:
		found.Stale.Add(1, row.note)
	case row.Version > max(r.earlier, r.coming):
		found.Ahead.Add(1, row.note)
	case r.endsPartial && r.inRange > 1, r.endsSoftDeleted:
		found.HeldBack++
	}
}

// end adds the row to the findings, and begins the next.
func (r *rowHistory) end(found *Findings) {
	if r.inRange > 0 && !r.selfSufficient {
		found.Partial++
		if !r.isStored {
			found.Rowless++
		}
	}
	*r = rowHistory{}
}

package model

import (
	"slices"

	"forebay/internal/base/checkpoint"
	"forebay/replicate/keep"
	"forebay/replicate/state"
)

// floor returns the first entry that the node's state still needs.
func (n *node) floor() uint64 {
	if n.w.mistake == NoFloor {
		return n.applied + 1
	}
	return max(n.st.Floor(), n.base)
}

func (n *node) indexes() []uint64 {
	out := make([]uint64, 0, len(n.snapshots))
	for _, s := range n.snapshots {
		out = append(out, s.index)
	}
	return out
}

func (n *node) checkpoints() checkpoint.History {
	value, _ := n.st.Value(checkpoint.Key)
	return checkpoint.Parse(value)
}

// snapshot takes a snapshot and compacts.
func (n *node) snapshot() {
	if !n.up {
		return
	}
	if len(n.snapshots) == 0 || n.applied > n.snapshots[0].index {
		if term, known := n.termAt(n.applied); known && n.applied > 0 {
			s := snapshot{index: n.applied, term: term, data: n.st.Marshal(nil), installed: n.applied < n.base}
			for _, c := range n.confs {
				if c.index <= n.applied {
					s.conf = c
				}
			}
			n.snapshots = slices.Insert(n.snapshots, 0, s)
		}
	}
	n.compact()
}

// compact removes the entries, then the snapshots, that the floor's snapshot makes superfluous.
func (n *node) compact() {
	floor := n.floor()
	if first := keep.Below(n.indexes(), floor); first > n.first {
		n.log = slices.Clone(n.log[first-n.first:])
		n.first = first
	}
	for _, i := range slices.Backward(keep.Superfluous(n.indexes(), floor, 2+n.w.rng.IntN(4))) {
		n.snapshots = slices.Delete(n.snapshots, i, i+1)
	}
}

// offered returns the snapshot for a follower that is too far behind: the newest one below the
// floor.
func (n *node) offered() (snapshot, bool) {
	if len(n.snapshots) > 0 && n.w.mistake == NewestSnapshot {
		return n.snapshots[0], true
	}
	for _, s := range n.snapshots {
		if keep.Offered(s.index, n.floor(), n.base, n.spare) {
			return s, true
		}
	}
	return snapshot{}, false
}

// install gives a follower the floor's snapshot, and drops the follower's log. It returns false if
// the follower crashed meanwhile.
func (n *node) install(f *node) bool {
	s, found := n.offered()
	if !found {
		n.w.fail("node %d has entries %d to %d, snapshots %v and floor %d: it cannot bring up node %d, which ends at %d",
			n.at, n.first, n.last(), n.indexes(), n.floor(), f.at, f.last())
	}
	s.installed = true
	n.w.note("node %d installs snapshot %d on node %d", n.at, s.index, f.at)
	f.snapshots = slices.DeleteFunc(f.snapshots, func(o snapshot) bool { return o.index == s.index })
	at := 0
	for at < len(f.snapshots) && f.snapshots[at].index > s.index {
		at++
	}
	f.snapshots = slices.Insert(f.snapshots, at, s)
	if n.w.chance(8) {
		f.crash() // the snapshot is durable, and the old log is still there
		return false
	}
	f.snapshots = slices.Delete(f.snapshots, 0, at)
	f.beginAfter(s)
	f.take(s)
	f.commit = s.index
	return true
}

// apply applies committed entries to the state.
func (n *node) apply(most int) {
	if !n.up {
		return
	}
	for ; most > 0 && n.applied < n.commit; most-- {
		n.applied++
		e := n.log[n.applied-n.first]
		out := state.Outcome{}
		if e.data != nil {
			out = n.st.Apply(n.applied, e.data)
		}
		n.w.oracle.compare(n, n.applied, &e, out)
		if n.lead != nil {
			n.lead.outcome(n.applied, e.term, out)
		}
		if n.checkpoints().Newest() != n.applied {
			continue
		}
		if !n.w.faultFree && n.w.chance(20) {
			n.crash() // the checkpoint is applied, and its snapshot is not durable yet
			return
		}
		n.snapshot()
	}
	if n.w.chance(4) {
		n.compact() // the floor moves with applied entries, not with snapshots
	}
}

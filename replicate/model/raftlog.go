package model

import (
	"github.com/hashicorp/raft"

	"forebay/replicate/keep"
	"forebay/replicate/peer"
	"forebay/replicate/state"
)

// entry is a log entry: a command, or one of Raft's own.
type entry struct {
	term uint64
	data []byte
	conf *raft.Configuration
	// serials are the records of a block.
	serials []int32
}

// snapshot is a state with Raft's metadata.
type snapshot struct {
	index, term uint64
	data        []byte
	conf        indexedConf
	installed   bool
}

// indexedConf is a configuration with the index of its entry.
type indexedConf struct {
	index uint64
	conf  raft.Configuration
}

const nobody = -1

// node is a cluster node with its disk.
type node struct {
	w      *World
	at     int
	who    peer.Identity
	wanted bool // the operator wants it in the lane
	up     bool

	// On disk. log[i] is entry first+i.
	first     uint64
	log       []entry
	confs     []indexedConf
	term      uint64
	voted     int
	snapshots []snapshot // newest first

	// In memory.
	st              *state.State
	applied, commit uint64
	// As in replicate's snapshots: the log has nothing below base, whatever the state says.
	base, spare uint64
	lead        *leaderState
}

func (n *node) last() uint64 { return n.first + uint64(len(n.log)) - 1 }

// termAt returns an entry's term, or false if the node does not know it.
func (n *node) termAt(index uint64) (uint64, bool) {
	switch {
	case index == 0:
		return 0, true
	case index >= n.first && index <= n.last():
		return n.log[index-n.first].term, true
	case len(n.snapshots) > 0 && n.snapshots[0].index == index:
		return n.snapshots[0].term, true
	}
	return 0, false
}

func (n *node) lastTerm() uint64 {
	term, _ := n.termAt(n.last())
	return term
}

// conf returns the newest configuration, committed or not.
func (n *node) conf() raft.Configuration {
	if len(n.confs) == 0 {
		return raft.Configuration{}
	}
	return n.confs[len(n.confs)-1].conf
}

func (n *node) append(e entry) uint64 {
	n.log = append(n.log, e)
	if e.conf != nil {
		n.confs = append(n.confs, indexedConf{n.last(), *e.conf})
	}
	return n.last()
}

// cutFrom removes a conflicting tail.
func (n *node) cutFrom(index uint64) {
	if index <= n.applied || index <= n.commit {
		n.w.fail("node %d removes entry %d, which was committed", n.at, index)
	}
	n.log = n.log[:index-n.first]
	for len(n.confs) > 0 && n.confs[len(n.confs)-1].index >= index {
		n.confs = n.confs[:len(n.confs)-1]
	}
}

// crash loses the node's memory.
func (n *node) crash() {
	if !n.up {
		return
	}
	n.w.note("node %d crashes", n.at)
	n.up, n.lead, n.st = false, nil, nil
	n.w.forgetLate(n)
}

// start opens the disk, as Open does.
func (n *node) start() {
	if n.up {
		return
	}
	n.up, n.st, n.applied, n.commit, n.base = true, state.New(), 0, 0, 0
	if len(n.snapshots) > 0 {
		s := n.snapshots[0]
		if term, known := n.termInLog(s.index); n.last() < s.index || (known && term != s.term) {
			if !s.installed {
				n.w.fail("the log of node %d ends at %d, below its own snapshot %d", n.at, n.last(), s.index)
			}
			n.beginAfter(s)
		}
		if n.first > s.index+1 {
			n.w.fail("the log of node %d begins at %d, and its newest snapshot is %d", n.at, n.first, s.index)
		}
		n.take(s)
	} else if n.first > 1 {
		n.w.fail("the log of node %d begins at %d without a snapshot", n.at, n.first)
	}
	n.base = n.first
	if n.w.mistake != NoSpare {
		n.spare = keep.Spare(n.indexes(), n.first)
	}
	n.w.note("node %d starts with entries %d to %d and snapshot %d", n.at, n.first, n.last(), n.applied)
}

func (n *node) termInLog(index uint64) (uint64, bool) {
	if index < n.first || index > n.last() {
		return 0, false
	}
	return n.termAt(index)
}

// beginAfter empties the log for a snapshot.
func (n *node) beginAfter(s snapshot) {
	n.log, n.first, n.base, n.spare = nil, s.index+1, s.index+1, 0
	n.confs = append(n.confs[:0], s.conf)
}

// take restores the state from a snapshot.
func (n *node) take(s snapshot) {
	st, err := state.Unmarshal(s.data)
	if err != nil {
		n.w.fail("node %d cannot read snapshot %d: %v", n.at, s.index, err)
	}
	n.st, n.applied, n.commit = st, s.index, max(n.commit, s.index)
}

// wipe gives a node an empty disk, if the lane can survive that.
func (n *node) wipe() {
	if !n.w.canLose(n) {
		return
	}
	n.crash()
	n.empty()
	n.w.note("the disk of node %d is emptied", n.at)
}

func (n *node) empty() {
	n.who = n.w.identity(n.at)
	n.first, n.log, n.confs, n.term, n.voted, n.snapshots = 1, nil, nil, 0, nobody, nil
}

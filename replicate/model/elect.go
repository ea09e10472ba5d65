package model

import (
	"slices"

	"github.com/hashicorp/raft"

	"forebay/replicate/peer"
)

func (w *World) identity(at int) peer.Identity {
	w.fresh++
	return peer.Identity{Node: string(rune('a' + at)), Incarnation: [16]byte{w.fresh, 1}}
}

func server(n *node, how raft.ServerSuffrage) raft.Server {
	return raft.Server{Suffrage: how, ID: raft.ServerID(n.who.Node), Address: peer.AddressOf(n.who)}
}

// form gives the first voters their first entry, and starts all nodes.
func (w *World) form(size int) {
	var conf raft.Configuration
	for _, n := range w.nodes[:size] {
		conf.Servers = append(conf.Servers, server(n, raft.Voter))
	}
	for _, n := range w.nodes {
		if n.at < size {
			n.term = 1
			n.append(entry{term: 1, conf: &conf})
		}
		n.start()
	}
}

// of returns the node with a server's id, whichever disk it has.
func (w *World) of(s raft.Server) *node { return w.nodes[s.ID[0]-'a'] }

// named reports whether a server's address names this node's current disk.
func (n *node) named(s raft.Server) bool { return s.Address == peer.AddressOf(n.who) }

func voters(conf raft.Configuration) (out []raft.Server) {
	for _, s := range conf.Servers {
		if s.Suffrage == raft.Voter {
			out = append(out, s)
		}
	}
	return out
}

// observeTerm adopts a later term.
func (n *node) observeTerm(term uint64) {
	if term > n.term {
		n.term, n.voted = term, nobody
		n.depose()
	}
}

// timeout starts an election on a node that hears no leader. A node that hears one does so rarely.
func (w *World) timeout(n *node) {
	for _, l := range w.nodes {
		if l.up && l.lead != nil && l.term >= n.term && !w.cut[l.at][n.at] && !w.chance(50) {
			return
		}
	}
	n.campaign()
}

// campaign asks for votes. The answers may be lost.
func (n *node) campaign() {
	if !n.up || n.lead != nil || len(n.confs) == 0 || !peer.IsVoter(n.conf(), n.who) {
		return
	}
	n.term++
	n.voted = n.at
	all, votes := voters(n.conf()), 1
	for _, s := range all {
		v := n.w.of(s)
		// A request goes only to the disk that the candidate's configuration names. The voter
		// answers only if its own configuration names it.
		taking := v.named(s) && peer.IsMember(v.conf(), v.who)
		if v == n || !n.w.reaches(n, v) || (!taking && n.w.mistake != EmptiedVotes) {
			continue
		}
		if v.term > n.term {
			if n.w.reaches(v, n) {
				n.observeTerm(v.term)
				return
			}
			continue
		}
		v.observeTerm(n.term)
		behind := n.lastTerm() < v.lastTerm() || (n.lastTerm() == v.lastTerm() && n.last() < v.last())
		if behind || (v.voted != nobody && v.voted != n.at) {
			continue
		}
		v.voted = n.at
		if n.w.reaches(v, n) {
			votes++
		}
	}
	if votes > len(all)/2 {
		n.w.note("node %d leads in term %d", n.at, n.term)
		n.lead = newLeaderState(n)
		n.lead.noop = n.append(entry{term: n.term})
		n.advance()
	}
}

// depose ends a leadership. A write to a sink that has begun may still arrive.
func (n *node) depose() {
	if n.lead == nil {
		return
	}
	n.w.note("node %d leads no more", n.at)
	for _, d := range n.lead.deliveries {
		if d != nil && d.stage == settledStage {
			n.w.late = append(n.w.late, d)
		}
	}
	n.lead = nil
}

func (w *World) replicateSome() {
	l := w.aLeader()
	if l == nil {
		return
	}
	for _, s := range l.conf().Servers {
		if f := w.of(s); f != l && l.lead != nil && f.named(s) && !w.chance(4) {
			l.replicate(f, 1+w.rng.IntN(12))
		}
	}
	l.advance()
}

// replicate sends entries to a follower, after a snapshot if the follower needs one. most limits
// the number of entries.
func (n *node) replicate(f *node, most int) {
	if !n.w.reaches(n, f) {
		return
	}
	if f.term > n.term {
		if n.w.reaches(f, n) {
			n.observeTerm(f.term)
		}
		return
	}
	if f.term == n.term && f.lead != nil {
		n.w.fail("nodes %d and %d both lead in term %d", n.at, f.at, n.term)
	}
	f.observeTerm(n.term)
	prev, found := n.common(f)
	if !found {
		if !n.install(f) {
			return
		}
		prev = f.last()
	}
	upTo := min(prev+uint64(most), n.last())
	for i := prev + 1; i <= upTo; i++ {
		e := n.log[i-n.first]
		if i <= f.last() {
			if f.log[i-f.first].term == e.term {
				continue
			}
			f.cutFrom(i)
		}
		f.append(e)
	}
	f.commit = max(f.commit, min(n.commit, upTo))
	if n.w.reaches(f, n) {
		n.lead.match[f.at] = upTo
	}
}

// common returns the last entry that both nodes have. It returns false if the leader's log does
// not reach back that far.
func (n *node) common(f *node) (uint64, bool) {
	for i := min(n.last(), f.last()); ; i-- {
		mine, known := n.termAt(i)
		if !known || i+1 < n.first {
			return 0, false
		}
		if theirs, known := f.termAt(i); known && theirs == mine {
			return i, true
		}
		if i == 0 || i+1 < f.first {
			return 0, false
		}
	}
}

// advance commits the entries of this term that a majority has.
func (n *node) advance() {
	if n.lead == nil {
		return
	}
	var have []uint64
	for _, s := range voters(n.conf()) {
		switch f := n.w.of(s); {
		case f == n:
			have = append(have, n.last())
		case f.named(s):
			have = append(have, n.lead.match[f.at])
		default:
			have = append(have, 0)
		}
	}
	if len(have) == 0 {
		return
	}
	slices.Sort(have)
	index := have[(len(have)-1)/2]
	if term, _ := n.termAt(index); index > n.commit && term == n.term {
		n.commit = index
		n.w.oracle.commit(n, index)
	}
}

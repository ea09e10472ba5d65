package model

import (
	"slices"

	"github.com/hashicorp/raft"

	"forebay/replicate/state"
)

// hasQuorum reports whether a majority of voters still have the disks that the configuration
// names. The argument without is a node that is not counted.
func (w *World) hasQuorum(conf raft.Configuration, without *node) bool {
	all, there := voters(conf), 0
	for _, s := range all {
		if n := w.of(s); n != without && n.named(s) {
			there++
		}
	}
	return there > len(all)/2
}

// canLose reports whether the lane survives the loss of a node's disk. Every configuration that
// may be in force must keep its quorum.
func (w *World) canLose(n *node) bool {
	for _, m := range w.nodes {
		for _, c := range m.confs {
			if c.index >= w.oracle.conf && !w.hasQuorum(c.conf, n) {
				return false
			}
		}
	}
	return true
}

// reconcile moves the configuration one change towards the wanted members.
func (n *node) reconcile() {
	l := n.lead
	newest := n.confs[len(n.confs)-1]
	if newest.index > n.commit || l.noop > n.commit {
		return
	}
	if !n.w.faultFree && n.w.chance(12) {
		m := n.w.nodes[n.w.rng.IntN(len(n.w.nodes))]
		m.wanted = !m.wanted || m == n
	}
	conf := raft.Configuration{Servers: slices.Clone(newest.conf.Servers)}
	for _, m := range n.w.nodes {
		at := slices.IndexFunc(conf.Servers, func(s raft.Server) bool { return n.w.of(s) == m })
		switch {
		case at < 0 && m.wanted && m.up:
			conf.Servers = append(conf.Servers, server(m, raft.Nonvoter))
			l.match[m.at] = 0
		case at < 0:
			continue
		case m != n && (!m.wanted || !m.named(conf.Servers[at])):
			conf.Servers = slices.Delete(conf.Servers, at, at+1)
		case conf.Servers[at].Suffrage == raft.Nonvoter && l.match[m.at] >= n.commit:
			conf.Servers[at].Suffrage = raft.Voter
		default:
			continue
		}
		if n.w.hasQuorum(conf, nil) {
			n.w.note("node %d makes the members %v", n.at, conf.Servers)
			n.append(entry{term: n.term, conf: &conf})
			n.advance()
		}
		return
	}
}

// loseAllButOne empties all disks but one, and recovers the lane from that disk.
func (w *World) loseAllButOne() {
	if !w.chance(2) {
		return
	}
	at := w.rng.IntN(len(w.nodes))
	n := w.nodes[at]
	// Recover refuses such a disk.
	if len(n.confs) == 0 || !n.named(w.nodeServer(n)) || !n.formed() {
		return
	}
	for _, m := range w.nodes {
		m.crash()
		m.wanted = true
		if m != n {
			m.empty()
		}
	}
	w.late = nil
	w.note("node %d alone is left, with entries %d to %d", n.at, n.first, n.last())
	n.start() // this first completes an interrupted install
	conf := raft.Configuration{Servers: []raft.Server{server(n, raft.Voter)}}
	n.term += 1_000_000
	n.voted = nobody
	w.oracle.rewind(w, n)
	n.append(entry{term: n.term, conf: &conf})
	st := w.oracle.ref
	if w.mistake != NoSkip {
		const jump = 1_000_000
		n.append(entry{term: n.term, data: state.Encode(state.Skip{
			Term: st.Term(), Seq: st.LastSeq() + jump,
			At: w.now,
		})})
	}
	for _, m := range w.nodes {
		m.start()
	}
}

// formed reports whether the disk holds the lane's identity.
func (n *node) formed() bool {
	if len(n.snapshots) > 0 {
		if st, err := state.Unmarshal(n.snapshots[0].data); err == nil {
			if _, formed := st.Identity(); formed {
				return true
			}
		}
	}
	return slices.ContainsFunc(n.log, func(e entry) bool {
		kind, _ := state.Describe(e.data)
		return kind == "form"
	})
}

// nodeServer returns the node's entry in its own configuration.
func (w *World) nodeServer(n *node) raft.Server {
	for _, s := range n.conf().Servers {
		if w.of(s) == n {
			return s
		}
	}
	return raft.Server{}
}

package membership

import (
	"errors"
	"maps"
	"slices"

	"forebay/replicate"
	"forebay/replicate/peer"
)

// move is one change that brings a lane in line with the roster. The zero move does nothing.
type move struct {
	kind string
	who  peer.Identity
}

// The kinds of moves. The log shows these words.
const (
	learn   = "learn"   // add a data directory without a vote
	promote = "promote" // give it a vote
	remove  = "remove"  // take a node out
	yield   = "yield"   // hand the lead over, because the leader itself must go
)

// nextMove decides the next move of a lane's leader. answers holds the data directories that
// answer at the moment, self included.
func nextMove(self peer.Identity, members []replicate.Member, wanted roster, answers map[string]peer.Identity, caughtUp func(node string) bool) move {
	in := map[string]replicate.Member{}
	for _, m := range members {
		in[m.Node] = m
	}
	if own, ok := in[self.Node]; ok && own.Incarnation == [16]byte{} {
		return move{promote, self} // a former single node must name its directory
	}
	for _, node := range slices.Sorted(maps.Keys(wanted)) {
		who, there := answers[node]
		m, member := in[node]
		switch {
		case !there || wanted.replacedIn(node, in):
		case !member || m.Identity != who:
			return move{learn, who}
		case !m.Voter && caughtUp(node):
			return move{promote, who}
		}
	}
	for _, m := range members {
		if _, stays := wanted[m.Node]; stays && !wanted.replacedIn(m.Node, in) {
			continue
		}
		if m.Node == self.Node {
			return move{yield, self}
		}
		return move{remove, m.Identity}
	}
	return move{}
}

// nextSafeMove returns the next move that removes no needed node. A needed node stays for now, and
// waits gives the reason. It holds up no other move.
//
// next is nextMove for a given roster. needs says why the lane needs a node, or returns nil.
func nextSafeMove(wanted roster, next func(roster) move, needs func(node string) error) (m move, waits error) {
	for stay := maps.Clone(wanted); ; {
		m = next(stay)
		if m.kind != remove && m.kind != yield {
			return m, waits
		}
		needed := needs(m.who.Node)
		if needed == nil {
			return m, waits
		}
		waits = errors.Join(waits, needed)
		stay[m.who.Node] = rosterEntry{}
	}
}

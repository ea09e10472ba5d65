package membership

import (
	"errors"
	"maps"
	"strings"
	"testing"

	"forebay/internal/api"
	"forebay/replicate"
	"forebay/replicate/peer"
)

// Each case gives a lane, the roster and the nodes that answer. n1 leads (HARD-CASES 15).
func TestNextMove(t *testing.T) {
	dir := func(node string, n byte) peer.Identity { return peer.Identity{Node: node, Incarnation: [16]byte{n}} }
	voter := func(node string, n byte) replicate.Member {
		return replicate.Member{Identity: dir(node, n), Voter: true}
	}
	learner := func(node string, n byte) replicate.Member { return replicate.Member{Identity: dir(node, n)} }
	all := func(ids ...peer.Identity) map[string]peer.Identity {
		answers := map[string]peer.Identity{}
		for _, id := range ids {
			answers[id.Node] = id
		}
		return answers
	}
	here := func(nodes ...string) roster {
		r := roster{}
		for _, n := range nodes {
			r[n] = rosterEntry{Address: n + ":1"}
		}
		return r
	}
	moving := here("n1", "n2", "n3", "n4")
	moving["n3"] = rosterEntry{Address: "n3:1", Until: "n4"}
	three := []replicate.Member{voter("n1", 1), voter("n2", 1), voter("n3", 1)}
	for _, c := range []struct {
		name     string
		members  []replicate.Member
		wanted   roster
		answers  map[string]peer.Identity
		caughtUp string // the node that is caught up
		want     move
	}{
		{"all is well", three, here("n1", "n2", "n3"), all(dir("n1", 1), dir("n2", 1), dir("n3", 1)), "", move{}},
		{"one is away", three, here("n1", "n2", "n3"), all(dir("n1", 1), dir("n2", 1)), "", move{}},
		{"one has an empty disk", three, here("n1", "n2", "n3"), all(dir("n1", 1), dir("n2", 1), dir("n3", 2)), "n3", move{"learn", dir("n3", 2)}},
		{"it learns", []replicate.Member{voter("n1", 1), voter("n2", 1), learner("n3", 2)}, here("n1", "n2", "n3"), all(dir("n1", 1), dir("n2", 1), dir("n3", 2)), "", move{}},
		{"it has caught up", []replicate.Member{voter("n1", 1), voter("n2", 1), learner("n3", 2)}, here("n1", "n2", "n3"), all(dir("n1", 1), dir("n2", 1), dir("n3", 2)), "n3", move{"promote", dir("n3", 2)}},
		{"one was added", three, here("n1", "n2", "n3", "n4"), all(dir("n1", 1), dir("n4", 1)), "", move{"learn", dir("n4", 1)}},
		{"one was removed", three, here("n1", "n2"), all(dir("n1", 1), dir("n2", 1), dir("n3", 1)), "", move{"remove", dir("n3", 1)}},
		{"the leader was removed", three, here("n2", "n3"), all(dir("n1", 1), dir("n2", 1), dir("n3", 1)), "", move{"yield", dir("n1", 1)}},
		{"replaced by one that learns", append([]replicate.Member{learner("n4", 1)}, three...), moving, all(dir("n1", 1), dir("n2", 1), dir("n3", 1), dir("n4", 1)), "", move{}},
		{"replaced by one that votes", append([]replicate.Member{voter("n4", 1)}, three...), moving, all(dir("n1", 1), dir("n2", 1), dir("n3", 1), dir("n4", 1)), "", move{"remove", dir("n3", 1)}},
		{"replaced, and dead", append([]replicate.Member{learner("n4", 1)}, three...), moving, all(dir("n1", 1), dir("n2", 1), dir("n4", 1)), "", move{}},
		{"replaced, dead, and the other one votes", append([]replicate.Member{voter("n4", 1)}, three...), moving, all(dir("n1", 1), dir("n2", 1), dir("n4", 1)), "", move{"remove", dir("n3", 1)}},
		{"replaced, and nobody there yet", three, moving, all(dir("n1", 1), dir("n2", 1)), "", move{}},
		{"a node that was by itself", []replicate.Member{{Identity: peer.Identity{Node: "n1"}, Voter: true}}, here("n1", "n2"), all(dir("n1", 1), dir("n2", 1)), "", move{"promote", dir("n1", 1)}},
	} {
		got := nextMove(dir("n1", 1), c.members, c.wanted, c.answers, func(node string) bool { return node == c.caughtUp })
		if got != c.want {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}

// n1 leads, and both others should leave. While n2 is away, n3 is needed and n2 is not.
func TestWhoIsNeededHoldsUpNobody(t *testing.T) {
	n1, n2, n3 := peer.Identity{Node: "n1"}, peer.Identity{Node: "n2"}, peer.Identity{Node: "n3"}
	n1.Incarnation[0] = 1
	members := []replicate.Member{{Identity: n3, Voter: true}, {Identity: n1, Voter: true}, {Identity: n2, Voter: true}}
	needed := errors.New("n2 is away")
	next := func(members []replicate.Member, needs func(string) error) (move, error) {
		return nextSafeMove(roster{"n1": {}}, func(r roster) move {
			return nextMove(n1, members, r, map[string]peer.Identity{"n1": n1, "n3": n3}, func(string) bool { return true })
		}, needs)
	}
	whileAway := func(node string) error {
		if node == "n3" {
			return needed
		}
		return nil
	}
	if m, waits := next(members, whileAway); m != (move{"remove", n2}) || !errors.Is(waits, needed) {
		t.Errorf("first %v, %v", m, waits)
	}
	if m, waits := next(members[:2], func(string) error { return nil }); m != (move{"remove", n3}) || waits != nil {
		t.Errorf("then %v, %v", m, waits)
	}
	if m, waits := next(members, func(string) error { return needed }); m != (move{}) || waits == nil {
		t.Errorf("all are needed: %v, %v", m, waits)
	}
}

// n5 replaces n4, which never came. So n5 also replaces n3, which n4 was meant to replace.
func TestAReplacementIsReplaced(t *testing.T) {
	r := roster{"n1": {Address: "a1"}, "n3": {Address: "a3"}}
	r = r.with(r.replacing("n3", "n4", "a4"))
	r = r.with(r.replacing("n4", "n5", "a5"))
	want := roster{"n1": {Address: "a1"}, "n3": {"a3", "n5"}, "n4": {"a4", "n5"}, "n5": {Address: "a5"}}
	if !maps.Equal(r, want) {
		t.Errorf("got %v, want %v", r, want)
	}
	if r = r.with(r.replacing("n1", "n1", "b1")); r["n1"] != (rosterEntry{Address: "b1"}) || len(r) != len(want) {
		t.Errorf("another address: %v", r)
	}
}

// Lane k belongs to the k-th node by id, of those that stay.
func TestPreferredLeaders(t *testing.T) {
	r := roster{"n3": {Address: "c"}, "n1": {Address: "a"}, "n2": {Address: "b", Until: "n4"}, "n4": {Address: "d"}}
	for lane, want := range []string{"n1", "n3", "n4", "n1"} {
		if got := r.preferredOf(uint32(lane)); got != want {
			t.Errorf("lane %d: %s, want %s", lane, got, want)
		}
	}
	if got := (roster{}).preferredOf(0); got != "" {
		t.Errorf("nobody is there, and %q is preferred", got)
	}
}

// Invalid ids and addresses are refused. The cluster would otherwise wait for a mistyped member,
// which would never lead.
func TestWhoMayJoin(t *testing.T) {
	r := roster{"n1": {Address: "10.0.0.1:8421"}, "n3": {Address: "10.0.0.3:8421", Until: "n4"}}
	for _, c := range []struct {
		node, address string
		want          error
	}{
		{"n4", "10.0.0.4:8421", nil},
		{"n4", "10.0.0.3:8421", nil}, // on the same machine, in the place of n3
		{"n1", "10.0.0.1:8421", nil},
		{"n5", "10.0.0.3:8421", api.ErrConflict},
		{"n5", "10.0.0.5", api.ErrInvalid},
		{"n5", "0.0.0.0:8421", api.ErrInvalid},
		{"n 5", "10.0.0.5:8421", api.ErrInvalid},
	} {
		if err := r.admits(c.node, c.address); !errors.Is(err, c.want) {
			t.Errorf("%s at %s: %v, want %v", c.node, c.address, err, c.want)
		}
	}
}

// A node reports that it lacks a sink which another node has (HARD-CASES 16).
func TestANodeThatLacksASinkSaysSo(t *testing.T) {
	all := Reports{"n1": {Sinks: []string{"files"}}, "n2": {Sinks: []string{"files", "pages"}}}
	if got := missingSink("n2", all); got != "" {
		t.Errorf("n2 has all, and says %q", got)
	}
	if got := missingSink("n1", all); got == "" {
		t.Error("n1 lacks one, and says nothing")
	}
}

// The roster drops a replaced node only once its replacement votes in every lane.
func TestARosterForgetsWhoIsReplaced(t *testing.T) {
	r := roster{"n1": {Address: "a"}, "n3": {Address: "c", Until: "n4"}, "n4": {Address: "d"}}
	lane := func(text string) (members []replicate.Member) {
		for node := range strings.FieldsSeq(text) {
			name, learns := strings.CutSuffix(node, "?")
			members = append(members, replicate.Member{Identity: peer.Identity{Node: name}, Voter: !learns})
		}
		return members
	}
	for _, l := range []struct {
		one, other string
		gone       int
	}{{"n1 n4", "n1 n4", 1}, {"n1 n4", "n1 n3 n4", 0}, {"n1 n4", "n1 n4?", 0}, {"n1 n4", "", 0}} {
		if gone := r.replaced([][]replicate.Member{lane(l.one), lane(l.other)}); len(gone) != l.gone {
			t.Errorf("%+v: %v is gone", l, gone)
		}
	}
}

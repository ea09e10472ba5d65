package membership

import (
	"encoding/json"
	"fmt"
	"testing"

	"forebay/replicate"
	"forebay/replicate/peer"
	"forebay/replicate/state"
)

func TestWhoIsOutside(t *testing.T) {
	voters := func(who ...peer.Identity) (members []replicate.Member) {
		for _, id := range who {
			members = append(members, replicate.Member{Identity: id, Voter: true})
		}
		return members
	}
	dir := func(node string, n byte) peer.Identity { return peer.Identity{Node: node, Incarnation: [16]byte{n}} }
	n1, n2, old, next := dir("n1", 1), dir("n2", 1), dir("n3", 1), dir("n3", 2)
	three, two := roster{"n1": {}, "n2": {}, "n3": {}}, roster{"n1": {}, "n2": {}}
	moving := roster{"n1": {}, "n2": {}, "n3": {Until: "n2"}}
	first := directories(nil).with(three, voters(n1, n2, old))
	learning := first.with(three, append(voters(n1, n2), replicate.Member{Identity: next}))
	swapped := first.with(three, voters(n1, n2, next))
	without := [][]replicate.Member{voters(n1, n2)}
	for _, c := range []struct {
		name string
		v    view
		who  peer.Identity
		want status
	}{
		{"a new disk", view{three, first, without}, next, inside},
		{"its successor has no vote yet", view{three, learning, without}, old, inside},
		{"its successor votes", view{three, swapped, without}, old, superseded},
		{"and lane 0 has no leader", view{nil, swapped, without}, old, superseded},
		{"but one lane still names it", view{three, swapped, append(without, voters(n1, n2, old))}, old, inside},
		{"but it has voted again", view{three, swapped.with(three, voters(n1, n2, old)), without}, old, inside},
		{"removed", view{two, first, without}, old, removed},
		{"removed, by a roster that may be old", view{nil, first, without}, old, inside},
		{"removed, and emptied", view{two, first, without}, next, notAdded},
		{"replaced", view{two, first.with(moving, nil), without}, old, replaced},
		{"being replaced", view{moving, first.with(moving, nil), append(without, voters(n1))}, old, inside},
	} {
		if got := c.v.statusOf(c.who); got != c.want {
			t.Errorf("%s: %d, want %d", c.name, got, c.want)
		}
	}
	many := first
	for i := range 20 * maxHistories {
		many = many.with(two, voters(n1, n2, dir(fmt.Sprintf("%063d", i/10), byte(1+i%10))))
	}
	if text, err := json.Marshal(many); err != nil || len(text) > state.MaxValue || len(many) != maxHistories || many["n1"].Now != n1.Incarnation {
		t.Errorf("%d nodes in %d bytes, %v", len(many), len(text), err)
	}
}

// Peers may call a removed node unknown first, and say a moment later that it was removed.
func TestAGuessGivesWayToTheReason(t *testing.T) {
	refused := func(code peer.Code) finding {
		return refusedAs([]peer.Status{{Node: "n1", Refusal: &peer.Refusal{Code: code, Words: "removed"}}}, true)
	}
	guess, certain := refused(peer.CodeUnknown), refused(peer.CodeFormer)
	for name, c := range map[string]struct{ before, next, want finding }{
		"a member hears a guess":          {finding{}, guess, guess},
		"the reason replaces a guess":     {guess, certain, certain},
		"silence keeps a guess":           {guess, finding{}, guess},
		"a guess keeps the reason":        {certain, guess, certain},
		"another reason keeps the reason": {certain, finding{reason: "other"}, certain},
	} {
		if got := c.before.revise(c.next); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

// The report came from the successor. Then an old data directory started at its address.
func TestAnOldDirectoryDoesNotInheritAReport(t *testing.T) {
	peers := []peer.Status{{Node: "n2", Reachable: true}, {Node: "n3", Reachable: true}}
	got := responders(peer.Identity{Node: "n1"}, peers, Reports{"n2": {}, "n3": {}}, func(who peer.Identity) string {
		return map[string]string{"n3": "it was replaced"}[who.Node]
	})
	if _, taken := got["n3"]; taken || len(got) != 2 {
		t.Errorf("a leader may take in %v, want n1 and n2", got)
	}
}

package membership

import (
	"testing"

	"forebay/replicate"
	"forebay/replicate/peer"
)

// The first of three nodes declines lane 0, and chooses a successor.
func TestALeadIsOfferedToWhoCanTakeIt(t *testing.T) {
	three := candidates{self: "n1", wanted: roster{"n1": {}, "n2": {}, "n3": {}}, sinks: []string{"files"}}
	for node := range three.wanted {
		three.members = append(three.members, replicate.Member{Identity: peer.Identity{Node: node}, Voter: true})
	}
	for _, c := range []struct {
		name   string
		n2, n3 LaneReport
		want   string
	}{
		{"both can", LaneReport{Elects: true, Last: 9}, LaneReport{Elects: true, Last: 9}, "n2"},
		{"one is closed", LaneReport{Closed: "mending"}, LaneReport{Elects: true, Last: 9}, "n3"},
		{"one is behind", LaneReport{Elects: true, Last: 1}, LaneReport{Elects: true, Last: 9}, "n3"},
		{"one does not elect", LaneReport{Last: 9}, LaneReport{Elects: true, Last: 9}, "n3"},
		{"one is closed, one behind", LaneReport{Closed: "mending"}, LaneReport{Elects: true, Last: 1}, "n3"},
		{"both are closed", LaneReport{Closed: "mending"}, LaneReport{Closed: "mending"}, ""},
	} {
		all := Reports{"n1": {Declines: "it cannot"}, "n2": {Lanes: []LaneReport{c.n2}}, "n3": {Lanes: []LaneReport{c.n3}}}
		caughtUp := func(node string) bool { return all[node].Lanes[0].Last == 9 }
		if got := three.readySuccessor(all, caughtUp); got != c.want {
			t.Errorf("%s: offered to %q, want %q", c.name, got, c.want)
		}
	}
}

package membership

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"forebay/replicate"
	"forebay/replicate/peer"
)

func TestWhoStaysInALane(t *testing.T) {
	const lane = 1
	cases := map[string]struct {
		voters, elect, leave, want string
	}{
		"nobody leaves":                      {"a b c", "a b c", "", "a b c"},
		"one of three":                       {"a b c", "a b c", "c", "a b"},
		"one whose copy is bad":              {"a b c", "a b", "c", "a b"},
		"one while another is away":          {"a b c", "a c", "c", "a b c"},
		"two, of which one has a bad copy":   {"a b c", "a b", "b c", "a b"},
		"the other one of them, later":       {"a b", "a b", "b c", "a"},
		"one that is out already":            {"a b", "a b", "c", "a b"},
		"the last one":                       {"c", "c", "c", "a b c"},
		"one that came back and has no vote": {"a b", "a b c", "b", "a c"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			wanted, all := roster{}, Reports{}
			var members []replicate.Member
			for _, node := range []string{"a", "b", "c"} {
				wanted[node] = rosterEntry{Address: node}
				all[node] = Report{
					Leaves: strings.Contains(tc.leave, node),
					Lanes:  []LaneReport{{}, {Elects: strings.Contains(tc.elect, node)}},
				}
			}
			for node := range strings.FieldsSeq(tc.voters) {
				members = append(members, replicate.Member{Identity: peer.Identity{Node: node}, Voter: true})
			}
			got := strings.Join(slices.Sorted(maps.Keys(staying(wanted, members, lane, all))), " ")
			if got != tc.want {
				t.Errorf("%q stay, want %q", got, tc.want)
			}
		})
	}
}

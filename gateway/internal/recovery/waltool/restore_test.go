package waltool

import (
	"encoding/hex"
	"errors"
	"slices"
	"strings"
	"testing"

	"forebay/internal/storage/datadir"
	"forebay/internal/storage/repair/stopped"
	"forebay/replicate/peer"
)

// TestWhatTheLanesSayOfTheirNode: node.json and its copy are both lost.
func TestWhatTheLanesSayOfTheirNode(t *testing.T) {
	ours, theirs := [16]byte{1}, [16]byte{2}
	voter := func(node string, in [16]byte) peer.Server {
		return peer.Server{Identity: peer.Identity{Node: node, Incarnation: in}, Voter: true}
	}
	lane := func(lanes uint32, members ...peer.Server) stopped.Ownership {
		return stopped.Ownership{Node: "n1", Gateway: "g", Lanes: lanes, Members: members}
	}
	alone, three := lane(1, voter("n1", ours)), lane(3, voter("n1", ours), voter("n2", theirs), voter("n3", theirs))
	all := ExpectedOwner{Node: "n1", Gateway: "g"}
	for name, c := range map[string]struct {
		expected   ExpectedOwner
		lanes      []stopped.Ownership
		same       bool // the incarnation is that of the log
		cluster    uint32
		has        []uint32
		others     string
		recovering bool
		fails      string
	}{
		"a node by itself":              {all, []stopped.Ownership{alone}, true, 0, []uint32{0}, "", false, ""},
		"one that is to get others":     {ExpectedOwner{"n1", "g", true}, []stopped.Ownership{alone}, true, 1, []uint32{0}, "", false, ""},
		"with no configuration":         {ExpectedOwner{}, []stopped.Ownership{alone}, true, 0, []uint32{0}, "", false, ""},
		"of 0.1, without incarnations":  {all, []stopped.Ownership{lane(1, voter("n1", [16]byte{}))}, false, 0, []uint32{0}, "", false, ""},
		"killed before it had a log":    {all, []stopped.Ownership{{Node: "n1"}}, false, 0, []uint32{0}, "", false, ""},
		"one of three":                  {all, []stopped.Ownership{three, three, three}, false, 3, []uint32{0, 1, 2}, "n2 n3", false, ""},
		"which lacks a lane":            {all, []stopped.Ownership{three, three}, false, 3, []uint32{0, 1}, "n2 n3", false, ""},
		"which was taken out":           {all, []stopped.Ownership{lane(1, voter("n2", theirs))}, false, 1, []uint32{0}, "n2", false, ""},
		"the last of three":             {all, []stopped.Ownership{lane(2, voter("n1", ours)), lane(2, voter("n1", ours))}, true, 2, []uint32{0, 1}, "", false, ""},
		"the last, which lacks a lane":  {all, []stopped.Ownership{lane(2, voter("n1", ours))}, true, 2, []uint32{0, 1}, "", false, ""},
		"a recovery that did not end":   {all, []stopped.Ownership{lane(3, voter("n1", ours)), three, three}, true, 3, []uint32{0, 1, 2}, "n2 n3", true, ""},
		"of another node":               {ExpectedOwner{"n2", "g", false}, []stopped.Ownership{alone}, false, 0, nil, "", false, `belongs to node "n1", but this is node "n2"`},
		"of another gateway":            {ExpectedOwner{"n1", "h", false}, []stopped.Ownership{alone}, false, 0, nil, "", false, `belongs to gateway "g", but this is gateway "h"`},
		"put together from two nodes'":  {ExpectedOwner{}, []stopped.Ownership{alone, {Node: "n2", Gateway: "g"}}, false, 0, nil, "", false, `belongs to node "n2", but this is node "n1"`},
		"with nothing that tells whose": {ExpectedOwner{}, []stopped.Ownership{{Gateway: "g"}}, false, 0, nil, "", false, "specify the node's configuration file with -c"},
	} {
		t.Run(name, func(t *testing.T) {
			found := map[uint32]stopped.Ownership{}
			for k, b := range c.lanes {
				found[uint32(k)] = b
			}
			id, others, err := identityBy("data", c.expected, found)
			if c.fails != "" {
				if !errors.Is(err, datadir.ErrForeignData) || !strings.Contains(err.Error(), c.fails) {
					t.Errorf("got %v, want %q", err, c.fails)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			in, err := hex.DecodeString(id.Incarnation)
			if err != nil || len(in) != 16 || ([16]byte(in) == ours) != c.same || [16]byte(in) == [16]byte{} {
				t.Errorf("incarnation %x, %v", in, err)
			}
			if id.Version != datadir.Version || id.Node != "n1" || id.Gateway != "g" || id.Cluster != c.cluster || !slices.Equal(id.Lanes, c.has) || id.Recovering != c.recovering {
				t.Errorf("got %+v", id)
			}
			if got := strings.Join(others, " "); got != c.others {
				t.Errorf("others %q, want %q", got, c.others)
			}
		})
	}
}

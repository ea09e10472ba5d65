package reload

import (
	"fmt"
	"strings"
	"testing"
)

// listing is the file of n1, with these nodes in cluster.peers.
func (f files) listing(port int, nodes ...int) *Snapshot {
	f.t.Helper()
	peers := "[cluster.peers]\nn1 = \"127.0.0.1:1\"\n"
	for _, n := range nodes {
		peers += fmt.Sprintf("\"n%d.eu\" = \"127.0.0.1:%d\"\n", n, port+n)
	}
	return f.snapshot("[receiver]\n", peers+"[receiver]\n", `dir = "/srv/out"`, "dir = \"/srv/out\"\nshared = true")
}

func TestMembersAreListedAndUnlistedByAReload(t *testing.T) {
	f := newFiles(t)
	three := f.listing(0, 2, 3)
	for _, nodes := range [][]int{{2, 3, 4, 5}, {2, 4}, {}, {2}, {2, 3, 4}, {2, 3, 4, 5, 6}} {
		next := f.listing(0, nodes...)
		if p := Compare(three, next); p.Refusal != nil || len(p.Changes) == 0 || next.Fingerprint != three.Fingerprint {
			t.Errorf("n1 and %v: the plan is %+v, the fingerprint %s, not %s", nodes, p, next.Fingerprint, three.Fingerprint)
		}
	}
	if p := Compare(three, f.listing(10, 2, 3)); !strings.Contains(fmt.Sprint(p.Refusal), "cluster.peers.n2.eu cannot be changed") {
		t.Errorf("another address gives the refusal %v", p.Refusal)
	}
}

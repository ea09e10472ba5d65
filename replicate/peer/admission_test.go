package peer

import (
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestAdmission(t *testing.T) {
	me := hello{oldest: 2, newest: 3, gateway: "shop", id: Identity{"n1", [16]byte{1}}, lanes: 3, release: "0.3.0"}
	them := func(change func(*hello)) hello {
		h := hello{
			oldest: 2, newest: 3, gateway: "shop", id: Identity{"n2", [16]byte{2}}, lanes: 3, release: "0.3.0",
			target: "n1", purpose: forRaft, lane: 1,
		}
		change(&h)
		return h
	}
	for _, tc := range []struct {
		name   string
		them   hello
		change func(*admission)
		want   *Refusal
	}{
		{name: "a peer", them: them(func(*hello) {})},
		{name: "the version before", them: them(func(h *hello) { h.oldest, h.newest = 1, 2 })},
		{name: "the version after", them: them(func(h *hello) { h.oldest, h.newest = 3, 4 })},
		{name: "it follows our lanes", them: them(func(h *hello) { h.lanes = 0 })},
		{name: "we follow its lanes", them: them(func(h *hello) { h.lanes = 7 }), change: func(p *admission) { p.self.lanes = 0 }},
		{name: "control needs no lane", them: them(func(h *hello) { h.purpose, h.lane = forControl, 9 })},
		{
			name: "two versions before", them: them(func(h *hello) { h.oldest, h.newest, h.release = 1, 1, "0.1.0" }),
			want: &Refusal{CodeVersion, "incompatible peer protocols: n2 (release 0.1.0) supports version 1, but n1 (release 0.3.0) supports version 2 to 3; upgrade one minor version at a time", "n1"},
		},
		{
			name: "two versions after", them: them(func(h *hello) { h.oldest, h.newest, h.release = 4, 5, "0.5.0" }),
			want: &Refusal{CodeVersion, "incompatible peer protocols: n2 (release 0.5.0) supports version 4 to 5, but n1 (release 0.3.0) supports version 2 to 3; upgrade one minor version at a time", "n1"},
		},
		{
			name: "another gateway", them: them(func(h *hello) { h.gateway = "other" }),
			want: &Refusal{CodeGateway, `gateway mismatch: n2 belongs to gateway "other", but n1 belongs to "shop"; correct cluster.peers or node.gateway`, "n1"},
		},
		{
			name: "itself", them: them(func(h *hello) { h.id = Identity{"n1", [16]byte{1}} }),
			want: &Refusal{CodeSelf, "node n1 connected to itself: cluster.peers lists its address under a different node ID", "n1"},
		},
		{
			name: "its own id, another directory", them: them(func(h *hello) { h.id = Identity{"n1", [16]byte{9}} }),
			want: &Refusal{CodeSelf, "duplicate node ID: two processes are running as node n1, with data directories n1/01000000 and n1/09000000; stop one of them, or change its node.id", "n1"},
		},
		{
			name: "an unknown id", them: them(func(h *hello) { h.id.Node = "n9" }),
			want: &Refusal{CodeUnknown, "\"n9\" is not in cluster.peers of n1 and is not a cluster member: add it to cluster.peers, or run `forebay operator add n9 ADDRESS` on n1, using the address at which the other nodes reach its cluster.listen", "n1"},
		},
		{
			name: "a certificate of somebody else", them: them(func(*hello) {}),
			change: func(p *admission) {
				p.certNames = func(node string) error { return errors.New("names n3, not " + node) }
			},
			want: &Refusal{CodeName, "names n3, not n2", "n1"},
		},
		{
			name: "another node answers", them: them(func(*hello) {}), change: func(p *admission) { p.target = "n3" },
			want: &Refusal{CodeMisdirected, "expected node n3, but reached node n2: correct the address of n3", "n1"},
		},
		{
			name: "it means another node", them: them(func(h *hello) { h.target = "n3" }),
			want: &Refusal{CodeMisdirected, "the connection was intended for node n3, but reached node n1: correct the address of n3", "n1"},
		},
		{
			name: "other lanes", them: them(func(h *hello) { h.lanes = 2 }),
			want: &Refusal{CodeLanes, "lane count mismatch: n2 has 2 lanes, but n1 has 3; omit cluster.lanes, or set it to the number of lanes that the cluster was formed with", "n1"},
		},
		{
			name: "a purpose of later", them: them(func(h *hello) { h.purpose = 7 }),
			want: &Refusal{CodeVersion, "stream kind 7 is not supported by release 0.3.0 on node n1", "n1"},
		},
		{
			name: "a lane that is not open", them: them(func(h *hello) { h.lane = 2 }),
			want: &Refusal{CodeLane, "lane 2 is not open on n1", "n1"},
		},
		{
			name: "the first reason counts", them: them(func(h *hello) {
				h.gateway, h.lanes, h.id.Node = "other", 1, "n9"
			}),
			want: &Refusal{CodeGateway, `gateway mismatch: n9 belongs to gateway "other", but n1 belongs to "shop"; correct cluster.peers or node.gateway`, "n1"},
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			p := admission{
				self:     me,
				known:    func(node string) bool { return node == "n2" || node == "n3" },
				laneOpen: func(lane uint32) bool { return lane < 2 },
			}
			if tc.change != nil {
				tc.change(&p)
			}
			if diff := cmp.Diff(tc.want, p.check(tc.them)); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
		})
	}
}

func TestSkewIsTakenAtTheMiddle(t *testing.T) {
	asked := time.UnixMilli(1000)
	if got := skewOf(6100, asked, asked.Add(200*time.Millisecond)); got != 5*time.Second {
		t.Errorf("skew %s, want 5s", got)
	}
}

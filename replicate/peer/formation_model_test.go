package peer

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// modelNode is a node with a disk, which holds its plan and its entries.
type modelNode struct {
	self   Self
	down   bool
	joined bool
	log    []int
	// asking lists the nodes not yet asked in this round.
	asking      []string
	before, now map[string]Answer
}

// model is a cluster whose nodes are wiped, stop, ask, form and commit in any order. A node asks
// one peer at a time, so earlier answers may be stale.
type model struct {
	nodes     []*modelNode
	listed    []string
	wipes     int // how many disks may still be emptied, a minority in all
	fresh     byte
	committed []int
	oneRound  bool // the injected mistake: one round of answers counts as two
	lost      string
}

func newModel(size int, oneRound bool) *model {
	m := &model{wipes: (size - 1) / 2, fresh: 1, oneRound: oneRound}
	for i := range size {
		m.listed = append(m.listed, fmt.Sprint("n", i+1))
	}
	for _, node := range m.listed {
		m.nodes = append(m.nodes, &modelNode{self: Self{Member: memberOf(node, 1), Description: Description{Listed: m.listed}}})
	}
	return m
}

// step performs one action. choose picks a number below n.
func (m *model) step(choose func(n int) int) {
	n := m.nodes[choose(len(m.nodes))]
	switch choose(12) {
	case 0:
		n.down = !n.down
	case 1:
		m.wipe(n)
	case 2, 3:
		m.lead(n, choose)
	default:
		m.ask(n, choose)
	}
}

func (m *model) wipe(n *modelNode) {
	if m.wipes == 0 {
		return
	}
	m.wipes--
	m.fresh++
	*n = modelNode{self: Self{Member: memberOf(n.self.Node, m.fresh), Description: Description{Listed: m.listed}}}
}

// ask asks one peer. After the last peer of a round it decides.
func (m *model) ask(n *modelNode, choose func(int) int) {
	if n.down || n.joined || n.self.Plan != nil {
		return
	}
	if n.now == nil {
		n.now = map[string]Answer{}
		n.asking = slices.DeleteFunc(slices.Clone(m.listed), func(node string) bool { return node == n.self.Node })
	}
	if len(n.asking) > 0 {
		i := choose(len(n.asking))
		node := n.asking[i]
		n.asking = slices.Delete(n.asking, i, i+1)
		other := m.nodes[slices.Index(m.listed, node)]
		a := Answer{Member: other.self.Member, Description: other.self.Description}
		if other.down {
			a = Answer{Member: Member{Node: node}, Err: errors.New("away")}
		}
		n.now[node] = a
		if len(n.asking) > 0 {
			return
		}
	}
	before := n.before
	if m.oneRound {
		before = n.now
	}
	d := Decide(n.self, before, n.now)
	n.before, n.now = n.now, nil
	switch d.Action {
	case Form:
		n.self.Plan = d.Plan
	case Join:
		n.joined = true
	case Wait:
	default:
		m.lost = fmt.Sprintf("%s: %s %s", n.self.Node, d.Action, d.Words)
	}
}

// lead elects a node by a majority of formed nodes, and commits an entry on them. The transport's
// gate is not modelled, so the decisions must be safe without it.
func (m *model) lead(n *modelNode, choose func(int) int) {
	if n.down || n.self.Plan == nil {
		return
	}
	voters := []*modelNode{n}
	for _, v := range m.nodes {
		if v != n && !v.down && v.self.Plan != nil && len(v.log) <= len(n.log) && choose(3) > 0 {
			voters = append(voters, v)
		}
	}
	if len(voters) <= len(m.nodes)/2 {
		return
	}
	if !slices.Equal(n.log, m.committed) {
		m.lost = fmt.Sprintf("%s leads with %v, committed is %v", n.self.Node, n.log, m.committed)
		return
	}
	m.committed = append(slices.Clone(m.committed), len(m.committed)+1)
	for _, v := range voters {
		v.log = m.committed
	}
}

func TestFormationLosesNothing(t *testing.T) {
	formed := map[bool]int{}
	rapid.Check(t, func(t *rapid.T) {
		m := newModel(rapid.SampledFrom([]int{1, 3, 5}).Draw(t, "nodes"), false)
		for range 200 {
			m.step(func(n int) int { return rapid.IntRange(0, n-1).Draw(t, "choice") })
			if m.lost != "" {
				t.Fatal(m.lost)
			}
		}
		formed[len(m.committed) > 0]++
	})
	if formed[true] == 0 {
		t.Errorf("no run came to commit anything: %v", formed)
	}
}

// TestFormationByChance plays many more runs than rapid does, from fixed seeds. It also shows that
// the model finds the loss when one round counts as two.
func TestFormationByChance(t *testing.T) {
	const runs = 20_000
	lost, committed := map[bool]int{}, map[bool]int{}
	for _, oneRound := range []bool{false, true} {
		for seed := range uint64(runs) {
			random := rand.New(rand.NewPCG(seed, 7))
			m := newModel(3+2*int(seed%2), oneRound)
			for range 80 {
				m.step(random.IntN)
			}
			if m.lost != "" {
				lost[oneRound]++
				if !oneRound {
					t.Fatalf("seed %d: %s", seed, m.lost)
				}
			}
			if len(m.committed) > 0 {
				committed[oneRound]++
			}
		}
	}
	t.Logf("runs that committed: %v of %d; losses with one round: %d", slices.Collect(maps.Values(committed)),
		runs, lost[true])
	if lost[true] == 0 {
		t.Error("the model does not find the loss that one round of answers leads to")
	}
	if committed[false] < runs/8 {
		t.Errorf("only %d runs committed anything", committed[false])
	}
}

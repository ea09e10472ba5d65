package reload

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"

	"forebay/internal/api"
	"forebay/internal/base/preflight"
)

// fleet is three managers on one log of two lanes. It can lose any step of a reload.
type fleet struct {
	files files
	nodes map[string]*fakeNode

	mu    sync.Mutex
	lanes []string
	// loses says whether a request gets lost. A write returns storeErr, but still takes effect.
	loses    func(node, request string) bool
	storeErr error
}

type fakeNode struct {
	*Manager
	fleet         *fleet
	file, running *Snapshot
	// blind hides lane 0 from the node, as if its copy lagged.
	blind bool
}

func newFleet(t *testing.T) *fleet {
	t.Helper()
	f := &fleet{files: newFiles(t), nodes: map[string]*fakeNode{}, lanes: make([]string, 2), loses: func(_, _ string) bool { return false }}
	for _, id := range []string{"n1", "n2", "n3"} {
		f.start(id, f.files.snapshot())
	}
	return f
}

func (f *fleet) start(id string, file *Snapshot) *fakeNode {
	n := &fakeNode{fleet: f, file: file, running: file}
	n.Manager = New(Config{Self: id, Node: fakeProcess{n}, Log: n, Peers: fakePeers{f}, Logger: slog.New(slog.DiscardHandler)})
	f.nodes[id] = n
	return n
}

// edit gives all nodes a file with another rate.
func (f *fleet) edit(rate string) *Snapshot {
	next := f.files.snapshot("[receiver]", "[receiver]\nmaxRate = "+rate)
	for _, n := range f.nodes {
		n.file = next
	}
	return next
}

// runWith names the nodes that run with a file, after each has looked at the log.
func (f *fleet) runWith(file *Snapshot) string {
	var ids []string
	for id, n := range f.nodes {
		n.sync()
		if n.running == file {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return strings.Join(ids, " ")
}

func (n *fakeNode) Members() []string { return []string{"n1", "n2", "n3"} }

func (n *fakeNode) Stored() []string {
	n.fleet.mu.Lock()
	defer n.fleet.mu.Unlock()
	if n.blind {
		return []string{"", n.fleet.lanes[1]}
	}
	return slices.Clone(n.fleet.lanes)
}

func (n *fakeNode) Store(_ context.Context, lane uint32, text string) error {
	n.fleet.mu.Lock()
	defer n.fleet.mu.Unlock()
	n.fleet.lanes[lane] = text
	return n.fleet.storeErr
}

type fakeProcess struct{ n *fakeNode }

func (p fakeProcess) InForce() *Snapshot                         { return p.n.running }
func (p fakeProcess) Read(context.Context) (*Snapshot, error)    { return p.n.file, nil }
func (fakeProcess) Warnings(context.Context, *Snapshot) []string { return nil }

func (fakeProcess) Plan(context.Context, []api.KeyChange) (*preflight.Plan, []string) {
	return nil, nil
}
func (p fakeProcess) Limit([]api.RateLimit) {}

func (p fakeProcess) Stage(_ context.Context, next *Snapshot) (Staged, error) {
	return fakeStaged{p.n, next}, nil
}

type fakeStaged struct {
	n    *fakeNode
	next *Snapshot
}

func (s fakeStaged) Try(context.Context) error      { return nil }
func (s fakeStaged) Take()                          { s.n.running = s.next }
func (s fakeStaged) Await(context.Context) []string { return nil }

type fakePeers struct{ f *fleet }

func (p fakePeers) Ask(ctx context.Context, node string, request []byte) ([]byte, error) {
	if p.f.loses(node, string(request)) {
		return nil, errors.New("lost")
	}
	return p.f.nodes[node].Answer(ctx, request)
}

func (p fakePeers) Adopt(ctx context.Context, a Adoption) error { return p.f.nodes["n1"].Adopt(ctx, a) }

// This tests the crash points of ../DESIGN.md. Whichever request gets lost, the log alone decides
// whether the reload takes effect.
func TestAllNodesThatAnswerTakeAReloadOrNone(t *testing.T) {
	for name, c := range map[string]struct {
		lost     []string // nodes
		step     string
		storeErr error
		fails    bool
		want     string
	}{
		"nothing is lost":                 {want: "n1 n2 n3"},
		"a node is away":                  {lost: []string{"n3"}, step: stepRead, want: "n1 n2"},
		"two nodes are away":              {lost: []string{"n2", "n3"}, step: stepRead, fails: true},
		"a node ends before the write":    {lost: []string{"n3"}, step: stepTry, fails: true},
		"the last step is lost":           {lost: []string{"n2", "n3"}, step: stepTake, want: "n1 n2 n3"},
		"the leader ends after the write": {storeErr: errors.New("deposed"), fails: true, want: "n1 n2 n3"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFleet(t)
			next := f.edit("5")
			f.storeErr = c.storeErr
			f.loses = func(node, request string) bool {
				return slices.Contains(c.lost, node) && strings.Contains(request, `"step":"`+c.step+`"`)
			}
			_, err := f.nodes["n1"].Reload(t.Context(), Order{})
			if got := f.runWith(next); got != c.want || (err != nil) != c.fails {
				t.Errorf("%q took it, and the error is %v", got, err)
			}
		})
	}
}

func TestADryRunChangesNothing(t *testing.T) {
	f := newFleet(t)
	next := f.edit("5")
	result, err := f.nodes["n1"].Reload(t.Context(), Order{DryRun: true})
	if err != nil || result.Recorded || len(result.Changes) != 1 || f.runWith(next) != "" || f.lanes[0] != "" {
		t.Errorf("%+v, %v", result, err)
	}
}

func TestOnlyANodeThatWasAwayIsHeldToTheLog(t *testing.T) {
	f := newFleet(t)
	old := f.nodes["n3"].running
	next := f.edit("5")
	f.loses = func(node, _ string) bool { return node == "n3" }
	leader := f.nodes["n1"]
	if _, err := leader.Reload(t.Context(), Order{}); err != nil {
		t.Fatal(err)
	}
	leader.mirror(t.Context(), leader.sync())
	if why := f.start("n2", old).Declines(); why != "" {
		t.Errorf("a node that took part does not follow its file at a start: %s", why)
	}
	n := f.start("n3", old)
	n.blind = true
	n.adopt(t.Context(), n.sync())
	if why := n.Declines(); !strings.Contains(why, next.Fingerprint) {
		t.Errorf("with its old file, and knowing only lane 1, it says %q", why)
	}
	n.file, n.blind = next, false
	n.adopt(t.Context(), n.sync())
	if events, _ := n.History(); n.Declines() != "" || n.running != next || len(n.sync().Away) > 0 || events[0].Kind != api.EventAdopt {
		t.Errorf("with the new file it says %q; history %+v", n.Declines(), events)
	}
}

func TestTheHistoryIsBounded(t *testing.T) {
	long := strings.Repeat("<é", 500)
	for _, changes := range []int{1, 100} {
		var a agreement
		for range 2 * maxHistory / min(changes, 20) {
			e := api.ConfigEvent{Who: long, Changes: slices.Repeat([]api.KeyChange{{Key: "k", Old: long[:changes*3], New: long[:changes*3]}}, changes)}
			a = a.next(e)
		}
		text := a.encode()
		got, err := parse(text)
		if err != nil || len(text) > maxStored || len(got.History) == 0 || len(got.History) > maxHistory || got.History[0].Revision != a.Revision {
			t.Errorf("%d changes each: %d bytes, %d entries, %v", changes, len(text), len(got.History), err)
		}
	}
}

func TestAValueOfANewerFormatIsLeftAlone(t *testing.T) {
	f := newFleet(t)
	f.lanes[0] = `{"format":2}`
	f.edit("5")
	if _, err := f.nodes["n1"].Reload(t.Context(), Order{}); err == nil || !strings.Contains(err.Error(), "upgrade") || f.lanes[0] != `{"format":2}` {
		t.Errorf("%v; the log has %s", err, f.lanes[0])
	}
}

func TestAWarningNamesItsNodesUnlessAllHaveIt(t *testing.T) {
	got := warnings([]answer{{Node: "n1", Warnings: []string{"a"}}, {Node: "n2", Warnings: []string{"a", "b"}}})
	if want := []string{"a", "on n2: b"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

package cli

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rogpeppe/go-internal/testscript"

	"forebay/gateway/internal/inspect/statusview/statustest"
	"forebay/gateway/internal/server/admin"
	"forebay/internal/api"
)

// fakeCluster answers for three nodes with three lanes. A change advances one step per question.
type fakeCluster struct {
	admin.Node // nil, because the scripts call none of its methods

	mu      sync.Mutex
	cluster api.Cluster
	status  api.Status
	steps   []func()
}

// clusterCommand starts a fakeCluster for the script's commands: cluster [away].
func clusterCommand(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) > 1 {
		ts.Fatalf("usage: cluster [away]")
	}
	f := newFakeCluster(len(args) > 0)
	server := httptest.NewServer(apiOf(f, ""))
	ts.Defer(server.Close)
	ts.Setenv("FOREBAY_ADDR", strings.TrimPrefix(server.URL, "http://"))
}

// newFakeCluster makes a healthy cluster. With away, n3 is away, and lane 2 has no leader and is
// closed on n1.
func newFakeCluster(away bool) *fakeCluster {
	since := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	f := &fakeCluster{cluster: api.Cluster{Gateway: "clicks", LogID: "01020300", Version: "0.2", Node: "n1", Lanes: 3, Problems: []string{}}}
	for i, name := range []string{"n1", "n2", "n3"} {
		m := f.member(name, fmt.Sprintf("10.0.0.%d:8421", i+1))
		m.Since, m.ClockSkewMs = &since, int64(-4*i)
		for k := range m.Lanes {
			l := &m.Lanes[k]
			l.Role, l.Voter, l.Preferred, l.Term = api.RoleFollower, true, k == i, 7
			if k == i {
				l.Role = api.RoleLeader
			}
		}
		f.cluster.Members = append(f.cluster.Members, m)
	}
	f.status = statustest.ManyLanes()
	if away {
		gone := &f.cluster.Members[2]
		gone.Reachable, gone.Lanes[2].Role = false, api.RoleFollower
		gone.Problem = "10.0.0.3:8421 refuses connections"
		f.cluster.Problems = []string{"lane 2 has no leader: n3 is away, and n2 has yet to win the election"}
		f.status.Lanes[2].Leader, f.status.Lanes[2].From = "", "n1"
		f.status.Lanes[2].Problem = "it has no leader at the moment"
		f.status.Lanes[2].Intake = api.Intake{}
		const why = "the log is damaged, and is being mended from the other nodes"
		f.cluster.Members[0].Lanes[2].Closed, f.cluster.Members[0].Problem = why, "lane 2 is closed: "+why
		f.status.Lanes[2].Role, f.status.Lanes[2].Closed = api.RoleClosed, why
	}
	return f
}

func (f *fakeCluster) member(name, address string) api.Member {
	m := api.Member{Node: name, Address: address, Wanted: true, Reachable: true, Release: "0.2.0", Incarnation: "a1"}
	for lane := range f.cluster.Lanes {
		m.Lanes = append(m.Lanes, api.MemberLane{Lane: lane, Role: api.RoleAbsent, Last: 5000})
	}
	return m
}

func (f *fakeCluster) Cluster(context.Context) (api.Cluster, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.steps) > 0 {
		f.steps[0]()
		f.steps = f.steps[1:]
	}
	c := f.cluster
	c.Members = slices.Clone(c.Members)
	return c, nil
}

func (f *fakeCluster) Overview(context.Context) api.Status { return f.status }

func (f *fakeCluster) at(node string) *api.Member {
	return &f.cluster.Members[slices.IndexFunc(f.cluster.Members, func(m api.Member) bool { return m.Node == node })]
}

// joins queues the steps of a new node: it is away, it catches up, it votes.
func (f *fakeCluster) joins(node string) {
	was := slices.Clone(f.at(node).Lanes)
	f.at(node).Reachable = false
	for k := range f.at(node).Lanes {
		f.at(node).Lanes[k].Voter = false
	}
	f.steps = append(f.steps, func() {}, func() {
		f.at(node).Reachable = true
		for k := range f.at(node).Lanes {
			f.at(node).Lanes[k].Role, f.at(node).Lanes[k].Behind = api.RoleLearner, 400
		}
	}, func() {
		for k := range f.at(node).Lanes {
			f.at(node).Lanes[k] = was[k]
			f.at(node).Lanes[k].Voter = true
		}
	})
}

func (f *fakeCluster) leaves(node string) {
	f.steps = append(f.steps, func() { f.at(node).Wanted = false }, func() {
		f.cluster.Members = slices.DeleteFunc(f.cluster.Members, func(m api.Member) bool { return m.Node == node })
	})
}

func (f *fakeCluster) AddMember(_ context.Context, node, address string) (api.Change, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.cluster.Members = append(f.cluster.Members, f.member(node, address))
	f.joins(node)
	return api.Change{Did: node + " belongs to the cluster now", Then: []string{"it gets the log of 3 lanes, and a vote in each once it has caught up"}}, nil
}

func (f *fakeCluster) RemoveMember(_ context.Context, node string) (api.Change, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.cluster.Removable(node); err != nil {
		return api.Change{}, err
	}
	f.leaves(node)
	return api.Change{Did: node + " is to leave the cluster", Then: []string{}}, nil
}

func (f *fakeCluster) ReplaceMember(_ context.Context, old, node, address string) (api.Change, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.cluster.Replaceable(old, node); err != nil {
		return api.Change{}, err
	}
	if old != node {
		f.cluster.Members = append(f.cluster.Members, f.member(node, address))
	}
	f.joins(node)
	if old != node {
		f.leaves(old)
	}
	return api.Change{Did: fmt.Sprintf("%s takes the place of %s", node, old), Then: []string{"it has a vote once it has caught up"}}, nil
}

func (f *fakeCluster) TransferLead(_ context.Context, lane uint32, to string) (api.Change, error) {
	switch {
	case lane >= f.cluster.Lanes:
		return api.Change{}, fmt.Errorf("%w: there are lanes 0 to 2", api.ErrNotFound)
	case f.status.Lanes[lane].Leader == "":
		return api.Change{}, fmt.Errorf("%w: lane %d has no leader at the moment: try again in some seconds", api.ErrNotLeader, lane)
	case to == "":
		to = fmt.Sprintf("n%d", lane+1)
	}
	return api.Change{Did: fmt.Sprintf("%s leads lane %d", to, lane)}, nil
}

func (f *fakeCluster) StepDown(_ context.Context, node string) (api.Change, error) {
	return api.Change{Did: node + " leads nothing", Then: []string{"it takes nothing back for 5m"}}, nil
}

// apiOf serves a node's API with one fixed token, and with open reading.
func apiOf(node admin.Node, token string) http.Handler {
	tokens := func() admin.Tokens { return admin.Tokens{Change: token} }
	return admin.New(admin.Options{Node: node, Tokens: tokens, Metrics: prometheus.NewRegistry()}).Handler
}

package admin_test

import (
	"context"
	"errors"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"forebay/internal/admin"
)

// fakeMember is a fakeNode of a cluster.
type fakeMember struct{ fakeNode }

func (n *fakeMember) did(words ...string) (admin.Change, error) {
	n.changes = append(n.changes, strings.Join(words, " "))
	return admin.Change{Did: words[0], Then: []string{}}, n.err
}

func (n *fakeMember) Cluster(context.Context) (admin.Cluster, error) {
	return admin.Cluster{Gateway: "g", Lanes: 3}, n.err
}

func (n *fakeMember) Overview(context.Context) admin.Status {
	s := n.Status()
	s.Lanes = append(s.Lanes, admin.Lane{Lane: 2, From: "n3"})
	return s
}

func (n *fakeMember) AddMember(_ context.Context, node, address string) (admin.Change, error) {
	return n.did("add", node, address)
}

func (n *fakeMember) RemoveMember(_ context.Context, node string) (admin.Change, error) {
	return n.did("remove", node)
}

func (n *fakeMember) ReplaceMember(_ context.Context, old, node, address string) (admin.Change, error) {
	return n.did("replace", old, node, address)
}

func (n *fakeMember) TransferLead(_ context.Context, lane uint32, to string) (admin.Change, error) {
	return n.did("transfer", string(rune('0'+lane)), to)
}

func (n *fakeMember) StepDown(_ context.Context, node string) (admin.Change, error) {
	return n.did("step-down", node)
}

func TestClientSpeaksToACluster(t *testing.T) {
	node := &fakeMember{}
	server := httptest.NewServer(admin.NewServer(node, "", prometheus.NewRegistry()).Handler)
	defer server.Close()
	c, ctx := admin.NewClient(server.URL, ""), t.Context()
	if cluster, err := c.Cluster(ctx); err != nil || cluster.Lanes != 3 {
		t.Errorf("cluster: %+v, %v", cluster, err)
	}
	if s, err := c.Status(ctx); err != nil || len(s.Lanes) != 1 || s.Lanes[0].From != "n3" {
		t.Errorf("the status is not that of all lanes: %+v, %v", s, err)
	}
	for _, change := range []func() (admin.Change, error){
		func() (admin.Change, error) { return c.AddMember(ctx, "n4", "h:1") },
		func() (admin.Change, error) { return c.RemoveMember(ctx, "n4") },
		func() (admin.Change, error) { return c.ReplaceMember(ctx, "n3", "n4", "h:1") },
		func() (admin.Change, error) { return c.TransferLead(ctx, 0, "n1") },
		func() (admin.Change, error) { return c.TransferLead(ctx, 2, "") },
		func() (admin.Change, error) { return c.StepDown(ctx, "n2") },
	} {
		if did, err := change(); err != nil || did.Did == "" {
			t.Errorf("got %+v, %v", did, err)
		}
	}
	want := []string{"add n4 h:1", "remove n4", "replace n3 n4 h:1", "transfer 0 n1", "transfer 2 ", "step-down n2"}
	if diff := cmp.Diff(want, node.changes); diff != "" {
		t.Errorf("changes (-want +got):\n%s", diff)
	}
}

// A single node answers requests about the cluster by saying that it has none.
func TestANodeByItselfHasNoCluster(t *testing.T) {
	for _, c := range []struct{ method, path, body string }{
		{"GET", "/api/v1/cluster", ""}, {"POST", "/api/v1/cluster/add", `{"node":"n4","address":"h:1"}`}, {"POST", "/api/v1/cluster/step-down", `{"node":"n1"}`},
	} {
		if w := request(&fakeNode{}, "", c.method, c.path, c.body, nil); w.Code != 404 || !strings.Contains(w.Body.String(), "no [cluster]") {
			t.Errorf("%s: got %d %s", c.path, w.Code, w.Body)
		}
	}
	if w := request(&fakeNode{}, "", "GET", "/api/v1/status?view=mine", "", nil); w.Code != 400 {
		t.Errorf("an unknown view: got %d %s", w.Code, w.Body)
	}
}

// TestAChangeOfTheClusterSaysAllOfIt: a missing field is refused, not guessed.
func TestAChangeOfTheClusterSaysAllOfIt(t *testing.T) {
	node := &fakeMember{}
	handler := admin.NewServer(node, "", prometheus.NewRegistry()).Handler
	for _, c := range []struct{ verb, body string }{
		{"add", `{"node":"n4"}`},
		{"add", `{"address":"h:1"}`},
		{"remove", `{}`},
		{"replace", `{"old":"n3","node":"n4"}`},
		{"replace", `{"node":"n4","address":"h:1"}`},
		{"transfer", `{"to":"n1"}`},
		{"step-down", `{}`},
		{"add", `{"nod":"n4"}`},
		{"add", ``},
	} {
		r := httptest.NewRequest("POST", "/api/v1/cluster/"+c.verb, strings.NewReader(c.body))
		r.RemoteAddr, r.Host = "127.0.0.1:5000", "127.0.0.1:8420"
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, r)
		if w.Code != 400 || len(node.changes) > 0 {
			t.Errorf("%s %s: got %d %s, changed %v", c.verb, c.body, w.Code, w.Body, node.changes)
		}
	}
}

// cluster describes members in words such as "n1", "n2 away", "n3 learner", all with two lanes.
func cluster(members ...string) admin.Cluster {
	c := admin.Cluster{Lanes: 2}
	for _, text := range members {
		name, how, _ := strings.Cut(text, " ")
		m := admin.Member{Node: name, Wanted: true, Reachable: how != "away"}
		for lane := range c.Lanes {
			m.Lanes = append(m.Lanes, admin.MemberLane{Lane: lane, Voter: how != "learner" && (how != "half" || lane == 0)})
		}
		c.Members = append(c.Members, m)
	}
	return c
}

// in changes a member's replica of a lane.
func in(c admin.Cluster, member int, lane uint32, change func(*admin.MemberLane)) admin.Cluster {
	change(&c.Members[member].Lanes[lane])
	return c
}

func behind(l *admin.MemberLane) { l.Behind = 50_000 }
func closed(l *admin.MemberLane) { l.Closed = "its log is damaged" }

// A removal is refused if it would leave a lane without a working majority.
func TestWhatARemovalWouldCost(t *testing.T) {
	for _, c := range []struct {
		cluster admin.Cluster
		remove  string
		kind    error
		words   string
	}{
		{cluster("n1", "n2", "n3"), "n3", nil, ""},
		{cluster("n1", "n2", "n3 away"), "n3", nil, ""},
		{cluster("n1", "n2", "n3 away"), "n2", admin.ErrConflict, "only 1 of the 2 votes of lane 0 would answer, and it would stand still: bring back or replace n3 first"},
		{cluster("n1", "n2"), "n1", nil, ""},
		{cluster("n1", "n2 away"), "n1", admin.ErrConflict, "only 0 of the 1 votes"},
		{cluster("n1", "n2 learner"), "n1", admin.ErrConflict, "nobody else has all of lane 0 yet"},
		{cluster("n1", "n2 half"), "n1", admin.ErrConflict, "nobody else has all of lane 1 yet"},
		{cluster("n1", "n2 learner"), "n2", nil, ""},
		{cluster("n1", "n2", "n3", "n4 away", "n5 away"), "n1", admin.ErrConflict, "replace n4 and n5 first"},
		{cluster("n1", "n2", "n3", "n4", "n5 away"), "n1", nil, ""},
		{in(cluster("n1", "n2", "n3"), 1, 1, behind), "n3", admin.ErrConflict, "without n3 only 1 of 2 nodes would have all of lane 1: wait until n2 has caught up"},
		{in(cluster("n1", "n2", "n3"), 1, 1, closed), "n3", admin.ErrConflict, "without n3 only 1 of 2 nodes would have all of lane 1: wait until n2"},
		{cluster("n1", "n2 learner", "n3"), "n3", admin.ErrConflict, "only 1 of 2 nodes would have all of lane 0: wait until n2"},
		{in(cluster("n1", "n2", "n3 away"), 1, 0, behind), "n3", nil, ""}, // n2 is needed anyway
		{cluster("n1", "n2 learner", "n3 learner"), "n3", nil, ""},
		{cluster("n1"), "n1", admin.ErrConflict, "the only node"},
		{cluster("n1", "n2", "n3"), "n9", admin.ErrNotFound, "no node of this cluster, which has n1, n2, n3"},
	} {
		err := c.cluster.Removable(c.remove)
		if !errors.Is(err, c.kind) || err != nil && !strings.Contains(err.Error(), c.words) {
			t.Errorf("%s of %+v: got %v, want %q", c.remove, c.cluster.Members, err, c.words)
		}
	}
}

// A replacement is checked like a removal, because the new node has an empty disk.
func TestWhatAReplacementWouldCost(t *testing.T) {
	for _, c := range []struct {
		cluster   admin.Cluster
		old, node string
		kind      error
		words     string
	}{
		{cluster("n1", "n2", "n3"), "n3", "n4", nil, ""},
		{cluster("n1", "n2", "n3 away"), "n3", "n4", nil, ""},
		{cluster("n1", "n2", "n3 away"), "n3", "n3", nil, ""},
		{cluster("n1", "n2", "n3 learner"), "n3", "n3", nil, ""},
		{cluster("n1", "n2 away", "n3"), "n3", "n4", admin.ErrConflict, "only 1 of the 2 votes of lane 0 would answer, and it would stand still: bring back or replace n2 first"},
		{cluster("n1", "n2 away", "n3"), "n3", "n3", admin.ErrConflict, "bring back or replace n2 first"},
		{cluster("n1", "n2 learner", "n3"), "n3", "n4", admin.ErrConflict, "wait until n2 has caught up"},
		{cluster("n1"), "n1", "n4", nil, ""},
		{cluster("n1"), "n1", "n1", admin.ErrConflict, "n1 is the only node: nobody else has what is on its disk"},
		{cluster("n1", "n2"), "n9", "n4", admin.ErrNotFound, "no node of this cluster"},
	} {
		err := c.cluster.Replaceable(c.old, c.node)
		if !errors.Is(err, c.kind) || err != nil && !strings.Contains(err.Error(), c.words) {
			t.Errorf("%s by %s in %+v: got %v, want %q", c.old, c.node, c.cluster.Members, err, c.words)
		}
	}
}

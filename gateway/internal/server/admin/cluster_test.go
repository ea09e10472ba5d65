package admin_test

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"forebay/gateway/internal/server/admin"
	"forebay/internal/api"
	"forebay/internal/api/apiclient"
)

// fakeMember is a fakeNode of a cluster.
type fakeMember struct{ fakeNode }

func (n *fakeMember) did(words ...string) (api.Change, error) {
	n.changes = append(n.changes, strings.Join(words, " "))
	return api.Change{Did: words[0], Then: []string{}}, n.err
}

func (n *fakeMember) Cluster(context.Context) (api.Cluster, error) {
	return api.Cluster{Gateway: "g", Lanes: 3}, n.err
}

func (n *fakeMember) Overview(context.Context) api.Status {
	s := n.Status()
	s.Lanes = append(s.Lanes, api.Lane{Lane: 2, From: "n3"})
	return s
}

func (n *fakeMember) AddMember(_ context.Context, node, address string) (api.Change, error) {
	return n.did("add", node, address)
}

func (n *fakeMember) RemoveMember(_ context.Context, node string) (api.Change, error) {
	return n.did("remove", node)
}

func (n *fakeMember) ReplaceMember(_ context.Context, old, node, address string) (api.Change, error) {
	return n.did("replace", old, node, address)
}

func (n *fakeMember) TransferLead(_ context.Context, lane uint32, to string) (api.Change, error) {
	return n.did("transfer", string(rune('0'+lane)), to)
}

func (n *fakeMember) StepDown(_ context.Context, node string) (api.Change, error) {
	return n.did("step-down", node)
}

func TestClientSpeaksToACluster(t *testing.T) {
	node := &fakeMember{}
	server := httptest.NewServer(admin.NewServer(node, "", prometheus.NewRegistry()).Handler)
	defer server.Close()
	c, ctx := apiclient.New(server.URL, ""), t.Context()
	if cluster, err := c.Cluster(ctx); err != nil || cluster.Lanes != 3 {
		t.Errorf("cluster: %+v, %v", cluster, err)
	}
	if s, err := c.Status(ctx); err != nil || len(s.Lanes) != 1 || s.Lanes[0].From != "n3" {
		t.Errorf("the status is not that of all lanes: %+v, %v", s, err)
	}
	for _, change := range []func() (api.Change, error){
		func() (api.Change, error) { return c.AddMember(ctx, "n4", "h:1") },
		func() (api.Change, error) { return c.RemoveMember(ctx, "n4") },
		func() (api.Change, error) { return c.ReplaceMember(ctx, "n3", "n4", "h:1") },
		func() (api.Change, error) { return c.TransferLead(ctx, 0, "n1") },
		func() (api.Change, error) { return c.TransferLead(ctx, 2, "") },
		func() (api.Change, error) { return c.StepDown(ctx, "n2") },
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

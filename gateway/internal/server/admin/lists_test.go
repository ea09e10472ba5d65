package admin_test

import (
	"context"
	"encoding/json"
	"errors"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"forebay/gateway/internal/server/admin"
	"forebay/internal/api"
	"forebay/internal/api/apiclient"
)

// listOf has an item n times in each of two lanes.
func listOf[T any](part api.Part, n uint64, item T) api.List[T] {
	return api.List[T]{Items: func(yield func(api.Placed[T], error) bool) {
		for i := range 2 * n {
			at := api.Place{Lane: uint32(i / n), At: i%n + 1}
			if part.Wants(at) && !yield(api.Placed[T]{Place: at, Item: item}, nil) {
				return
			}
		}
	}}
}

func (n *fakeNode) ListParked(_ context.Context, part api.Part) (api.List[api.Parked], error) {
	list := listOf(part, 2, api.Parked{ID: 7})
	list.Lacks = n.err
	return list, nil
}

func (n *fakeNode) ListGaps(_ context.Context, part api.Part) (api.List[api.Gap], error) {
	return listOf(part, 0, api.Gap{}), n.err
}

func TestTheFormsOfAList(t *testing.T) {
	item, err := json.Marshal(api.Parked{ID: 7})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		path   string
		err    error
		status int
		want   string
	}{
		{"parked", nil, 200, `[P,P,P,P]`},
		{"gaps", nil, 200, `[]`},
		{"parked?lane=1", nil, 200, `[P,P]`},
		{"parked?limit=3", nil, 200, `{"parked":[P,P,P],"next":"1-1"}`},
		{"parked?limit=4", nil, 200, `{"parked":[P,P,P,P],"next":null}`},
		{"parked?after=1-1", nil, 200, `{"parked":[P],"next":null}`},
		{"gaps?limit=1", nil, 200, `{"gaps":[],"next":null}`},
		{"parked", api.ErrNotLeader, 503, `{"error":"service unavailable","known":[P,P,P,P]}`},
		{"parked?limit=1", api.ErrNotLeader, 503, `{"error":"service unavailable","known":[P],"next":"0-1"}`},
		{"gaps", api.ErrNotLeader, 503, `{"error":"service unavailable"}`},
		{"gaps?limit=0", nil, 400, `{"error":"invalid argument: limit must be a positive integer"}`},
		{"gaps?lane=-1", nil, 400, `{"error":"invalid argument: lane must be a non-negative integer"}`},
		{"gaps?after=1-", nil, 400, `{"error":"invalid argument: after: expected the position at which the previous page ended, such as 0-1000"}`},
	} {
		w := request(&fakeNode{err: c.err}, "", "GET", "/api/v1/"+c.path, "", nil)
		if got := strings.ReplaceAll(w.Body.String(), string(item), "P"); w.Code != c.status || got != c.want+"\n" {
			t.Errorf("%s: got %d %s, want %d %s", c.path, w.Code, got, c.status, c.want)
		}
	}
}

// endlessNode has an endless list. The list ends with an error when the test closes fail.
type endlessNode struct {
	fakeNode
	fail chan struct{}
}

func (n *endlessNode) ListParked(context.Context, api.Part) (api.List[api.Parked], error) {
	return api.List[api.Parked]{Items: func(yield func(api.Placed[api.Parked], error) bool) {
		for yield(api.Placed[api.Parked]{}, nil) {
			select {
			case <-n.fail:
				yield(api.Placed[api.Parked]{}, api.ErrNotLeader)
				return
			default:
			}
		}
	}}, nil
}

// The client gets items before the list has ended. A list that breaks off is an error.
func TestAListIsStreamedAndOneThatBreaksOffIsAnError(t *testing.T) {
	node := &endlessNode{fail: make(chan struct{})}
	server := httptest.NewServer(admin.NewServer(node, "", prometheus.NewRegistry()).Handler)
	defer server.Close()
	got := 0
	listed, err := apiclient.New(server.URL, "").EachParked(t.Context(), apiclient.Page{}, func(api.Parked) error {
		got++
		if got == 100 {
			close(node.fail)
		}
		return nil
	})
	if listed.Complete || !errors.Is(err, apiclient.ErrUnavailable) || !strings.Contains(err.Error(), "the list is incomplete") {
		t.Errorf("after %d items: %+v, %v", got, listed, err)
	}
}

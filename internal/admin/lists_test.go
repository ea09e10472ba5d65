package admin_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"forebay/internal/admin"
)

// listOf has an item n times in each of two lanes.
func listOf[T any](part admin.Part, n uint64, item T) admin.List[T] {
	return admin.List[T]{Items: func(yield func(admin.Placed[T], error) bool) {
		for i := range 2 * n {
			at := admin.Place{Lane: uint32(i / n), At: i%n + 1}
			if part.Wants(at) && !yield(admin.Placed[T]{Place: at, Item: item}, nil) {
				return
			}
		}
	}}
}

func (n *fakeNode) ListParked(_ context.Context, part admin.Part) (admin.List[admin.Parked], error) {
	list := listOf(part, 2, admin.Parked{ID: 7})
	list.Lacks = n.err
	return list, nil
}

func (n *fakeNode) ListGaps(_ context.Context, part admin.Part) (admin.List[admin.Gap], error) {
	return listOf(part, 0, admin.Gap{}), n.err
}

func TestTheFormsOfAList(t *testing.T) {
	item, err := json.Marshal(admin.Parked{ID: 7})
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
		{"parked", admin.ErrNotLeader, 503, `{"error":"no leader here","known":[P,P,P,P]}`},
		{"parked?limit=1", admin.ErrNotLeader, 503, `{"error":"no leader here","known":[P],"next":"0-1"}`},
		{"gaps", admin.ErrNotLeader, 503, `{"error":"no leader here"}`},
		{"gaps?limit=0", nil, 400, `{"error":"invalid argument: limit takes a whole number from 1 on"}`},
		{"gaps?lane=-1", nil, 400, `{"error":"invalid argument: lane takes a whole number"}`},
		{"gaps?after=1-", nil, 400, `{"error":"invalid argument: after: want where the page before ended, such as 0-1000"}`},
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

func (n *endlessNode) ListParked(context.Context, admin.Part) (admin.List[admin.Parked], error) {
	return admin.List[admin.Parked]{Items: func(yield func(admin.Placed[admin.Parked], error) bool) {
		for yield(admin.Placed[admin.Parked]{}, nil) {
			select {
			case <-n.fail:
				yield(admin.Placed[admin.Parked]{}, admin.ErrNotLeader)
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
	listed, err := admin.NewClient(server.URL, "").EachParked(t.Context(), admin.Page{}, func(admin.Parked) error {
		if got++; got == 100 {
			close(node.fail)
		}
		return nil
	})
	if listed.Complete || !errors.Is(err, admin.ErrUnavailable) || !strings.Contains(err.Error(), "the list is not whole") {
		t.Errorf("after %d items: %+v, %v", got, listed, err)
	}
}

func TestWhatAClientMakesOfAList(t *testing.T) {
	for _, c := range []struct {
		status int
		body   string
		limit  uint64
		want   string
	}{
		{200, `[{},{}]`, 0, "2 {true } <nil>"},
		{200, `{"new":[1],"gaps":[{}],"next":"0-1"}`, 1, "1 {true 0-1} <nil>"},
		{503, `{"error":"no leader","known":[{}]}`, 0, "1 {true } no leader"},
		{503, `{"error":"no log"}`, 0, "0 {false } no log"},
		{400, `{"error":"no sense"}`, 0, "0 {false } no sense"},
		{200, `[{},{}]`, 1, "this node gives no pages"},
		{200, `[{},{}`, 0, "the list is not whole"},
		{200, `[{"topic":"` + strings.Repeat("x", 16<<20) + `"}]`, 0, "an item has more than"},
		{200, `{"status":"green"}`, 0, "something else does"},
		{503, `<html>`, 0, "something else does"},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(c.status)
			_, _ = io.WriteString(w, c.body)
		}))
		n := 0
		listed, err := admin.NewClient(server.URL, "").EachGap(t.Context(), admin.Page{Limit: c.limit}, func(admin.Gap) error { n++; return nil })
		if got := fmt.Sprint(n, " ", listed, " ", err); !strings.Contains(got, c.want) {
			t.Errorf("%.50s: got %s, want %s", c.body, got, c.want)
		}
		server.Close()
	}
}

// TestOnlyTheNodesSilenceEndsAList: the consumer of the items may be slow.
func TestOnlyTheNodesSilenceEndsAList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, there := net.Pipe()
		defer func() { _ = there.Close() }()
		go func() {
			_, _ = there.Read(make([]byte, 4096))
			for _, text := range []string{"HTTP/1.1 200 OK\r\n\r\n[{}", ",{}", ",{}"} {
				_, _ = io.WriteString(there, text)
			}
		}()
		client := admin.NewClientOver("node:8420", func() (net.Conn, error) { return here, nil })
		began := time.Now()
		_, err := client.EachGap(t.Context(), admin.Page{}, func(admin.Gap) error { time.Sleep(time.Minute); return nil })
		if took := time.Since(began); !errors.Is(err, admin.ErrUnavailable) || took != 3*time.Minute+10*time.Second {
			t.Errorf("after %s: %v", took, err)
		}
	})
}

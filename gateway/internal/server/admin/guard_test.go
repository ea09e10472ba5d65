package admin_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"forebay/gateway/internal/server/admin"
	"forebay/internal/api"
	"forebay/internal/record"
)

// guardedRoutes has one route of each kind that is guarded.
var guardedRoutes = [][2]string{
	{"POST", "/api/v1/sinks/pages/pause"},
	{"GET", "/api/v1/parked/0/7"},
	{"GET", "/debug/pprof/"},
	{"GET", "/debug/pprof/heap"},
	{"HEAD", "/debug/pprof/goroutine"},
	{"POST", "/api/v1/parked/redrive"},
}

func header(pairs ...string) func(*http.Request) {
	return func(r *http.Request) {
		for i := 0; i < len(pairs); i += 2 {
			r.Header.Set(pairs[i], pairs[i+1])
		}
	}
}

// strangers are requests that come over loopback on behalf of somebody else.
func strangers() map[string]func(*http.Request) {
	all := map[string]func(*http.Request){
		"HTTP/1.0":          func(r *http.Request) { r.Proto, r.ProtoMinor = "HTTP/1.0", 0 },
		"another host name": func(r *http.Request) { r.Host = "gateway.example" },
		"an empty header":   header("X-Forwarded-For", ""),
		"another site":      header("Sec-Fetch-Site", "cross-site"),
		"another port":      header("Sec-Fetch-Site", "same-site"),
		"another origin":    header("Origin", "https://other.example"),
		"an old browser":    header("Referer", "https://other.example/page"),
	}
	for _, name := range strings.Fields(`Forwarded Via X-Forwarded-For X-Forwarded-Host X-Forwarded-Proto X-Real-IP X_Real_IP X-Client-IP
		True-Client-IP CF-Connecting-IP CF-Ray Fastly-Client-IP X-Cluster-Client-IP X-Original-URI X-Original-Forwarded-For X-Remote-Addr
		X-Envoy-External-Address X-Amzn-Trace-Id X-Azure-ClientIP CDN-Loop X-Varnish Proxy-Connection Tailscale-User-Login`) {
		all[name] = header(name, "x")
	}
	return all
}

func TestAnySignOfAStrangerClosesAllThatIsGuarded(t *testing.T) {
	for name, change := range strangers() {
		for _, route := range guardedRoutes {
			if w := request(&fakeNode{}, "", route[0], route[1], "{}", change); w.Code != http.StatusForbidden {
				t.Errorf("%s, %s: got %d", name, route, w.Code)
			}
		}
		for _, open := range []string{"/api/v1/status", "/api/v1/parked", "/metrics", "/-/ready"} {
			if w := request(&fakeNode{}, "", "GET", open, "", change); w.Code != http.StatusOK {
				t.Errorf("%s, %s: got %d", name, open, w.Code)
			}
		}
	}
}

func TestWhoPassesTheGuard(t *testing.T) {
	for name, c := range map[string]struct {
		token  string
		change func(*http.Request)
		want   int
	}{
		"a typed address":         {"", header("Sec-Fetch-Site", "none", "Sec-Ch-Ua-Platform", "x", "Accept-Encoding", "gzip"), 200},
		"a link of its own page":  {"", header("Referer", "http://127.0.0.1:8420/debug/pprof/"), 200},
		"a program that traces":   {"", header("Traceparent", "x", "X-Request-Id", "x", "User-Agent", "x"), 200},
		"the token, by a proxy":   {"s3", header("Authorization", "Bearer s3", "X-Real-IP", "x"), 200},
		"the token, another site": {"s3", header("Authorization", "Bearer s3", "Sec-Fetch-Site", "cross-site"), 403},
	} {
		for _, route := range guardedRoutes {
			if w := request(&fakeNode{}, c.token, route[0], route[1], "{}", c.change); w.Code != c.want {
				t.Errorf("%s, %s: got %d, want %d", name, route, w.Code, c.want)
			}
		}
	}
}

// quotingNode puts the same text into every field that holds a message.
type quotingNode struct {
	fakeMember
	text string
}

func (n *quotingNode) Ready() []string { return []string{n.text} }

func (n *quotingNode) Status() api.Status {
	return api.Status{Lanes: []api.Lane{{Sinks: []api.Sink{{LastError: n.text}}}}}
}

func (n *quotingNode) Overview(context.Context) api.Status { return n.Status() }

func (n *quotingNode) Cluster(context.Context) (api.Cluster, error) {
	return api.Cluster{Problems: []string{n.text}}, nil
}

func (n *quotingNode) Batches(uint32, uint64, int) (api.BatchPage, error) {
	return api.BatchPage{Batches: []api.Batch{{Sinks: []api.BatchSink{{Error: n.text}}}}}, nil
}

func (n *quotingNode) ListGaps(context.Context, api.Part) (api.List[api.Gap], error) {
	return api.List[api.Gap]{}, fmt.Errorf("%s", n.text)
}

func (n *quotingNode) ListParked(_ context.Context, part api.Part) (api.List[api.Parked], error) {
	list := listOf(part, 3000, api.Parked{Reason: n.text}) // more than one Write
	if part.Lane != nil {
		list.Lacks = fmt.Errorf("%w: %s", api.ErrNotLeader, n.text)
	}
	return list, nil
}

func TestQuotesAreOnlyForThoseWhoPassTheGuard(t *testing.T) {
	node := &quotingNode{text: `int(` + record.Private(`"hunter2\" \`) + `): no number; cut: ‹hunter2`}
	ask := func(token, path string, change func(*http.Request)) string {
		r := httptest.NewRequest("GET", path, nil)
		r.RemoteAddr, r.Host = "127.0.0.1:5000", "127.0.0.1:8420"
		change(r)
		w := httptest.NewRecorder()
		admin.NewServer(node, token, prometheus.NewRegistry()).Handler.ServeHTTP(w, r)
		if !json.Valid(w.Body.Bytes()) || w.Header().Get("Cache-Control") != "no-store" {
			t.Errorf("%s: %v %.200s", path, w.Header(), w.Body)
		}
		return w.Body.String()
	}
	for _, path := range []string{
		"/-/ready", "/api/v1/status", "/api/v1/status?view=node", "/api/v1/cluster", "/api/v1/batches", "/api/v1/gaps",
		"/api/v1/parked", "/api/v1/parked?limit=1", "/api/v1/parked?lane=0&limit=2",
	} {
		for name, body := range map[string]string{
			"no token": ask("s3", path, header()), "another token": ask("s3", path, header("Authorization", "Bearer s4")),
			"a proxy": ask("", path, header("X-Real-IP", "x")), "another site": ask("", path, header("Sec-Fetch-Site", "cross-site")),
			"another host name": ask("", path, func(r *http.Request) { r.Host = "gateway.example" }),
		} {
			if strings.Contains(body, "hunter2") || !strings.Contains(body, "int(‹…›): no number; cut: ‹…›") {
				t.Errorf("%s, %s: %.300s", path, name, body)
			}
		}
		for name, body := range map[string]string{"the token": ask("s3", path, header("Authorization", "Bearer s3")), "loopback": ask("", path, header())} {
			if strings.Contains(body, "‹") || !strings.Contains(body, `int(\"hunter2\\\" \\): no number`) {
				t.Errorf("%s, %s: %.300s", path, name, body)
			}
		}
	}
}

package admin_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime/metrics"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"forebay/gateway/internal/server/admin"
	"forebay/gateway/internal/server/page"
	"forebay/gateway/internal/server/page/pagetest"
	"forebay/internal/api"
)

// wholeNode has every optional interface that a route needs. Its page is the real one.
type wholeNode struct {
	fakeMember
	page *page.Page
}

func (n *wholeNode) Page() admin.WebPage { return n.page }

func (*wholeNode) FileToken(context.Context) string { return "next" }

func (n *wholeNode) Reload(_ context.Context, who string, dryRun bool) (api.Reloaded, error) {
	n.changes = append(n.changes, "reload by "+who)
	return api.Reloaded{DryRun: dryRun}, nil
}

func (*wholeNode) ConfigHistory(context.Context) ([]api.ConfigEvent, error) {
	return []api.ConfigEvent{{Kind: api.EventReload}}, nil
}

func (n *wholeNode) DetachSink(_ context.Context, name string, _ api.DetachOrder) (api.SinkDetached, error) {
	n.changes = append(n.changes, "detach "+name)
	return api.SinkDetached{}, nil
}

func (n *wholeNode) DismissWarnings(_ context.Context, name string, _ api.Dismissal) (api.Dismissed, error) {
	n.changes = append(n.changes, "dismiss "+name)
	return api.Dismissed{}, nil
}

func (*wholeNode) Deletions(context.Context) (api.Deletions, error) { return api.Deletions{}, nil }

func (n *wholeNode) AcceptDeletion(_ context.Context, name string, _ api.Deletion) (api.DeletionChanged, error) {
	n.changes = append(n.changes, "accept a deletion of "+name)
	return api.DeletionChanged{}, nil
}

func (n *wholeNode) RevokeDeletion(_ context.Context, name, _ string) (api.DeletionChanged, error) {
	n.changes = append(n.changes, "revoke a deletion of "+name)
	return api.DeletionChanged{}, nil
}

func (n *wholeNode) SkipRecord(_ context.Context, name string, _ api.SinkSkip) (api.SinkSkipped, error) {
	n.changes = append(n.changes, "skip "+name)
	return api.SinkSkipped{}, nil
}

func (n *wholeNode) RepairSink(_ context.Context, name string, _ api.RewindOrder, progress func(string)) (api.SinkRepaired, error) {
	n.changes = append(n.changes, "repair "+name)
	progress("deleting")
	return api.SinkRepaired{}, nil
}

func (n *wholeNode) RewindSink(_ context.Context, name string, _ api.RewindOrder) (api.SinkRewound, error) {
	n.changes = append(n.changes, "rewind "+name)
	return api.SinkRewound{Sink: name}, nil
}

func (n *wholeNode) PreviewResume(_ context.Context, name string, _ api.SinkResumption) (api.ResumePreview, error) {
	return api.ResumePreview{Sink: name, DryRun: true, Warnings: []string{}}, nil
}

func (n *wholeNode) ResumeSink(ctx context.Context, name string, _ api.SinkResumption) (api.SinkResumed, error) {
	return api.SinkResumed{}, n.PauseSink(ctx, name, false)
}

func (n *wholeNode) Drain(_ context.Context, order api.DrainOrder) (api.Drain, error) {
	n.changes = append(n.changes, "drain")
	return api.Drain{DryRun: order.DryRun}, nil
}

// LimitRate fails, and so causes a 500, if the handler lets a bad number through.
func (n *wholeNode) LimitRate(
	_ context.Context, who, receiver string, rate *int64, during time.Duration,
) ([]api.RateLimit, error) {
	if (rate != nil && *rate < 0) || during < 0 || during > 366*24*time.Hour {
		return nil, fmt.Errorf("a bad rate, or a bad time of %s", during)
	}
	n.changes = append(n.changes, "limit by "+who)
	return []api.RateLimit{{Receiver: receiver, Who: who}}, nil
}

func (*wholeNode) Support(_ context.Context, node string) (api.SupportReport, error) {
	return api.SupportReport{Node: node}, nil
}

func (*wholeNode) Lag(context.Context) (api.Lag, error) { return api.Lag{}, nil }

func (n *wholeNode) SetOffsets(_ context.Context, o api.OffsetsOrder) (api.OffsetsSet, error) {
	n.changes = append(n.changes, o.Topic+" set to "+o.To)
	return api.OffsetsSet{DryRun: o.DryRun}, nil
}

// pageSource is behind the page. It knows every batch.
type pageSource struct{ *pagetest.Node }

func (pageSource) Batch(_ context.Context, lane uint32, seq uint64) (api.Batch, error) {
	return api.Batch{Lane: lane, Seq: seq}, nil
}

// seed is a request, with the status of its answer and a part of that answer's body.
type seed struct {
	method, target, headers, body string
	status                        int
	says                          string
}

const (
	asOperator = "Authorization: Bearer change"
	asReader   = "Authorization: Bearer read"
	asNext     = "Authorization: Bearer next"
	pageAPI    = "/api/v1/page/"
	reloadPath = "/api/v1/config/reload"
	limitPath  = "/api/v1/receiver/limit"
)

// routeSeeds has a request that succeeds for each route, except for Go's own profiles.
func routeSeeds() (seeds []seed) {
	wildcards := strings.NewReplacer(
		"{$}", "", "{lane}", "0", "{id}", "7", "{seq}", "7", "{batch}", "0-7", "{partition}", "0", "{offset}", "7",
		"assets/{name}", "assets/index.html", "{", "", "...}", "", "}", "",
	)
	for _, route := range admin.Routes(withTokens(&fakeMember{})) {
		method, path, _ := strings.Cut(route.Pattern, " ")
		if strings.HasPrefix(path, "/debug/") {
			continue
		}
		path = wildcards.Replace(path) + "?"
		for _, p := range route.Query {
			path += fmt.Sprintf("%s=%v&", p.Name, p.Example)
		}
		body, _ := json.Marshal(route.Body)
		seeds = append(seeds, seed{method, path, asOperator, string(body), 200, ""})
	}
	return seeds
}

// branchSeeds take the branches that the examples of the routes do not.
var branchSeeds = []seed{
	{"GET", "/", "Range: bytes=0-3,8-9\r\nIf-None-Match: \"0\"", "", 206, "text/html"},
	{"GET", "/assets/..%2fpage.go", asReader, "", 404, "no resource exists at this path"},
	{"GET", pageAPI + "events", asReader, "", 200, "\n\nretry: 1000\ndata: {"}, // a second event
	{"HEAD", pageAPI + "events", asReader, "", 200, ""},
	{"GET", pageAPI + "history?span=24h&sink=files", asReader, "", 200, `"output"`},
	{"GET", pageAPI + "history?span=59s", asReader, "", 400, "span must be"},
	{"GET", pageAPI + "partitions?match=clicks+3&skip=0", asReader, "", 200, `"matching":1`},
	{"GET", pageAPI + "partitions?skip=-1", asReader, "", 400, "skip must be"},
	{"GET", pageAPI + "topics?match=files&sort=-lag", asReader, "", 200, `"sinks":["files"]`},
	{"GET", pageAPI + "topics?sort=colour", asReader, "", 400, "sort must be"},
	{"GET", "/api/v1/topics/clicks/records", asReader, "", 403, "the read-only token"},
	{"GET", pageAPI + "batches?state=completed&from=12.9.33", asReader, "", 200, `"seq":8`},
	{"GET", pageAPI + "batches?state=active&from=0.1.2.3", asReader, "", 200, `"waiting"`},
	{"GET", pageAPI + "batches?state=lost", asReader, "", 400, "state must be"},
	{"GET", pageAPI + "batches?from=18446744073709551616", asReader, "", 400, "from must be"},
	{"GET", pageAPI + "batches/4294967295-18446744073709551615", asReader, "", 200, "4294967295"},
	{"GET", pageAPI + "batches/0-0", asReader, "", 400, "<lane>-<sequence>"},
	{"GET", "/api/v1/support?node=n2", asOperator, "", 200, `"node":"n2"`},
	{"POST", reloadPath, asNext, `{"by":"ann\n","dryRun":true}`, 200, `"dryRun":true`},
	{"POST", reloadPath, asNext + "x", "", 401, "invalid token"},
	{"POST", reloadPath, asOperator, `{"dry":true}`, 400, "unknown field"},
	{"POST", limitPath, asNext, `{"clear":true}`, 401, "invalid token"},
	{"POST", limitPath, asOperator, `{"receiver":"r","clear":true,"by":"ann"}`, 200, "ann from"},
	{"POST", limitPath, asOperator, `{"maxRate":-1}`, 400, "maxRate must be"},
	{"POST", limitPath, asOperator, `{"maxRate":1,"forSeconds":1e19}`, 400, "the duration of a limit must be"},
	{"POST", "/api/v1/parked/discard", asOperator, `{"lane":0,"all":true,"ids":[1]}`, 400, ""},
	{"POST", "/api/v1/parked/discard", asOperator, `{"lane":0,"sink":"a","ids":[1]}`, 400, ""},
	{"POST", "/api/v1/parked/discard", asOperator, strings.Repeat("[", 20_000), 400, ""},
}

// FuzzHandlers sends whole requests to the server, with a seed for each route. No request may
// cause a server error, need much memory, or leak a goroutine. Only a request with a token may
// change anything.
func FuzzHandlers(f *testing.F) {
	const oddReader = "Authorization: bearer read\r\nAccept-Encoding: gzip\r\nReferer: %"
	for _, s := range routeSeeds() {
		f.Add(s.method, s.target, s.headers, []byte(s.body))
		f.Add(s.method, s.target, oddReader, []byte(s.body))
	}
	for _, s := range branchSeeds {
		f.Add(s.method, s.target, s.headers, []byte(s.body))
	}
	f.Fuzz(func(t *testing.T, method, target, headers string, body []byte) {
		if serveChecked(t, method, target, headers, body) == nil {
			t.Skip("this input reaches no handler of ours")
		}
	})
}

// TestFuzzSeedsReachTheirRoutes fails if a route answers the fuzzer only with a stub.
func TestFuzzSeedsReachTheirRoutes(t *testing.T) {
	for _, s := range append(routeSeeds(), branchSeeds...) {
		w := serveChecked(t, s.method, s.target, s.headers, []byte(s.body))
		if w == nil {
			t.Errorf("%s %s is not served", s.method, s.target)
		} else if w.Code != s.status || !strings.Contains(w.Body.String(), s.says) {
			t.Errorf("%s %s: got %d %.200s, want %d %q",
				s.method, s.target, w.Code, w.Body, s.status, s.says)
		}
	}
}

// serveChecked gives one request to a new node, and checks what FuzzHandlers promises. It returns
// nil if the request is not for a handler of ours.
func serveChecked(
	t *testing.T, method, target, headers string, body []byte,
) *httptest.ResponseRecorder {
	const form = "%s %s HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: %d\r\n%s\r\n\r\n%s"
	text := fmt.Appendf(nil, form, method, target, len(body), headers, body)
	r, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(text)))
	if err != nil || strings.HasPrefix(r.URL.Path, "/debug/") { // those handlers are Go's
		return nil
	}
	w := httptest.NewRecorder()
	// synctest fails the test if a goroutine leaks. Its virtual clock ends a stream without a real
	// wait.
	synctest.Test(t, func(t *testing.T) {
		source := pagetest.Since(3 * time.Minute)
		source.Lanes[0].Behind = 30 // more than a page of active batches
		node := &wholeNode{page: page.New(pageSource{source})}
		go node.page.Run(t.Context())
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		if r.URL.Path == pageAPI+"history" { // the first sample fills the timelines
			if _, _, err := node.page.Next(ctx, 0); err != nil {
				t.Fatal(err)
			}
		}
		handler := admin.New(withTokens(node)).Handler
		before := allocated()
		handler.ServeHTTP(w, r.WithContext(ctx))
		if used := allocated() - before; used > uint64(32<<20+200*len(text)) {
			t.Errorf("%d bytes were allocated", used)
		}
		scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
		admitted := token == "change" || (token == "next" && r.URL.Path == reloadPath)
		mayChange := w.Code == http.StatusOK && r.Method == http.MethodPost &&
			strings.EqualFold(scheme, "Bearer") && admitted
		if w.Code >= 500 || (len(node.changes) > 0 && !mayChange) {
			t.Errorf("answer %d after the changes %q: %s", w.Code, node.changes, w.Body)
		}
	})
	return w
}

// allocated returns the bytes that this process has allocated so far.
func allocated() uint64 {
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

package node

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"regexp"
	"runtime/pprof"
	"slices"
	"strings"
	"testing"

	"forebay/gateway/internal/server/admin"
	"forebay/internal/test/await"
)

// requestMaker makes requests with bad ids, lanes and bodies. No value is a network address.
type requestMaker struct{ *rand.Rand }

func (m requestMaker) word() string {
	words := []string{
		"0", "1", "7", "-1", "4294967295", "4294967296", "18446744073709551615", "18446744073709551616", "1e9",
		"0-0", "9-1", "0-18446744073709551615", "x", " ", "\x00", "\xff", "%", "files", "clicks", strings.Repeat("é", 300),
	}
	return words[m.IntN(len(words))]
}

// spoil replaces some of the values in decoded JSON.
func (m requestMaker) spoil(value any) any {
	if fields, ok := value.(map[string]any); ok {
		for _, name := range slices.Sorted(maps.Keys(fields)) {
			if name == "address" {
				fields[name] = m.word()
			} else if m.IntN(2) == 0 {
				fields[name] = m.spoil(fields[name])
			}
		}
		if m.IntN(4) == 0 {
			fields["lane"] = m.spoil(nil)
		}
		return fields
	}
	numbers := []any{0, 1, 7, -1, 1<<31 - 1, 1<<32 - 1, 1<<63 - 1, uint64(1<<64 - 1), 1e300}
	number := numbers[m.IntN(len(numbers))]
	switch _, text := value.(string); {
	case m.IntN(5) == 0:
		return []any{nil, true, []any{}, map[string]any{}}[m.IntN(4)]
	case text:
		return m.word()
	}
	if list, ok := value.([]any); ok && len(list) > 0 {
		return []any{m.spoil(list[0]), m.spoil(list[0])}
	}
	return number
}

var wildcard = regexp.MustCompile(`\{[^$}]+\}`)

func (m requestMaker) request(route admin.Route) (method, target, body string) {
	method, path, _ := strings.Cut(route.Pattern, " ")
	path = wildcard.ReplaceAllStringFunc(path, func(string) string { return url.PathEscape(m.word()) })
	query := url.Values{}
	for _, p := range route.Query {
		if m.IntN(2) == 0 {
			query.Set(p.Name, m.word())
		}
	}
	if route.Body != nil {
		var example any
		text, _ := json.Marshal(route.Body)
		_ = json.Unmarshal(text, &example)
		text, _ = json.Marshal(m.spoil(example))
		body = string(text)
		if m.IntN(8) == 0 {
			body = body[:m.IntN(len(body))]
		}
	}
	return method, path + "?" + query.Encode(), body
}

// FuzzHandlers in package admin has a fake behind the handlers. This test has a real node. It does
// not run in parallel, because it looks at all goroutines.
func TestBadRequestsGetNoServerErrorAndLeaveNothing(t *testing.T) {
	b := newBroker(t, 1, "clicks")
	r := newClusterOfOne(t, b).up()
	b.produce("clicks", 0, "first")
	r.awaitDelivered("files", 1)
	client, maker := &http.Client{Transport: &http.Transport{}}, requestMaker{rand.New(rand.NewPCG(1, 2))}
	for _, route := range admin.Routes(admin.Options{Node: r.inCluster(), Metrics: r.services.metrics.Gatherer()}) {
		hasInput := len(route.Query) > 0 || route.Body != nil || wildcard.MatchString(route.Pattern)
		if !hasInput || !strings.Contains(route.Pattern, " /api/") || route.Answer == admin.Media("text/event-stream") {
			continue
		}
		for range 20 {
			method, target, body := maker.request(route)
			if target == "/api/v1/support?" {
				continue // valid, and slow
			}
			request, err := http.NewRequestWithContext(t.Context(), method, "http://"+r.httpAddress()+target, strings.NewReader(body))
			if err != nil {
				t.Fatal(err)
			}
			request.Header.Set("Content-Type", "application/json")
			answer, err := client.Do(request)
			if err != nil {
				t.Fatalf("%s %s %s: %v", method, target, body, err)
			}
			said, err := io.ReadAll(answer.Body)
			_ = answer.Body.Close()
			// A transfer without a target is a valid request, but this cluster has no other node.
			noSuccessor := target == "/api/v1/cluster/transfer?" && answer.StatusCode == http.StatusServiceUnavailable &&
				strings.Contains(string(said), "no other node can currently lead lane 0")
			if err != nil || (answer.StatusCode >= 500 && !noSuccessor) {
				t.Errorf("%s %s %s: %d %s, %v", method, target, body, answer.StatusCode, said, err)
			}
		}
	}
	client.CloseIdleConnections()
	// This finds the handlers and their goroutines. TestMain finds whatever outlasts the node.
	var stacks strings.Builder
	await.That(t, "the goroutines of the requests to end", func() bool {
		stacks.Reset()
		_ = pprof.Lookup("goroutine").WriteTo(&stacks, 2)
		return !strings.Contains(stacks.String(), "net/http.(*conn).serve") && !strings.Contains(stacks.String(), "created by forebay/gateway/internal/server/admin.")
	}, func() string { return fmt.Sprintf("%+v", &stacks) })
	r.stop()
}

// Package admin implements a node's HTTP server, which serves the health checks, the metrics and
// the API.
//
// Unless a read token is configured, anyone who can reach the listener has read access. Changes,
// profiles and the contents of records are protected: they require the token or, if no token is
// configured, a client on the loopback interface. In responses to all other clients, any text that
// is quoted from a record is redacted. Long lists are streamed. routes.go lists the routes.
//
// The server calls the interfaces in ports.go from many goroutines concurrently.
package admin

import (
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"forebay/internal/api"
)

// Options are the parts of a server.
type Options struct {
	Node Node
	// Tokens returns the tokens in force. It is called for each request.
	Tokens  func() Tokens
	Metrics prometheus.Gatherer
	// Routes are those that another package serves.
	Routes []Route
}

// Tokens are what requests bring as "Authorization: Bearer …".
type Tokens struct {
	// Change passes the guard. If it is "", only loopback clients do.
	Change string
	// Read may only read, and sees no records. If it is "", reading needs no token.
	Read string
}

// New serves a node.
func New(o Options) *http.Server {
	g := &guard{tokens: o.Tokens, sameOrigin: http.NewCrossOriginProtection()}
	g.sameOrigin.SetDenyHandler(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		answer(w, http.StatusForbidden, api.Problem{Error: "cross-origin request rejected: a web page from another site cannot make changes"})
	}))
	mux := http.NewServeMux()
	for _, route := range routes(o, g) {
		mux.Handle(route.Pattern, g.protectRoute(route))
	}
	return &http.Server{
		Handler:           g.sameOrigin.Handler(g.redacting(asProblems(mux))),
		ReadHeaderTimeout: 10 * time.Second,
		ReadTimeout:       time.Minute,
		WriteTimeout:      2 * time.Minute,
		IdleTimeout:       2 * time.Minute,
		MaxHeaderBytes:    64 << 10,
	}
}

// asProblems turns the mux's own refusals into a Problem, like all other refusals.
func asProblems(mux *http.ServeMux) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, pattern := mux.Handler(r); pattern == "" {
			w = &unrouted{ResponseWriter: w}
		}
		mux.ServeHTTP(w, r)
	})
}

// unrouted replaces the mux's answer to a request that matches no route.
type unrouted struct {
	http.ResponseWriter
	refused bool
}

func (u *unrouted) WriteHeader(status int) {
	switch u.refused = status >= 400; {
	case status == http.StatusMethodNotAllowed:
		answer(u.ResponseWriter, status, api.Problem{Error: "method not allowed: this path supports " + u.Header().Get("Allow")})
	case u.refused:
		answer(u.ResponseWriter, status, api.Problem{Error: "no resource exists at this path"})
	default:
		u.ResponseWriter.WriteHeader(status)
	}
}

func (u *unrouted) Write(p []byte) (int, error) {
	if u.refused {
		return len(p), nil
	}
	return u.ResponseWriter.Write(p)
}

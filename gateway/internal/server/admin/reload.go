package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"time"
	"unicode"

	"forebay/internal/api"
)

// Reloader changes the configuration of a running gateway. A [Node] may implement it. who names
// the operator, for the history. The leader of lane 0 makes the changes one at a time. A change is
// durable in the log before any node takes it.
type Reloader interface {
	// Reload makes all nodes take their files. After ErrConflict nothing has changed.
	Reload(ctx context.Context, who string, dryRun bool) (api.Reloaded, error)
	// ConfigHistory lists the changes, newest first.
	ConfigHistory(ctx context.Context) ([]api.ConfigEvent, error)
	// LimitRate overrides a receiver's maxRate for the given duration. With a duration of 0, the
	// limit holds until it is cleared. A nil rate clears it. LimitRate returns the limits in
	// force.
	LimitRate(ctx context.Context, who, receiver string, rate *int64, during time.Duration) ([]api.RateLimit, error)
	// FileToken returns the token that the node's file has now, or "". A client with that token
	// may request a reload.
	FileToken(ctx context.Context) string
}

// maxLimitTime bounds LimitRequest.ForSeconds.
const maxLimitTime = 366 * 24 * time.Hour

func reloadRoutes(node Node) []Route {
	reloader, able := node.(Reloader)
	all := []Route{{
		Pattern: "POST /api/v1/config/reload", Summary: "Rereads the configuration file on every node and applies the changes.",
		Body: api.ReloadRequest{}, Answer: api.Reloaded{}, Serve: serveReload(reloader),
	}, {
		Pattern: "GET /api/v1/config/history", Who: Readers, Summary: "Lists configuration changes, newest first, with who made each change and when.",
		Answer: []api.ConfigEvent{}, Serve: endpoint(func(r *http.Request) (any, error) { return reloader.ConfigHistory(r.Context()) }),
	}, {
		Pattern: "POST /api/v1/receiver/limit", Summary: "Overrides a receiver's maxRate, or clears the override.",
		Body: api.LimitRequest{MaxRate: new(int64(20000)), ForSeconds: 3600}, Answer: api.RateLimits{}, Serve: serveLimit(reloader),
	}}
	if able {
		all[0].nextToken = reloader.FileToken
		return all
	}
	for i := range all {
		all[i].Serve = endpoint(func(*http.Request) (any, error) { return nil, api.ErrNotFound })
	}
	return all
}

// protectRoute is like protect, but also accepts the route's next token. After an operator has
// replaced the token in the file, a command that reads the file knows only the new token.
func (g *guard) protectRoute(route Route) http.Handler {
	protected := g.protect(route.Who, route.Serve)
	if route.nextToken == nil {
		return protected
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		given, sent := bearer(r)
		if status, _ := g.denial(r); status == http.StatusUnauthorized && sent && isToken(given, route.nextToken(r.Context())) {
			route.Serve.ServeHTTP(w, r)
			return
		}
		protected.ServeHTTP(w, r)
	})
}

func serveReload(node Reloader) endpoint {
	return func(r *http.Request) (any, error) {
		text, err := io.ReadAll(r.Body)
		var body api.ReloadRequest
		if err == nil && len(bytes.TrimSpace(text)) > 0 {
			d := json.NewDecoder(bytes.NewReader(text))
			d.DisallowUnknownFields() // a misspelled dryRun must not reload
			if err = d.Decode(&body); err == nil && d.More() {
				err = errors.New("expected a single JSON value, but found more than one")
			}
		}
		if err != nil {
			return nil, invalid("cannot parse the request body: " + err.Error())
		}
		return node.Reload(r.Context(), whoAsks(r, body.By), body.DryRun)
	}
}

func serveLimit(node Reloader) endpoint {
	return withBody(func(r *http.Request, body api.LimitRequest) (any, error) {
		switch {
		case body.Clear == (body.MaxRate != nil), body.Clear && body.ForSeconds != 0:
			return nil, invalid(`specify either "maxRate" (with "forSeconds" if the limit should expire automatically) or "clear"`)
		case !body.Clear && *body.MaxRate < 0:
			return nil, invalid("maxRate must be a number of records per second, or 0 for no limit")
		case body.ForSeconds != 0 && (body.ForSeconds < 0.001 || body.ForSeconds > maxLimitTime.Seconds()):
			return nil, invalid("the duration of a limit must be between one millisecond and one year; omit it to keep the limit until it is cleared")
		}
		limits, err := node.LimitRate(r.Context(), whoAsks(r, body.By), body.Receiver, body.MaxRate, time.Duration(body.ForSeconds*float64(time.Second)))
		return api.RateLimits{Limits: limits}, err
	})
}

// maxBy bounds the characters of the name that a client gives.
const maxBy = 48

// whoAsks joins the name that a client gives with the address that it comes from.
func whoAsks(r *http.Request, by string) string {
	host, _, _ := net.SplitHostPort(r.RemoteAddr)
	name := []rune(strings.Map(func(c rune) rune {
		if !unicode.IsPrint(c) {
			return -1
		}
		return c
	}, by))
	return strings.TrimSpace(string(name[:min(len(name), maxBy)]) + " from " + host)
}

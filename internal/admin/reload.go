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
)

// Reloader changes the configuration of a running gateway. A [Node] may implement it. who names
// the operator, for the history. The leader of lane 0 makes the changes one at a time. A change is
// durable in the log before any node takes it.
type Reloader interface {
	// Reload makes all nodes take their files. After ErrConflict nothing has changed.
	Reload(ctx context.Context, who string, dryRun bool) (Reloaded, error)
	// ConfigHistory lists the changes, newest first.
	ConfigHistory(ctx context.Context) ([]ConfigEvent, error)
	// LimitRate overrides a receiver's maxRate for the given duration. With a duration of 0, the
	// limit holds until it is cleared. A nil rate clears it. LimitRate returns the limits in
	// force.
	LimitRate(ctx context.Context, who, receiver string, rate *int64, during time.Duration) ([]RateLimit, error)
	// FileToken returns the token that the node's file has now, or "". A client with that token
	// may request a reload.
	FileToken(ctx context.Context) string
}

// ReloadRequest is the optional body of config/reload.
type ReloadRequest struct {
	// By names the operator in the history. The server adds the client's address.
	By string `json:"by,omitempty"`
	// DryRun checks the files and lists the changes. It opens no destination.
	DryRun bool `json:"dryRun,omitempty"`
}

// Reloaded is the answer of config/reload.
type Reloaded struct {
	// Recorded is false for a dry run, and if there was nothing to change.
	Recorded bool `json:"recorded"`
	DryRun   bool `json:"dryRun"`
	// Revision is that of the last reload. Fingerprint is that of the files' shared keys.
	Revision    uint64      `json:"revision"`
	Fingerprint string      `json:"fingerprint"`
	Changes     []KeyChange `json:"changes"`
	// Nodes have read their files. Away are the members that did not answer.
	Nodes []NodeFile `json:"nodes"`
	Away  []string   `json:"away,omitempty"`
	// NotInForce lists changes that are decided and still wait, such as for a running delivery.
	NotInForce []string `json:"notInForce,omitempty"`
	// Limits still override the files.
	Limits []RateLimit `json:"limits,omitempty"`
}

// NodeFile is the configuration file of a node.
type NodeFile struct {
	Node string `json:"node"`
	File string `json:"file"`
}

// KeyChange is one changed key. Old and New are written as in TOML, and are "" for an absent key.
// Secrets are redacted, and references are not resolved.
type KeyChange struct {
	Key string `json:"key"`
	Old string `json:"old"`
	New string `json:"new"`
	// Renewed says that the key reads as before: a secret, or a file that it names, has changed.
	Renewed bool `json:"renewed,omitempty"`
	// Nodes is left out if the key has changed on all nodes.
	Nodes []string `json:"nodes,omitempty"`
}

// Kinds of ConfigEvent.
const (
	EventReload = "reload"
	EventLimit  = "limit"
	// EventAdopt is a node that has caught up with a reload. Who is that node.
	EventAdopt = "adopt"
)

// ConfigEvent is one entry of config/history. The log stores it in this form.
type ConfigEvent struct {
	Revision    uint64      `json:"revision"`
	Kind        string      `json:"kind"`
	At          time.Time   `json:"at"`
	Who         string      `json:"who"`
	Fingerprint string      `json:"fingerprint,omitempty"`
	Changes     []KeyChange `json:"changes,omitempty"`
	// More counts the changes that were too many to keep.
	More int      `json:"more,omitempty"`
	Away []string `json:"away,omitempty"`
}

// ConfigStatus tells which configuration a node runs with.
type ConfigStatus struct {
	// Revision is that of the gateway's last reload, or 0. Fingerprint is this node's.
	Revision    uint64 `json:"revision"`
	Fingerprint string `json:"fingerprint"`
	// Away lists the nodes that have yet to adopt that reload.
	Away   []string    `json:"away,omitempty"`
	Limits []RateLimit `json:"limits"`
	// Differing maps other nodes to their fingerprints, if those differ from this node's. It is
	// left out around a reload, and in a node's own view.
	Differing map[string]string `json:"differing,omitempty"`
}

// ConfigComparer is a [ClusterNode] that compares its shared keys with those of the other nodes.
type ConfigComparer interface {
	// DifferingConfigs returns ConfigStatus.Differing. It leaves out nodes that do not answer.
	DifferingConfigs(ctx context.Context) map[string]string
}

// RateLimit overrides the maxRate of a receiver. A rate of 0 is no cap. The log stores it in this
// form.
type RateLimit struct {
	Receiver string `json:"receiver"`
	MaxRate  int64  `json:"maxRate"`
	// FileRate is what the answering node's file says.
	FileRate int64     `json:"fileRate"`
	Who      string    `json:"who"`
	Since    time.Time `json:"since"`
	// Until is null for a limit that holds until it is cleared.
	Until *time.Time `json:"until"`
}

// LimitRequest is the body of receiver/limit. It has either MaxRate or Clear.
type LimitRequest struct {
	// Receiver may be left out if the gateway has only one.
	Receiver string `json:"receiver,omitempty"`
	MaxRate  *int64 `json:"maxRate,omitempty"`
	// ForSeconds is left out for a limit that holds until it is cleared.
	ForSeconds float64 `json:"forSeconds,omitempty"`
	Clear      bool    `json:"clear,omitempty"`
	By         string  `json:"by,omitempty"`
}

// RateLimits is the answer of receiver/limit: all limits that are in force.
type RateLimits struct {
	Limits []RateLimit `json:"limits"`
}

// maxLimitTime bounds LimitRequest.ForSeconds.
const maxLimitTime = 366 * 24 * time.Hour

func reloadRoutes(node Node) []Route {
	reloader, able := node.(Reloader)
	all := []Route{{
		Pattern: "POST /api/v1/config/reload", Summary: "Makes all nodes read their files again, and take the changes.",
		Body: ReloadRequest{}, Answer: Reloaded{}, Serve: serveReload(reloader),
	}, {
		Pattern: "GET /api/v1/config/history", Who: Readers, Summary: "Who changed the configuration, when and how, newest first.",
		Answer: []ConfigEvent{}, Serve: endpoint(func(r *http.Request) (any, error) { return reloader.ConfigHistory(r.Context()) }),
	}, {
		Pattern: "POST /api/v1/receiver/limit", Summary: "Overrides the maxRate of a receiver, or ends that.",
		Body: LimitRequest{MaxRate: new(int64(20000)), ForSeconds: 3600}, Answer: RateLimits{}, Serve: serveLimit(reloader),
	}}
	if able {
		all[0].nextToken = reloader.FileToken
		return all
	}
	for i := range all {
		all[i].Serve = endpoint(func(*http.Request) (any, error) { return nil, ErrNotFound })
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
		var body ReloadRequest
		if err == nil && len(bytes.TrimSpace(text)) > 0 {
			d := json.NewDecoder(bytes.NewReader(text))
			d.DisallowUnknownFields() // a misspelled dryRun must not reload
			if err = d.Decode(&body); err == nil && d.More() {
				err = errors.New("more than one value")
			}
		}
		if err != nil {
			return nil, invalid("the body of the request: " + err.Error())
		}
		return node.Reload(r.Context(), whoAsks(r, body.By), body.DryRun)
	}
}

func serveLimit(node Reloader) endpoint {
	return withBody(func(r *http.Request, body LimitRequest) (any, error) {
		switch {
		case body.Clear == (body.MaxRate != nil), body.Clear && body.ForSeconds != 0:
			return nil, invalid("say either maxRate, with forSeconds if it is to end by itself, or clear")
		case !body.Clear && *body.MaxRate < 0:
			return nil, invalid("maxRate takes records per second, or 0 for no cap")
		case body.ForSeconds != 0 && (body.ForSeconds < 0.001 || body.ForSeconds > maxLimitTime.Seconds()):
			return nil, invalid("a limit holds for a millisecond to a year; without a time it holds until it is cleared")
		}
		limits, err := node.LimitRate(r.Context(), whoAsks(r, body.By), body.Receiver, body.MaxRate, time.Duration(body.ForSeconds*float64(time.Second)))
		return RateLimits{limits}, err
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

// Reload makes all nodes take their files.
func (c *Client) Reload(ctx context.Context, r ReloadRequest) (Reloaded, error) {
	return call[Reloaded](ctx, c, http.MethodPost, "/api/v1/config/reload", r)
}

// ConfigHistory asks for the changes of the configuration, newest first.
func (c *Client) ConfigHistory(ctx context.Context) ([]ConfigEvent, error) {
	return call[[]ConfigEvent](ctx, c, http.MethodGet, "/api/v1/config/history", nil)
}

// LimitRate overrides the maxRate of a receiver, or clears the override.
func (c *Client) LimitRate(ctx context.Context, r LimitRequest) (RateLimits, error) {
	return call[RateLimits](ctx, c, http.MethodPost, "/api/v1/receiver/limit", r)
}

// RateLimits returns the limits in force for one receiver, or for all if receiver is empty.
func (c *Client) RateLimits(ctx context.Context, receiver string) (RateLimits, error) {
	limits := RateLimits{Limits: []RateLimit{}}
	status, err := c.Status(ctx)
	if status.Config != nil {
		for _, l := range status.Config.Limits {
			if receiver == "" || receiver == l.Receiver {
				limits.Limits = append(limits.Limits, l)
			}
		}
	}
	return limits, err
}

package admin

import (
	"crypto/sha256"
	"crypto/subtle"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"forebay/internal/api"
)

// guard decides who may read, and who may change things and see records and profiles.
type guard struct {
	tokens     func() Tokens
	sameOrigin *http.CrossOriginProtection
}

// protect refuses the requests of those who may not use a route.
func (g *guard) protect(who Access, next http.Handler) http.Handler {
	denial := g.denial
	switch who {
	case Anybody:
		return next
	case Readers:
		denial = g.readDenial
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if status, why := denial(r); why != "" {
			if status == http.StatusUnauthorized {
				w.Header().Set("WWW-Authenticate", `Bearer realm="forebay"`)
			}
			answer(w, status, api.Problem{Error: why})
			return
		}
		next.ServeHTTP(w, r)
	})
}

// bearer returns the token of a request. The scheme's name may have any case (RFC 9110, 11.1).
func bearer(r *http.Request) (token string, sent bool) {
	scheme, token, found := strings.Cut(r.Header.Get("Authorization"), " ")
	if !found || !strings.EqualFold(scheme, "Bearer") {
		return "", false
	}
	return token, true
}

// isToken compares in constant time. Comparing hashes hides the token's length.
func isToken(given, token string) bool {
	a, b := sha256.Sum256([]byte(given)), sha256.Sum256([]byte(token))
	return subtle.ConstantTimeCompare(a[:], b[:]) == 1 && token != ""
}

const howToSend = `send it as "Authorization: Bearer …", or set FOREBAY_TOKEN for the command line`

// readDenial tells why a request may not read, or returns "" if it may.
func (g *guard) readDenial(r *http.Request) (status int, why string) {
	tokens := g.tokens()
	given, sent := bearer(r)
	switch {
	case tokens.Read == "" || isToken(given, tokens.Read) || isToken(given, tokens.Change):
		return 0, ""
	case !sent:
		return http.StatusUnauthorized, "read access requires the token in node.readToken or node.token; " + howToSend
	}
	return http.StatusUnauthorized, "invalid token: read access requires the token in node.readToken or node.token; check FOREBAY_TOKEN"
}

// denial tells why a request does not pass the guard, or returns "" if it does. The request needs
// the token. If none is set, it must come from a loopback address and be sent to one.
func (g *guard) denial(r *http.Request) (status int, why string) {
	tokens := g.tokens()
	given, sent := bearer(r)
	switch {
	case g.fromAnotherSite(r, tokens.Change != ""):
		return http.StatusForbidden, "cross-origin request rejected: a web page from another site cannot access this protected endpoint"
	case isToken(given, tokens.Read):
		return http.StatusForbidden, "permission denied: this request requires the token in node.token, but the read-only token in node.readToken was sent"
	case isToken(given, tokens.Change):
		return 0, ""
	case tokens.Change != "" && !sent:
		return http.StatusUnauthorized, "this request requires the token in node.token; " + howToSend
	case tokens.Change != "":
		return http.StatusUnauthorized, "invalid token: this request requires the token in node.token; check FOREBAY_TOKEN"
	}
	const onlyHere = "node.token is not set, so this request is only allowed from the node's own machine through its loopback address"
	if !loopback(r.RemoteAddr) || !loopback(hostOf(r)) {
		return http.StatusForbidden, onlyHere
	}
	if sign := proxySign(r); sign != "" {
		return http.StatusForbidden, onlyHere + "; " + sign + " indicates that the request passed through a proxy; connect to the node directly, or set node.token"
	}
	return 0, ""
}

// fromAnotherSite tells whether a browser sent the request on behalf of another origin.
func (g *guard) fromAnotherSite(r *http.Request, hasToken bool) bool {
	// The library lets every GET pass, so it checks a copy of the request as a POST.
	change := *r
	change.Method = http.MethodPost
	if g.sameOrigin.Check(&change) != nil {
		return true
	}
	// For an image or a link, an old browser sends only a Referer. It never adds the token.
	if hasToken || r.Referer() == "" || r.Header.Get("Sec-Fetch-Site") != "" {
		return false
	}
	page, err := url.Parse(r.Referer())
	return err != nil || page.Host != r.Host
}

// proxyWords are parts of the header names that proxies, tunnels and load balancers add. A name is
// compared in lower case, with a "-" on both sides.
var proxyWords = []string{
	"forward", "proxy", "proxied", "-via-", "-ip-", "clientip", "realip", "-client-addr", "-remote-", "-original", "-real-",
	"-cdn-", "-cf-", "-cloudfront-", "-fastly-", "-akamai-", "-fly-", "-tailscale-", "-ngrok-", "-x-envoy-", "-x-varnish-",
	"-x-amzn-", "-x-azure-", "-x-arr-", "-x-appengine-", "-x-scheme-", "-x-url-scheme-", "-x-host-", "-front-end-https-",
}

// proxySign returns the evidence that a proxy forwarded the request, or "". A proxy on this
// machine connects over loopback, but its client may be anywhere.
func proxySign(r *http.Request) string {
	for name := range r.Header {
		words := "-" + strings.ReplaceAll(strings.ToLower(name), "_", "-") + "-"
		if slices.ContainsFunc(proxyWords, func(word string) bool { return strings.Contains(words, word) }) {
			return "the header " + name
		}
	}
	if !r.ProtoAtLeast(1, 1) { // nginx's bare proxy_pass adds no header, but speaks HTTP/1.0
		return r.Proto
	}
	return ""
}

// hostOf returns the address that the client asked for. It exposes DNS rebinding, where another
// site resolves its own name to 127.0.0.1.
func hostOf(r *http.Request) string {
	if _, _, err := net.SplitHostPort(r.Host); err == nil {
		return r.Host
	}
	return net.JoinHostPort(r.Host, "80")
}

func loopback(address string) bool {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return false
	}
	ip := net.ParseIP(host)
	return host == "localhost" || (ip != nil && ip.IsLoopback())
}

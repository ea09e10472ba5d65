// Package httpclient provides the common parts of the clients that call other systems over HTTP:
// the transport, the user agent, size-limited reads, Retry-After handling and the backoff between
// attempts.
//
// The client does not follow redirects, because a redirect could send a secret to another host or
// turn a POST into a GET. It has no retry loop, because only the caller can decide which requests
// are safe to repeat. Its errors never include a request's path, query or body. It honors
// HTTPS_PROXY. All types and functions are safe for concurrent use.
package httpclient

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"forebay/internal/base/release"
)

const (
	dialTimeout      = 5 * time.Second
	handshakeTimeout = 10 * time.Second
)

// Config holds what differs between clients.
type Config struct {
	// TLS is nil for the system's authorities.
	TLS *tls.Config
	// DialTimeout bounds the making of a connection. Zero means 5 s.
	DialTimeout time.Duration
	// HeaderTimeout bounds the wait for a response after the request is sent. Zero means no bound.
	HeaderTimeout time.Duration
	// IdleTimeout should be below the server's, so that no request meets a closing connection.
	IdleTimeout time.Duration
	// IdleConnections is how many are kept for each host. Zero means 2.
	IdleConnections int
	// Gzip asks for compressed responses, and unpacks them. It would alter stored gzip files.
	Gzip bool
}

// Client sends requests by HTTP/1.1, so each request in flight has a connection of its own.
type Client struct {
	Transport http.RoundTripper
	// pauses holds a *Pause for each host that has sent Retry-After.
	pauses sync.Map
}

// New returns a client that has contacted nobody.
func New(c Config) *Client {
	dialer := &net.Dialer{Timeout: cmp.Or(c.DialTimeout, dialTimeout)}
	return &Client{Transport: &http.Transport{
		Proxy: http.ProxyFromEnvironment, DialContext: dialer.DialContext,
		TLSClientConfig: c.TLS, TLSHandshakeTimeout: handshakeTimeout, ResponseHeaderTimeout: c.HeaderTimeout,
		MaxIdleConnsPerHost: c.IdleConnections, IdleConnTimeout: c.IdleTimeout, DisableCompression: !c.Gzip,
	}}
}

// Close releases idle connections. The client may be used again.
func (c *Client) Close() {
	if transport, ok := c.Transport.(*http.Transport); ok {
		transport.CloseIdleConnections()
	}
}

// RoundTrip sends a request at once. It adds the user agent, unless the request has one.
func (c *Client) RoundTrip(r *http.Request) (*http.Response, error) {
	if _, set := r.Header["User-Agent"]; !set {
		r.Header.Set("User-Agent", "forebay/"+release.Version)
	}
	return c.Transport.RoundTrip(r)
}

// Do is RoundTrip with a [Pause] for each host.
func (c *Client) Do(r *http.Request) (*http.Response, error) {
	host := r.URL.Host
	if pause, ok := c.pauses.Load(host); ok {
		if err := pause.(*Pause).Wait(r.Context()); err != nil {
			return nil, err
		}
	}
	response, err := c.RoundTrip(r)
	if err == nil && IsBusy(response.StatusCode) && retryAfter(response.Header) > 0 {
		pause, _ := c.pauses.LoadOrStore(host, new(Pause))
		cause := fmt.Errorf("%s responded with %d %s", host, response.StatusCode, http.StatusText(response.StatusCode))
		pause.(*Pause).ByRetryAfter(response.Header, cause)
	}
	return response, err
}

// IsDialError tells whether no connection was made, so that the server has seen nothing.
func IsDialError(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "dial"
}

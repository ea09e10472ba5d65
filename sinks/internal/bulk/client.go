package bulk

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"sync/atomic"
	"time"

	"forebay/internal/base/httpclient"
	"forebay/sinks"
	"forebay/sinks/internal/httplogin"
)

const (
	// idleTimeout is below the time after which common servers close a connection.
	idleTimeout = 2 * time.Second
	// maxAnswer bounds the part of an answer that is kept, and maxFailure that of a failure.
	maxAnswer  = 64 << 20
	maxFailure = 16 << 10
)

// Request is one call of a server.
type Request struct {
	Method string
	// Path follows the server's URL. It is escaped, and may have a query.
	Path   string
	Header http.Header
	Body   []byte
}

// Client calls the servers of one sink. It is safe for concurrent use.
type Client struct {
	options   *Options
	env       sinks.Env
	servers   []string
	transport *httpclient.Client
	login     *httplogin.Login
	packer    packer
	// failures picks the server in use.
	failures atomic.Uint32
	// pause covers all servers, since they are one destination.
	pause httpclient.Pause
}

// NewClient returns a client that has contacted nobody. The URLs may appear in errors.
func NewClient(o *Options, servers []string, env sinks.Env) (*Client, error) {
	if err := o.CheckLogin(); err != nil {
		return nil, err
	}
	trusted, err := o.TLS.Load()
	if err != nil {
		return nil, err
	}
	transport := httpclient.New(httpclient.Config{TLS: trusted, IdleTimeout: idleTimeout, IdleConnections: o.InFlight})
	return &Client{
		options: o, env: env, servers: servers, transport: transport,
		login: httplogin.New(o.Keys, servers[0], env, transport),
	}, nil
}

// Close releases idle connections. The client may be used again.
func (c *Client) Close() { c.transport.Close() }

// Do returns the body of a successful answer. Any other answer gives a [StatusError]. If a server
// is down, the request goes to the next, so it must be safe to repeat.
func (c *Client) Do(ctx context.Context, r Request) (answer []byte, err error) {
	if err := c.pause.Wait(ctx); err != nil {
		return nil, err
	}
	if len(r.Body) > 0 && c.options.Compression != None {
		packed := c.packer.pack(c.options.Compression, r.Body)
		defer c.packer.put(packed)
		r.Body = packed.Bytes()
	}
	for range c.servers {
		failures := c.failures.Load()
		answer, err = c.call(ctx, c.servers[int(failures)%len(c.servers)], &r)
		status, answered := errors.AsType[*StatusError](err)
		if err == nil || ctx.Err() != nil || (answered && status.Code < http.StatusBadGateway) {
			break
		}
		c.failures.CompareAndSwap(failures, failures+1)
	}
	if status, answered := errors.AsType[*StatusError](err); answered {
		c.pause.ByRetryAfter(status.Header, status)
		if status.Code == http.StatusUnauthorized || status.Code == http.StatusForbidden {
			c.login.Forget()
		}
	}
	return answer, err
}

var errSlow = errors.New("no response within requestTimeout")

func (c *Client) call(ctx context.Context, server string, r *Request) ([]byte, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, time.Duration(c.options.RequestTimeout), errSlow)
	defer cancel()
	request, err := c.build(ctx, server, r)
	if err != nil {
		return nil, err
	}
	defer lend(request, r.Body)()
	answer, err := c.roundTrip(server, request)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	text, err := httpclient.ReadBody(answer, maxAnswer)
	if err != nil && !errors.Is(err, httpclient.ErrTooLarge) {
		return nil, explain(server, err)
	}
	return text, nil
}

// roundTrip returns a successful answer, whose body the caller closes.
func (c *Client) roundTrip(server string, request *http.Request) (*http.Response, error) {
	answer, err := c.transport.RoundTrip(request)
	if err != nil {
		return nil, explain(server, err)
	}
	if answer.StatusCode/100 != 2 {
		defer answer.Body.Close()
		text, _ := httpclient.ReadBody(answer, maxFailure) // the status alone will do
		return nil, &StatusError{Server: server, Code: answer.StatusCode, Header: answer.Header, Body: text}
	}
	return answer, nil
}

func (c *Client) build(ctx context.Context, server string, r *Request) (*http.Request, error) {
	request, err := http.NewRequestWithContext(ctx, r.Method, server+r.Path, nil)
	if err != nil {
		return nil, errors.New("the URL is invalid") // err quotes it, and it may hold a secret
	}
	request.ContentLength = int64(len(r.Body))
	maps.Copy(request.Header, r.Header)
	o := c.options
	if len(r.Body) > 0 && o.Compression != None {
		request.Header.Set("Content-Encoding", string(o.Compression))
	}
	if o.User != "" {
		request.SetBasicAuth(o.User, c.env.Secret("password", o.Password))
	}
	return request, c.login.Authorize(ctx, request, r.Body)
}

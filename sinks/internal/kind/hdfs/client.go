package hdfs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"forebay/internal/base/httpclient"
	"forebay/sinks"
)

const (
	dialTimeout = 4 * time.Second
	// answerTimeout is how long a NameNode may be silent before the next one is asked. A transfer
	// ends only with its context, because a DataNode may have to repair its pipeline.
	answerTimeout = 10 * time.Second
	// maxDataNodes bounds the DataNodes that one transfer tries to reach.
	maxDataNodes = 3
	// maxAnswer bounds an answer that is neither a file nor a listing.
	maxAnswer = 64 << 10
	// idleConnections matches the calls that a delivery makes at a time.
	idleConnections = 16
)

// client takes requests to the active NameNode, and on to a DataNode. It is safe for concurrent
// use.
type client struct {
	nameNodes []*url.URL
	// active is the index of the NameNode to ask first.
	active      atomic.Int64
	names, data *httpclient.Client
	login       *login
	delegation  delegation
}

func newClient(a *Access, env sinks.Env) (*client, error) {
	secure, err := a.TLS.Load()
	if err != nil {
		return nil, &sinks.SettingError{Key: "tls", Err: err}
	}
	config := httpclient.Config{TLS: secure, DialTimeout: dialTimeout, IdleTimeout: 5 * time.Second, IdleConnections: idleConnections}
	c := &client{data: httpclient.New(config)}
	config.HeaderTimeout = answerTimeout
	c.names = httpclient.New(config)
	for _, address := range a.NameNodes {
		u, err := parseAddress(address)
		if err != nil {
			return nil, &sinks.SettingError{Key: "nameNodes", Err: err}
		}
		if a.sendsPassword() && u.Scheme != "https" {
			return nil, &sinks.SettingError{Key: "password", Err: errClearText}
		}
		c.nameNodes = append(c.nameNodes, u)
	}
	c.login, err = newLogin(a, env)
	return c, err
}

func (c *client) close() {
	c.names.Close()
	c.data.Close()
}

// operation is one request of WebHDFS.
type operation struct {
	method, path string
	query        url.Values
}

func newOperation(method, name, path string) operation {
	return operation{method, path, url.Values{"op": {name}}}
}

func (o operation) with(key, value string) operation {
	o.query.Set(key, value)
	return o
}

// escapePath also escapes ';' and '+', which have a meaning in the paths of Java's servers.
func escapePath(path string) string { return pathSigns.Replace(url.QueryEscape(path)) }

var pathSigns = strings.NewReplacer("%2F", "/", "%3D", "=", "+", "%20")

// ask returns the answer of the active NameNode: a success or a redirect. The operation may
// take effect on a NameNode that then fails, and be sent again to the next.
func (c *client) ask(ctx context.Context, o operation) (*http.Response, error) {
	var failures []string
	first, count := c.active.Load(), int64(len(c.nameNodes))
	for i := range count {
		at := (first + i) % count
		answer, err := c.askOne(ctx, c.nameNodes[at], o)
		if remote, ok := errors.AsType[*remoteError](err); err == nil || (ok && !remote.inactive()) {
			c.active.Store(at)
			return answer, err
		}
		if errors.Is(ctx.Err(), context.DeadlineExceeded) { // it may hang for longer than we wait
			c.active.CompareAndSwap(at, (at+1)%count)
		}
		if ctx.Err() != nil {
			return nil, fmt.Errorf("waiting for %s: %w", c.nameNodes[at].Host, context.Cause(ctx))
		}
		failures = append(failures, fmt.Sprintf("%s: %v", c.nameNodes[at], err))
	}
	return nil, errors.New(strings.Join(failures, "; "))
}

func (c *client) askOne(ctx context.Context, nameNode *url.URL, o operation) (*http.Response, error) {
	c.login.name(o.query)
	address := nameNode.String() + apiPath + escapePath(o.path) + "?" + o.query.Encode()
	for challenged := false; ; challenged = true {
		request, err := http.NewRequestWithContext(ctx, o.method, address, nil)
		if err != nil {
			return nil, err
		}
		if err := c.login.sign(request, challenged); err != nil {
			return nil, err
		}
		answer, err := c.send(c.names, request)
		if errors.Is(err, httpclient.ErrPaused) {
			return nil, err
		}
		if err != nil {
			return nil, fmt.Errorf("%w: check that the NameNode is running and that nameNodes lists its HTTP address", err)
		}
		if !challenged && c.login.expired(answer) {
			discard(answer)
			continue
		}
		return c.judge(answer)
	}
}

func (c *client) send(by *httpclient.Client, request *http.Request) (*http.Response, error) {
	request.Header.Set("X-Xsrf-Header", "forebay") // for dfs.webhdfs.rest-csrf.enabled
	answer, err := by.Do(request)
	if err == nil {
		c.login.remember(answer)
	}
	return answer, err
}

// judge turns an answer that is neither a success nor a redirect into an error.
func (c *client) judge(answer *http.Response) (*http.Response, error) {
	if answer.StatusCode/100 == 2 || answer.StatusCode == http.StatusTemporaryRedirect {
		return answer, nil
	}
	defer discard(answer)
	return nil, failure(answer, c.login)
}

// payload is the content of a new file. Its size is -1 for a stream.
type payload struct {
	io.Reader
	size int64
}

// transfer follows an operation to a DataNode. content is nil for a read. A NameNode goes on
// naming a dead DataNode for minutes, so transfer asks for another. It does so only if no
// connection was made: no file is ever created twice.
func (c *client) transfer(ctx context.Context, o operation, content *payload) (*http.Response, error) {
	var dead []string
	var unreached error
	for range maxDataNodes {
		answer, err := c.askForDataNode(ctx, o)
		switch {
		case err != nil && unreached != nil: // there is no other DataNode
			return nil, unreached
		case err != nil:
			return nil, err
		case content == nil && answer.StatusCode == http.StatusOK: // HttpFS reads the file itself
			return answer, nil
		}
		discard(answer)
		request, err := c.redirected(ctx, answer, content)
		if err != nil {
			return nil, err
		}
		if answer, err = c.send(c.data, request); err == nil {
			return c.judge(answer)
		}
		if !httpclient.IsDialError(err) {
			return nil, fmt.Errorf("%w (server %s): %w", errBrokeOff, request.URL.Host, err)
		}
		unreached = fmt.Errorf("cannot connect to DataNode %s: %w: every DataNode must be reachable by its host name; if that is not possible, use HttpFS", request.URL.Host, err)
		dead = append(dead, request.URL.Hostname())
		o = o.with("excludedatanodes", strings.Join(dead, ","))
	}
	return nil, unreached
}

// askForDataNode brings a recent delegation token. After any error it asks again without.
func (c *client) askForDataNode(ctx context.Context, o operation) (*http.Response, error) {
	if token := c.delegation.get(); token != "" {
		answer, err := c.ask(ctx, o.with("delegation", token))
		o.query.Del("delegation")
		if err == nil {
			return answer, nil
		}
	}
	answer, err := c.ask(ctx, o)
	if err != nil {
		return nil, err
	}
	if to, err := answer.Location(); err == nil {
		c.delegation.set(to.Query().Get("delegation"))
	}
	return answer, nil
}

// redirected makes the second request of a transfer. Only a configured host gets our login.
// DataNodes find theirs in the address.
func (c *client) redirected(ctx context.Context, answer *http.Response, content *payload) (*http.Request, error) {
	from := answer.Request.URL
	request, err := http.NewRequestWithContext(ctx, answer.Request.Method, answer.Header.Get("Location"), nil)
	if err != nil || answer.StatusCode != http.StatusTemporaryRedirect {
		return nil, fmt.Errorf("%s responded with HTTP %s instead of a redirect to a DataNode: %w", from.Host, answer.Status, errNoWebHDFS)
	}
	to := request.URL
	if from.Scheme == "https" && to.Scheme != "https" {
		return nil, fmt.Errorf("%s redirected the request to %s, which does not use TLS; enable https on that server too", from.Host, to.Host)
	}
	if content != nil && content.size != 0 {
		request.Body, request.ContentLength = io.NopCloser(content.Reader), content.size
	}
	request.Header.Set("Content-Type", "application/octet-stream") // HttpFS insists
	listed := slices.ContainsFunc(c.nameNodes, func(u *url.URL) bool { return strings.EqualFold(u.Hostname(), to.Hostname()) })
	if listed && !to.Query().Has("delegation") {
		err = c.login.sign(request, false)
	}
	return request, err
}

// discard ends an answer so that its connection can be used again.
func discard(answer *http.Response) {
	_, _ = io.CopyN(io.Discard, answer.Body, maxAnswer)
	_ = answer.Body.Close()
}

// Package cloud contains the code that the gcs and azure drivers share: sending HTTP requests with
// retries, and reading objects in byte ranges. Its clients are safe for concurrent use.
package cloud

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"time"

	"forebay/internal/base/httpclient"
	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/store"
)

const (
	// tries bounds how often one request is sent. The batcher retries whole attempts.
	tries = 3
	// pause comes before the second try, and three times as much before the third. Together they
	// outlast the second for which Google may refuse another write to the same name.
	pause = 400 * time.Millisecond

	answerTimeout = time.Minute
	maxIdle       = 32
	// maxAnswer bounds an answer that is read into memory, and maxRefusal the text of an error.
	maxAnswer  = 64 << 20
	maxRefusal = 16 << 10
)

// Service is the part of a request that differs between stores.
type Service interface {
	// Authorize adds the login. It is called for each try.
	Authorize(r *http.Request) error
	// Explain turns an answer that is no success into an error.
	Explain(answer *http.Response, body []byte) error
}

// Client sends requests to one store.
type Client struct {
	service Service
	http    *httpclient.Client
}

// NewClient returns a client that has contacted nobody.
func NewClient(service Service, tls *setting.ClientTLS) (*Client, error) {
	secure, err := tls.Load()
	if err != nil {
		return nil, &sinks.SettingError{Key: "tls", Err: err}
	}
	return &Client{service, httpclient.New(httpclient.Config{
		TLS: secure, HeaderTimeout: answerTimeout, IdleTimeout: time.Minute, IdleConnections: maxIdle,
	})}, nil
}

// Close releases idle connections. The client may be used again.
func (c *Client) Close() { c.http.Close() }

// Request is one call of a store. It must be safe to repeat.
type Request struct {
	Method, URL string
	Query       url.Values
	// Header may have empty values, which are left out.
	Header map[string]string
	// Body is sent piece after piece.
	Body [][]byte
	// Once turns the retries off.
	Once bool
}

func (r *Request) build(ctx context.Context) (*http.Request, error) {
	out, err := http.NewRequestWithContext(ctx, r.Method, r.URL, nil)
	if err != nil {
		return nil, err
	}
	out.URL.RawQuery = r.Query.Encode()
	for name, value := range r.Header {
		if value != "" {
			out.Header.Set(name, value)
		}
	}
	for _, piece := range r.Body {
		out.ContentLength += int64(len(piece))
	}
	if out.ContentLength > 0 {
		pieces := net.Buffers(slices.Clone(r.Body))
		out.Body = io.NopCloser(&pieces)
	}
	return out, nil
}

// Open sends a request, and returns the answer's body and size. Its errors never quote the query,
// which may hold a signature.
func (c *Client) Open(ctx context.Context, r Request) (body io.ReadCloser, size int64, err error) {
	answer, err := c.retry(ctx, r)
	if err != nil {
		return nil, 0, err
	}
	return answer.Body, answer.ContentLength, nil
}

func (c *Client) retry(ctx context.Context, r Request) (*http.Response, error) {
	for try := 1; ; try++ {
		answer, again, err := c.send(ctx, &r)
		if err == nil {
			return answer, nil
		}
		if !again || r.Once || try == tries || httpclient.Backoff(ctx, pause, try) != nil {
			return nil, redacted(err)
		}
	}
}

func (c *Client) send(ctx context.Context, r *Request) (answer *http.Response, again bool, err error) {
	out, err := r.build(ctx)
	if err == nil {
		err = c.service.Authorize(out)
	}
	if err != nil {
		return nil, false, err
	}
	if answer, err = c.http.Do(out); err != nil {
		if ctx.Err() != nil {
			return nil, false, context.Cause(ctx)
		}
		if httpclient.IsDialError(err) {
			return nil, false, fmt.Errorf("cannot connect to %s (%w): check the address and the network", out.URL.Host, err)
		}
		return nil, !errors.Is(err, httpclient.ErrPaused), fmt.Errorf("request to %s failed: %w", out.URL.Host, err)
	}
	status := answer.StatusCode
	if status/100 == 2 {
		return answer, false, nil
	}
	defer answer.Body.Close()
	text, _ := httpclient.ReadBody(answer, maxRefusal) // the status alone will do
	return nil, httpclient.IsBusy(status), c.service.Explain(answer, text)
}

// Do sends a request, and returns the whole answer.
func (c *Client) Do(ctx context.Context, r Request) ([]byte, error) {
	answer, err := c.retry(ctx, r)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	content, err := httpclient.ReadBody(answer, maxAnswer)
	if err != nil {
		return nil, redacted(fmt.Errorf("reading the object store's response: %w", err))
	}
	return content, nil
}

// redacted marks an error in which the server has quoted no file's folder.
func redacted(err error) error {
	if format.NamesFolder(err.Error()) {
		return err
	}
	return &store.NamelessError{Err: err}
}

// UnlessMissing returns nil for [store.ErrNotFound].
func UnlessMissing(err error) error {
	if errors.Is(err, store.ErrNotFound) {
		return nil
	}
	return err
}

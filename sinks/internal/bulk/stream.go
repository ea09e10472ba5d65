package bulk

import (
	"context"
	"io"
	"time"
)

// Stream passes the body of a successful answer to read, whatever its size. The request has no
// body, and goes once to the server that has answered last. requestTimeout bounds each wait for the
// server.
func (c *Client) Stream(ctx context.Context, r Request, read func(io.Reader) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timeout := time.Duration(c.options.RequestTimeout)
	timer := time.AfterFunc(timeout, func() { cancel(errSlow) })
	defer timer.Stop()
	server := c.servers[int(c.failures.Load())%len(c.servers)]
	request, err := c.build(ctx, server, &r)
	if err != nil {
		return err
	}
	answer, err := c.roundTrip(server, request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	return read(timedReader{answer.Body, timer, timeout})
}

// timedReader runs a timer during each Read.
type timedReader struct {
	from    io.Reader
	timer   *time.Timer
	timeout time.Duration
}

func (r timedReader) Read(p []byte) (int, error) {
	r.timer.Reset(r.timeout)
	defer r.timer.Stop()
	return r.from.Read(p)
}

package apiclient

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"forebay/internal/api"
	"forebay/internal/base/retry"
	"forebay/internal/record"
)

const (
	// tailEvery is the time between two requests of a reader that has seen everything.
	tailEvery = 100 * time.Millisecond
	// tailRetry is the time until a node that could not answer is asked again.
	tailRetry = time.Second
	// traceTimeout is longer than a node searches its log.
	traceTimeout = time.Minute
)

// Tail asks once for the records that follow q.After.
func (c *Client) Tail(ctx context.Context, q api.TailQuery) (api.Tail, error) {
	query := url.Values{"topic": {q.Topic}, "sink": {q.Sink}, "after": {q.After}}
	return call[api.Tail](ctx, c, http.MethodGet, "/api/v1/tail?"+query.Encode(), nil)
}

// Follow passes each answer of Tail to show, until show fails or ctx ends. Once it has a place in
// the log, it outlasts a node that is away or busy: show then gets a warning.
func (c *Client) Follow(ctx context.Context, q api.TailQuery, show func(api.Tail) error) error {
	for {
		tail, err := c.Tail(ctx, q)
		refusal, refused := errors.AsType[*AnswerError](err)
		wait := tailEvery
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err == nil:
			q.After = tail.Next
		case q.After == "" || (refused && refusal.Status != http.StatusServiceUnavailable):
			return err
		default:
			tail, wait = api.Tail{Warnings: []string{"request failed, retrying: " + err.Error()}}, tailRetry
		}
		if err := show(tail); err != nil {
			return err
		}
		if !tail.More {
			_ = retry.Sleep(ctx, wait) // the loop checks ctx
		}
	}
}

// Trace asks what became of a record.
func (c *Client) Trace(ctx context.Context, id record.RecordID) (api.Trace, error) {
	path := fmt.Sprintf("/api/v1/trace/%s/%d/%d", url.PathEscape(id.Topic), id.Partition, id.Offset)
	answer, err := c.send(ctx, http.MethodGet, path, nil, traceTimeout)
	if err != nil {
		return api.Trace{}, err
	}
	defer answer.Body.Close()
	return decode[api.Trace](c, answer)
}

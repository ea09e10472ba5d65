package apiclient

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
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
	query := url.Values{"topic": {q.Topic}, "sink": {q.Sink}, "after": {q.After}, "decode": {strconv.FormatBool(q.Decode)}}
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
func (c *Client) Trace(ctx context.Context, id record.RecordID, decode bool) (api.Trace, error) {
	return getSlowly[api.Trace](ctx, c, fmt.Sprintf("/api/v1/trace/%s/%d/%d?decode=%t", url.PathEscape(id.Topic), id.Partition, id.Offset, decode))
}

// DecodedParkedRecord is ParkedRecord with the decoded key and value.
func (c *Client) DecodedParkedRecord(ctx context.Context, lane uint32, id uint64) (api.Record, error) {
	return call[api.Record](ctx, c, http.MethodGet, fmt.Sprintf("/api/v1/parked/%d/%d?decode=true", lane, id), nil)
}

// Search passes each section of a search to show, until the search is complete or has q.Limit
// matches. That limit may exceed the limit of one response.
func (c *Client) Search(ctx context.Context, q api.SearchQuery, show func(api.Search) error) error {
	query := url.Values{"key": {q.Key}, "where": {q.Where}, "topic": {q.Topic}, "decode": {strconv.FormatBool(q.Decode)}}
	for name, at := range map[string]time.Time{"since": q.Since, "until": q.Until} {
		if !at.IsZero() {
			query.Set(name, at.UTC().Format(time.RFC3339Nano))
		}
	}
	for wanted := q.Limit; wanted > 0; {
		query.Set("limit", strconv.Itoa(min(wanted, api.MaxSearchLimit)))
		section, err := getSlowly[api.Search](ctx, c, "/api/v1/search?"+query.Encode())
		if answer, ok := errors.AsType[*AnswerError](err); ok && answer.Status == http.StatusNotFound {
			return errors.New("cannot search the log, because the node is older than version 0.7: upgrade it, or use --addr to select a node that has been upgraded")
		}
		if err != nil {
			return err
		}
		if err := show(section); err != nil || section.Next == "" {
			return err
		}
		wanted -= len(section.Matches)
		query.Set("after", section.Next)
	}
	return nil
}

// getSlowly is a read for which the node may have to search its log.
func getSlowly[T any](ctx context.Context, c *Client, path string) (result T, _ error) {
	answer, err := c.send(ctx, http.MethodGet, path, nil, traceTimeout)
	if err != nil {
		return result, err
	}
	defer answer.Body.Close()
	return decode[T](c, answer)
}

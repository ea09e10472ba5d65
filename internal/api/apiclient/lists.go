package apiclient

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"forebay/internal/api"
)

// Page asks for a long list, or for a part of it.
type Page struct {
	api.Part
	// Limit bounds the number of items. Zero means all, or DefaultPage if After is set.
	Limit uint64
}

// Paged tells whether the answer is a page, which says where the next one begins.
func (p Page) Paged() bool { return p.Limit > 0 || p.After != api.Place{} }

func (p Page) query() string {
	query := url.Values{}
	if p.Lane != nil {
		query.Set("lane", fmt.Sprint(*p.Lane))
	}
	if p.After != (api.Place{}) {
		query.Set("after", p.After.String())
	}
	if p.Limit > 0 {
		query.Set("limit", strconv.FormatUint(p.Limit, 10))
	}
	if len(query) == 0 {
		return ""
	}
	return "?" + query.Encode()
}

// Listed tells how a list ended.
type Listed struct {
	// Complete is true if the answer had a list and it was read to its end. There may still be an
	// error, which then tells what the node could not find out.
	Complete bool
	// Next is the After of the next page, "" when there is none.
	Next string
}

// EachParked calls each for every parked record as it arrives. A node of 0.2 ignores page.Lane and
// sends all lanes.
func (c *Client) EachParked(ctx context.Context, page Page, each func(api.Parked) error) (Listed, error) {
	return stream(ctx, c, "parked", page, each)
}

// EachGap is like EachParked, for gaps. It includes those that wait for a skip.
func (c *Client) EachGap(ctx context.Context, page Page, each func(api.Gap) error) (Listed, error) {
	return stream(ctx, c, "gaps", page, each)
}

// stream reads a list item by item. It may take as long as it needs, but the node must never be
// silent for readTimeout.
func stream[T any](ctx context.Context, c *Client, name string, page Page, each func(T) error) (Listed, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timedOut := c.timeoutError(readTimeout, "")
	body := &timedReader{timer: time.AfterFunc(readTimeout, func() { cancel(timedOut) })}
	answer, err := c.send(ctx, http.MethodGet, "/api/v1/"+name+page.query(), nil, 0)
	body.timer.Stop()
	if err != nil && errors.Is(context.Cause(ctx), timedOut) {
		return Listed{}, timedOut
	}
	if err != nil {
		return Listed{}, err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK && answer.StatusCode != http.StatusServiceUnavailable {
		body.timer.Reset(readTimeout)
		defer body.timer.Stop()
		return Listed{}, c.refusal(answer)
	}
	body.from = answer.Body
	r := listReader[T]{decoder: json.NewDecoder(body), body: body, each: each}
	err = r.read(name, page.Paged())
	switch {
	case r.stopped != nil:
		return Listed{}, r.stopped
	case errors.Is(err, errNoPages):
		return Listed{}, fmt.Errorf("%s: %w", c.base, err)
	case err != nil && r.begun:
		return Listed{}, fmt.Errorf("%w at %s: the response was interrupted, so the list is incomplete (try again): %w", ErrUnavailable, c.base, err)
	case err == nil && r.problem != "":
		return r.Listed, &AnswerError{Status: answer.StatusCode, Message: r.problem}
	case err != nil || !r.Complete || answer.StatusCode != http.StatusOK:
		return Listed{}, c.notANode(answer, nil)
	}
	return r.Listed, nil
}

// maxItem bounds the bytes that a client reads for one item of a list.
const maxItem = 4 << 20

// timedReader runs its timer only during a Read, because the consumer of the items may be slow.
type timedReader struct {
	from  io.Reader
	timer *time.Timer
	read  int // bytes since the last item
}

// Read implements io.Reader.
func (p *timedReader) Read(b []byte) (int, error) {
	if p.read > maxItem {
		return 0, fmt.Errorf("a list item exceeds %d bytes", maxItem)
	}
	p.timer.Reset(readTimeout)
	defer p.timer.Stop()
	n, err := p.from.Read(b)
	p.read += n
	return n, err
}

var (
	errNoList  = errors.New("the response is not a list")
	errNoPages = errors.New("this node does not support pagination; upgrade it, or omit --limit and --after")
)

// listReader reads any of the forms that serveList writes.
type listReader[T any] struct {
	Listed
	decoder *json.Decoder
	body    *timedReader
	each    func(T) error

	begun   bool
	problem string
	stopped error // the error from the callback each
}

func (r *listReader[T]) read(name string, paged bool) error {
	first, err := r.decoder.Token()
	switch {
	case err != nil:
		return err
	case first == json.Delim('[') && paged:
		return errNoPages
	case first == json.Delim('['):
		return r.items()
	case first != json.Delim('{'):
		return errNoList
	}
	for r.decoder.More() {
		key, err := r.decoder.Token()
		if err != nil {
			return err
		}
		switch key {
		case name, "known":
			if first, err = r.decoder.Token(); first == json.Delim('[') {
				err = r.items()
			} else if err == nil {
				err = errNoList
			}
		case "error":
			err = r.decoder.Decode(&r.problem)
		case "next":
			err = r.decoder.Decode(&r.Next)
		default:
			err = r.decoder.Decode(new(json.RawMessage))
		}
		if err != nil {
			return err
		}
	}
	_, err = r.decoder.Token()
	return err
}

// items reads an array whose "[" has been read.
func (r *listReader[T]) items() error {
	r.begun = true
	for r.decoder.More() {
		var item T
		if err := r.decoder.Decode(&item); err != nil {
			return err
		}
		r.body.read = 0
		if r.stopped = r.each(item); r.stopped != nil {
			return r.stopped
		}
	}
	_, err := r.decoder.Token()
	r.Complete = err == nil
	return err
}

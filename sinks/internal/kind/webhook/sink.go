package webhook

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"forebay/internal/notice"
	"forebay/sinks"
	"forebay/sinks/internal/bulk"
	"forebay/sinks/lines"
)

type sink struct {
	*bulk.Sink
	settings *Settings
	client   *bulk.Client
	router   *router
	// content appends what is sent of a row, without a separator.
	content bulk.Source
	frame   frame
	// deleter is nil without deleteURL, and chain is then unused.
	deleter *deleter
	chain   keyChain
	// undecoded may be nil.
	undecoded *undecodedFields
	notices   *notice.Set
}

// New implements [sinks.Settings].
func (s *Settings) New(env sinks.Env) (sinks.Sink, error) {
	server, _ := splitURL(s.URL)
	documents := bulk.NewDocuments(env.Mapper, headerPrefix)
	documents.WithOp = true
	notices := new(notice.Set)
	client, errClient := bulk.NewClient(s.bulkOptions(), []string{server}, env)
	router, errRouter := newRouter(s, "url", s.URL, env.Mapper)
	deleter, errDeleter := newDeleter(s, env.Mapper, client, notices)
	content, errContent := s.contentOf(documents)
	if err := errors.Join(errClient, errRouter, errDeleter, errContent); err != nil {
		return nil, err
	}
	k := &sink{
		settings: s, client: client, router: router, content: content, frame: s.frame(),
		deleter: deleter, undecoded: newUndecodedFields(s, env.Mapper, notices), notices: notices,
	}
	config := bulk.Config{
		Client: client, Protocol: k, Destination: s.destination(), Mapper: env.Mapper, Single: s.Format == single,
		Rows: s.rowOptions(env.Mapper), Replaces: s.deletes(),
	}
	config.Rows.ColumnsOnly = documents.FromColumns()
	if !config.Single && strings.EqualFold(s.Method, http.MethodPost) { // an empty PUT could erase
		config.Probe = k.probe
	}
	if slices.ContainsFunc(router.path, namesRow) {
		config.KeyOf = func(_ []byte, target bulk.Target) string { return target.Path }
	}
	k.Sink = bulk.New(config)
	return k, nil
}

func (s *Settings) contentOf(documents *bulk.Documents) (bulk.Source, error) {
	switch {
	case s.Content != wholeRecord && s.Content != raw:
		return documents.Append, nil
	case documents.FromColumns():
		return nil, &sinks.SettingError{Key: "content", Err: fmt.Errorf(`%q cannot send the mapping's columns or fields; use "json", or change the mapping to produce a value`, s.Content)}
	case s.Content == raw:
		return s.appendRaw, nil
	}
	encoder, err := lines.New(lines.JSONL, s.Encoding, nil, lines.Options{})
	return func(dst []byte, row *sinks.Row) ([]byte, error) {
		out, err := encoder.Append(dst, row)
		if errors.Is(err, lines.ErrNotUTF8) || errors.Is(err, lines.ErrNotJSON) {
			// Its own advice names keys that this kind lacks.
			return nil, fmt.Errorf(`cannot encode part of the record: %w; set encoding = "base64", which supports any key and value`, errors.Unwrap(err))
		}
		return bytes.TrimSuffix(out, []byte("\n")), err
	}, err
}

func (s *Settings) appendRaw(dst []byte, row *sinks.Row) ([]byte, error) {
	switch {
	case row.Value == nil:
		return nil, errors.New("the record's value is nil; filter out such records with when = 'value != nil' in the mapping")
	case s.Format == jsonl && (len(row.Value) == 0 || bytes.ContainsAny(row.Value, "\r\n")):
		return nil, errors.New(`the record's value is empty or contains a line break, so it cannot be sent as one line; set format = "single"`)
	}
	return append(dst, row.Value...), nil
}

// Open implements [sinks.Sink].
func (k *sink) Open(ctx context.Context, id sinks.Identity) error {
	k.notices.End(k.isOutdated)
	return k.Sink.Open(ctx, id)
}

// isOutdated reports whether a notice was raised under other settings.
func (k *sink) isOutdated(n notice.Lasting) bool {
	switch n.Code {
	case notice.EventsWithoutSchema:
		return k.undecoded == nil
	case notice.DeleteNotFound:
		return k.deleter == nil || k.deleter.subject != n.Subject
	}
	return false
}

// NoticeSet implements [notice.Reporter].
func (k *sink) NoticeSet() *notice.Set { return k.notices }

// Deliver implements [sinks.Sink].
func (k *sink) Deliver(ctx context.Context, b sinks.Batch, settle sinks.Settle) error {
	k.chain.turnTo(b.ID)
	if k.undecoded != nil {
		k.undecoded.begin()
	}
	return k.Sink.Deliver(ctx, b, settle)
}

// Encode implements [bulk.Protocol].
func (k *sink) Encode(dst []byte, row *sinks.Row, _ sinks.Slot) ([]byte, bulk.Target, error) {
	dst, target, err := k.encode(dst, row)
	if err != nil || row.Delete {
		return dst, target, err
	}
	if k.undecoded != nil {
		k.undecoded.note(row)
	}
	if k.settings.Format == array {
		return append(dst, ','), target, nil
	}
	return append(dst, '\n'), target, nil
}

// encode appends a row without a separator, and nothing for a delete.
func (k *sink) encode(dst []byte, row *sinks.Row) ([]byte, bulk.Target, error) {
	if row.Delete {
		target, err := k.deleter.router.targetOf(row)
		return dst, target, err
	}
	target, err := k.router.targetOf(row)
	if err == nil {
		dst, err = k.content(dst, row)
	}
	return dst, target, err
}

// Preview implements [sinks.Previewer]. It shows a line for each record, whatever the format.
func (k *sink) Preview(ctx context.Context) (sinks.Preview, error) {
	preview, err := k.Sink.Preview(ctx)
	preview.Line = k.appendPreview
	return preview, err
}

func (k *sink) appendPreview(dst []byte, row *sinks.Row) ([]byte, error) {
	line, _, err := k.encode(nil, row)
	switch {
	case err != nil:
		return nil, err
	case row.Delete:
		return k.deleter.appendPreview(dst, row)
	case k.settings.Envelope != "":
		line = k.frame.wrap(line)
	}
	dst = append(dst, line...)
	return append(dst, '\n'), nil
}

// Send implements [bulk.Protocol].
func (k *sink) Send(ctx context.Context, p *bulk.Piece) error {
	err := k.request(ctx, p)
	status, answered := errors.AsType[*bulk.StatusError](err)
	if !answered {
		return err
	}
	if slices.Contains(k.settings.RefuseOn, status.Code) {
		return bulk.Judged(bulk.Rejected, err)
	}
	switch status.Code {
	case http.StatusBadRequest, http.StatusUnprocessableEntity, http.StatusRequestURITooLong, http.StatusRequestHeaderFieldsTooLarge:
		if p.Target().Delete { // writes that pass do not show that deleteURL is right
			return bulk.Judged(bulk.Unexplained, fmt.Errorf("%w. If the record is the cause, add this HTTP status to refuseOn", err))
		}
		return bulk.Judged(bulk.Suspected, err)
	}
	if k.settings.isUnexplained(status.Code) {
		return bulk.Judged(bulk.Unexplained, err)
	}
	return err
}

// isUnexplained tells whether a status starts the search for a record.
func (s *Settings) isUnexplained(status int) bool {
	switch status {
	case http.StatusUnauthorized, http.StatusProxyAuthRequired, http.StatusMethodNotAllowed, http.StatusRequestTimeout,
		http.StatusRequestEntityTooLarge, http.StatusTooManyRequests, http.StatusServiceUnavailable:
		return false
	case http.StatusConflict, http.StatusBadGateway, http.StatusGatewayTimeout:
		// The server may have taken the request, and its parts would have other idempotency keys.
		return s.Format == single
	}
	return status >= http.StatusBadRequest
}

// request sends a piece under its idempotency key.
func (k *sink) request(ctx context.Context, p *bulk.Piece) (err error) {
	key := deriveKey(p.Key(), string(k.settings.Envelope))
	if k.deleter == nil {
		return k.post(ctx, p.Target(), p.Body(), key)
	}
	key = k.chain.next(key)
	if p.Target().Delete {
		err = k.deleter.send(ctx, p.Target(), key)
	} else {
		err = k.post(ctx, p.Target(), p.Body(), key)
	}
	if err == nil {
		k.chain.advance(key)
	}
	return err
}

// probe is bulk.Config.Probe.
func (k *sink) probe(ctx context.Context, target bulk.Target) error {
	if target.Delete {
		return errors.New("a DELETE cannot be tested without a record")
	}
	return k.post(ctx, target, nil, "")
}

// post sends records, each of which ends in a separator.
func (k *sink) post(ctx context.Context, target bulk.Target, body []byte, key string) error {
	header := http.Header{"Content-Type": {k.settings.contentType()}}
	setHeaders(header, target)
	if key != "" {
		header.Set("Idempotency-Key", key)
	}
	if k.settings.Format != jsonl {
		body = body[:max(0, len(body)-1)]
	}
	body = k.frame.wrap(body)
	_, err := k.client.Do(ctx, bulk.Request{Method: strings.ToUpper(k.settings.Method), Path: target.Path, Header: header, Body: body})
	return err
}

func (s *Settings) contentType() string {
	switch {
	case s.Content == raw && s.Format == single:
		return "application/octet-stream"
	case s.Content == raw:
		return "text/plain"
	case s.Format == jsonl:
		return "application/x-ndjson"
	}
	return "application/json"
}

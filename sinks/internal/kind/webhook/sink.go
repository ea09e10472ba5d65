package webhook

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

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
}

// New implements [sinks.Settings].
func (s *Settings) New(env sinks.Env) (sinks.Sink, error) {
	server, _ := s.split()
	documents := bulk.NewDocuments(env.Mapper, headerPrefix)
	documents.WithOp = true
	client, errClient := bulk.NewClient(&s.Options, []string{server}, env)
	router, errRouter := newRouter(s, env.Mapper)
	content, errContent := s.contentOf(documents)
	if err := errors.Join(errClient, errRouter, errContent); err != nil {
		return nil, err
	}
	k := &sink{settings: s, client: client, router: router, content: content}
	config := bulk.Config{
		Client: client, Protocol: k, Destination: s.destination(), Mapper: env.Mapper, Single: s.Format == single,
		Rows: sinks.Rows{ColumnsOnly: documents.FromColumns()},
	}
	if !config.Single && strings.EqualFold(s.Method, http.MethodPost) { // an empty PUT could erase
		config.Probe = func(ctx context.Context, target bulk.Target) error { return k.post(ctx, target, nil, "") }
	}
	k.Sink = bulk.New(config)
	return k, nil
}

func (s *Settings) contentOf(documents *bulk.Documents) (bulk.Source, error) {
	switch {
	case s.Content != wholeRecord && s.Content != raw:
		return documents.Append, nil
	case documents.FromColumns():
		return nil, &sinks.SettingError{Key: "content", Err: fmt.Errorf(`%q writes no columns or fields: use "json", or let the mapping give a value`, s.Content)}
	case s.Content == raw:
		return s.appendRaw, nil
	}
	encoder, err := lines.New(lines.JSONL, s.Encoding, nil, lines.Options{})
	return func(dst []byte, row *sinks.Row) ([]byte, error) {
		out, err := encoder.Append(dst, row)
		if errors.Is(err, lines.ErrNotUTF8) || errors.Is(err, lines.ErrNotJSON) {
			// Its own advice names keys that this kind lacks.
			return nil, fmt.Errorf(`a part of the record is %w: encoding = "base64" carries any key and value`, errors.Unwrap(err))
		}
		return bytes.TrimSuffix(out, []byte("\n")), err
	}, err
}

func (s *Settings) appendRaw(dst []byte, row *sinks.Row) ([]byte, error) {
	switch {
	case row.Value == nil:
		return nil, errors.New("the value is nil: leave such records out with when = 'value != nil'")
	case s.Format == jsonl && (len(row.Value) == 0 || bytes.ContainsAny(row.Value, "\r\n")):
		return nil, errors.New(`the value is empty or has a line break, so it is no line: format = "single" carries it`)
	}
	return append(dst, row.Value...), nil
}

// Encode implements [bulk.Protocol].
func (k *sink) Encode(dst []byte, row *sinks.Row, _ sinks.Slot) ([]byte, bulk.Target, error) {
	target, err := k.router.targetOf(row)
	if err == nil {
		dst, err = k.content(dst, row)
	}
	if k.settings.Format == array {
		return append(dst, ','), target, err
	}
	return append(dst, '\n'), target, err
}

// Preview implements [sinks.Previewer]. It shows a line for each record, whatever the format.
func (k *sink) Preview(ctx context.Context) (sinks.Preview, error) {
	preview, err := k.Sink.Preview(ctx)
	preview.Line = func(dst []byte, row *sinks.Row) ([]byte, error) {
		out, _, err := k.Encode(dst, row, sinks.Slot{})
		out[len(out)-1] = '\n'
		return out, err
	}
	return preview, err
}

// Send implements [bulk.Protocol].
func (k *sink) Send(ctx context.Context, p *bulk.Piece) error {
	err := k.post(ctx, p.Target(), p.Body(), p.Key())
	status, answered := errors.AsType[*bulk.StatusError](err)
	if !answered {
		return err
	}
	if slices.Contains(k.settings.RefuseOn, status.Code) {
		return bulk.Judged(bulk.Rejected, err)
	}
	switch status.Code {
	case http.StatusBadRequest, http.StatusUnprocessableEntity, http.StatusRequestURITooLong, http.StatusRequestHeaderFieldsTooLarge:
		return bulk.Judged(bulk.Suspected, err)
	}
	return err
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
	if k.settings.Format == array {
		body = slices.Concat([]byte("["), body, []byte("]"))
	}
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

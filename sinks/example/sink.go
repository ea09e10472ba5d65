package main

import (
	"bytes"
	"context"
	"fmt"
	"forebay/sinks"
	"forebay/sinks/lines"
	"io"
	"net/http"
)

// postBytes is the size at which a body is sent. It bounds the memory, whatever the batch's size.
const postBytes = 512 << 10

// sink serves one lane. Its server must answer 2xx only once it has stored the whole body.
type sink struct {
	settings *settings
	env      sinks.Env
	encoder  *lines.Encoder
	id       *sinks.Identity // nil while the sink is closed
}

func (s *sink) Open(_ context.Context, id sinks.Identity) error { s.id = &id; return nil }
func (s *sink) Close() error                                    { s.id = nil; return nil }
func (s *sink) Destination() string                             { return s.settings.URL }

// Preview is optional. It serves `mapping test`.
func (s *sink) Preview(context.Context) (sinks.Preview, error) {
	return sinks.Preview{Mapper: s.env.Mapper, Line: s.encoder.Append}, nil
}

// Deliver reads the batch twice, because nothing may be posted before the refusals are settled.
func (s *sink) Deliver(ctx context.Context, b sinks.Batch, settle sinks.Settle) error {
	if s.id == nil {
		return sinks.ErrNotOpen
	}
	if err := s.id.CheckBatch(&b); err != nil {
		return err
	}
	refused, err := s.encode(ctx, b, func(context.Context, []byte) error { return nil })
	if err != nil {
		return err
	}
	if err := settle(ctx, refused); err != nil {
		return err
	}
	_, err = s.encode(ctx, b, s.post)
	return err
}

// encode passes bodies of whole lines to send. It returns the records that it cannot encode.
func (s *sink) encode(ctx context.Context, b sinks.Batch, send func(context.Context, []byte) error) ([]sinks.Refusal, error) {
	var refusals sinks.Refusals
	var row sinks.Row
	var body []byte
	err := b.Read(ctx, func(rec *sinks.Record) error {
		keep, reason, err := sinks.Apply(ctx, s.env.Mapper, rec, &row)
		if keep {
			body, reason = s.encoder.Append(body, &row)
		}
		if reason != nil {
			return refusals.Add(rec, reason)
		}
		if err == nil && len(body) >= postBytes {
			err = send(ctx, body)
			body = nil // net/http may still be reading the old one
		}
		return err
	})
	if err == nil && len(body) > 0 {
		err = send(ctx, body)
	}
	return refusals.List(), err
}

// post sends one body. After an error, Forebay waits and delivers the whole batch again.
func (s *sink) post(ctx context.Context, body []byte) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, s.settings.URL, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/x-ndjson")
	if token := s.env.Secret("token", s.settings.Token); token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	// An http.Client would follow a redirect with a GET, and report success without the records.
	answer, err := http.DefaultTransport.RoundTrip(request)
	if err != nil {
		return fmt.Errorf("posting to %s: %w", request.Host, err)
	}
	defer answer.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(answer.Body, 256)) // it may quote a record
	if answer.StatusCode/100 != 2 {
		return fmt.Errorf("%s responded with status %d: %s", request.Host, answer.StatusCode, sinks.Private(string(text)))
	}
	return nil
}

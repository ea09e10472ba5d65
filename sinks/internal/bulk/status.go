package bulk

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"forebay/internal/base/retry"
	"forebay/internal/record"
	"forebay/sinks"
)

const (
	// maxQuote bounds a server's words in a message.
	maxQuote = 400
	// maxPause bounds what Retry-After can demand.
	maxPause = time.Hour
	// quietPause is the longest that is spent within an attempt. A longer one shows as an error.
	quietPause = 10 * time.Second
)

// Quote puts a server's words on one line. They may hold a part of a record.
func Quote(words string) string {
	return sinks.Private(record.Shorten(strings.Join(strings.Fields(strings.ToValidUTF8(words, "?")), " "), maxQuote))
}

// StatusError is an answer that is no success.
type StatusError struct {
	Server string
	Code   int
	Header http.Header
	Body   []byte
}

func (e *StatusError) Error() string {
	text := fmt.Sprintf("%s answers %d %s", e.Server, e.Code, http.StatusText(e.Code))
	switch {
	case e.Code/100 == 3:
		text += " (redirects are not followed: give the final url)"
	case e.Code == http.StatusUnauthorized || e.Code == http.StatusForbidden:
		text += " (check the login and its permissions)"
	case e.Code == http.StatusNotFound || e.Code == http.StatusMethodNotAllowed:
		text += " (check the url)"
	case e.Code == http.StatusUnsupportedMediaType:
		text += " (check the format and the compression)"
	}
	if len(e.Body) > 0 {
		text += ": " + Quote(string(e.Body))
	}
	return text
}

// Verdict is what a failed request says about its records.
type Verdict uint8

// The verdicts.
const (
	// Failed blames the destination or the settings. It ends the attempt.
	Failed Verdict = iota
	// Busy may pass in a moment.
	Busy
	// Rejected blames a record, or the request's size. The server has taken nothing.
	Rejected
	// Suspected is Rejected by an answer that a wrong address or login may also give.
	Suspected
)

// Judged gives an error another verdict than its status has.
func Judged(v Verdict, err error) error { return &judgedError{v, err} }

type judgedError struct {
	verdict Verdict
	error
}

func (e *judgedError) Unwrap() error { return e.error }

// VerdictOf returns the verdict on an error of [Protocol.Send].
func VerdictOf(err error) Verdict {
	if judged, ok := errors.AsType[*judgedError](err); ok {
		return judged.verdict
	}
	switch status, answered := errors.AsType[*StatusError](err); {
	case !answered:
	case status.Code == http.StatusRequestEntityTooLarge:
		return Rejected
	case status.Code == http.StatusRequestTimeout || status.Code == http.StatusTooManyRequests || status.Code/100 == 5:
		return Busy
	}
	return Failed
}

// explain words an error of the network.
func explain(server string, err error) error {
	op, _ := errors.AsType[*net.OpError](err)
	switch {
	case op != nil && op.Op == "dial":
		return fmt.Errorf("%s cannot be reached: check the url and the network (%w)", server, err)
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return fmt.Errorf("the certificate of %s is not trusted: set tls.ca (%w)", server, err)
	case errors.As(err, new(tls.RecordHeaderError)):
		return fmt.Errorf("%s speaks no TLS: try http:// (%w)", server, err)
	case errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE):
		return fmt.Errorf("%s has closed the connection: if that repeats, it may want https:// or a lower maxBytes (%w)", server, err)
	}
	return fmt.Errorf("calling %s: %w", server, err)
}

// pause holds all requests back for as long as Retry-After has demanded, also across attempts.
type pause struct{ last atomic.Pointer[demand] }

type demand struct {
	until  time.Time
	answer *StatusError
}

func (p *pause) obey(answer *StatusError) {
	text := answer.Header.Get("Retry-After")
	var wait time.Duration
	if seconds, err := strconv.ParseFloat(text, 64); err == nil && seconds > 0 {
		wait = time.Duration(min(seconds, maxPause.Seconds()) * float64(time.Second))
	} else if at, err := http.ParseTime(text); err == nil {
		wait = min(time.Until(at), maxPause)
	}
	until := time.Now().Add(wait)
	if last := p.last.Load(); wait > 0 && (last == nil || last.until.Before(until)) {
		p.last.Store(&demand{until, answer})
	}
}

func (p *pause) await(ctx context.Context) error {
	last := p.last.Load()
	switch {
	case last == nil || time.Until(last.until) <= 0:
		return nil
	case time.Until(last.until) > quietPause:
		// The answer is not wrapped, because it says nothing about this request's records.
		return fmt.Errorf("waiting until %s, as Retry-After demands: %s", last.until.UTC().Format(time.RFC3339), last.answer.Error())
	}
	return retry.Sleep(ctx, time.Until(last.until))
}

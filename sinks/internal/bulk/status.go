package bulk

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"syscall"

	"forebay/internal/base/httpclient"
	"forebay/internal/record"
	"forebay/sinks"
)

// maxQuote bounds a server's words in a message.
const maxQuote = 400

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
	text := fmt.Sprintf("%s responded with HTTP %d %s", e.Server, e.Code, http.StatusText(e.Code))
	switch {
	case e.Code/100 == 3:
		text += " (redirects are not followed; set url to the final address)"
	case e.Code == http.StatusUnauthorized || e.Code == http.StatusForbidden:
		text += " (check the credentials and their permissions)"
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
	// Unexplained is an error of the server that a record may cause, or an outage.
	Unexplained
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
	case httpclient.IsBusy(status.Code):
		return Busy
	}
	return Failed
}

// explain words an error of the network.
func explain(server string, err error) error {
	switch {
	case httpclient.IsDialError(err):
		return fmt.Errorf("cannot connect to %s; check the url and the network (%w)", server, err)
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return fmt.Errorf("the TLS certificate of %s is not trusted; set tls.ca to the CA that issued it (%w)", server, err)
	case errors.As(err, new(tls.RecordHeaderError)):
		return fmt.Errorf("%s did not respond with TLS; try a url that starts with http:// (%w)", server, err)
	case errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE):
		return fmt.Errorf("%s closed the connection; if this keeps happening, the server may require https:// or a lower maxBytes (%w)", server, err)
	}
	return fmt.Errorf("request to %s failed: %w", server, err)
}

package catalog

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"forebay/internal/base/httpclient"
	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/internal/httplogin"
)

const (
	// firstTimeout bounds the first request, which costs a catalog next to nothing.
	firstTimeout = 10 * time.Second
	// requestTimeout bounds the others. A catalog reads and writes its store for them.
	requestTimeout = time.Minute
	// maxAnswer bounds a table's metadata, in bytes. That is some 100,000 snapshots.
	maxAnswer = 128 << 20
	// maxComplaint bounds the body of an error, which may hold a stack trace.
	maxComplaint = 1 << 20
	// idleConnections serves the tables that one lane writes at a time.
	idleConnections = 8
	// statusLoginExpired is the specification's AuthenticationTimeoutResponse.
	statusLoginExpired = 419

	checkURL = "Check the catalog setting, which must be the URL of the REST API without the trailing /v1"
)

// rest exchanges JSON with a catalog.
type rest struct {
	access *Access
	login  *httplogin.Login
	http   *httpclient.Client
}

func newREST(a *Access, env sinks.Env) (*rest, error) {
	trusted, err := a.TLS.Load()
	if err != nil {
		return nil, &sinks.SettingError{Key: "tls", Err: err}
	}
	// Servers often close after 30 s. A commit that meets the close would be in doubt.
	client := httpclient.New(httpclient.Config{TLS: trusted, IdleTimeout: 20 * time.Second, IdleConnections: idleConnections, Gzip: true})
	return &rest{access: a, login: httplogin.New(*a.login(), a.URL(), env, client), http: client}, nil
}

// get asks a second time if the login was refused, because a token can be revoked early.
func (r *rest) get(ctx context.Context, address string, answer any) error {
	err := r.send(ctx, address, nil, answer)
	if refused, ok := errors.AsType[*statusError](err); ok && refused.newLogin {
		return r.send(ctx, address, nil, answer)
	}
	return err
}

// post sends its request at most once.
func (r *rest) post(ctx context.Context, address string, request, answer any) error {
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	return r.send(ctx, address, body, answer)
}

func within(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, limit, fmt.Errorf("no response within %s", setting.Duration(limit)))
}

func (r *rest) send(ctx context.Context, address string, body []byte, answer any) error {
	ctx, cancel := within(ctx, requestTimeout)
	defer cancel()
	request, err := r.request(ctx, address, body)
	if err != nil {
		return err
	}
	response, err := r.http.Do(request)
	if errors.Is(err, httpclient.ErrPaused) {
		return err
	}
	if err != nil {
		return fmt.Errorf("%w. Check that the catalog is running and that the catalog and tls settings are correct", err)
	}
	defer response.Body.Close()
	if response.StatusCode >= http.StatusMultipleChoices {
		return r.explain(response)
	}
	text, err := httpclient.ReadBody(response, maxAnswer)
	switch {
	case errors.Is(err, httpclient.ErrTooLarge):
		return fmt.Errorf("the table's metadata exceeds %s. Expire its old snapshots", setting.Size(maxAnswer))
	case err != nil:
		return fmt.Errorf("reading the catalog's response: %w", err)
	case answer == nil:
		return nil
	case !bytes.HasPrefix(bytes.TrimSpace(text), []byte("{")):
		return errors.New("the response is not JSON. " + checkURL)
	}
	if err := json.Unmarshal(text, answer); err != nil {
		return fmt.Errorf("decoding the catalog's response: %w", err)
	}
	if table, ok := answer.(*tableAnswer); ok && table.Metadata != nil {
		table.Metadata.Bytes = len(text)
	}
	return nil
}

func (r *rest) request(ctx context.Context, address string, body []byte) (*http.Request, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	if body != nil {
		request.Method = http.MethodPost
		request.Header.Set("Content-Type", "application/json")
	}
	request.Header.Set("Accept", "application/json")
	if r.access.AccessDelegation != noDelegation {
		request.Header.Set("X-Iceberg-Access-Delegation", vendedCredentials)
	}
	return request, r.login.Authorize(ctx, request, body)
}

// statusError is an answer that is no success.
type statusError struct {
	code int
	// own is true if the body is an error of the specification, and not the page of a proxy.
	own bool
	// newLogin is true if the next request logs in anew.
	newLogin     bool
	said, advice string
}

func (e *statusError) Error() string {
	text := strings.TrimSpace(fmt.Sprintf("the catalog responded with HTTP %d %s", e.code, http.StatusText(e.code)))
	if e.said != "" {
		text += fmt.Sprintf(" (%.400s)", e.said)
	}
	if e.advice != "" {
		text += ". " + e.advice
	}
	return text
}

// answered tells whether the catalog itself has answered with this status.
func answered(err error, code int) bool {
	refused, ok := errors.AsType[*statusError](err)
	return ok && refused.own && refused.code == code
}

func (r *rest) explain(response *http.Response) error {
	var body struct {
		Error struct{ Message, Type string }
		// Message is where the front of AWS explains itself.
		Message string
	}
	// Any other body is left out, and the status speaks alone.
	text, _ := httpclient.ReadBody(response, maxComplaint)
	_ = json.Unmarshal(text, &body)
	own := cmp.Or(body.Error.Message, body.Error.Type)
	e := &statusError{code: response.StatusCode, own: own != "", said: redact(cmp.Or(own, body.Message), response.Request.Header)}
	logins := r.access.Logins()
	switch unknown := e.code == http.StatusUnauthorized || e.code == statusLoginExpired; {
	case (unknown || e.code == http.StatusForbidden) && len(logins) == 0:
		e.advice = "Configure authentication with token, oauth or sigv4"
	case unknown:
		e.advice, e.newLogin = "Check the credentials in "+logins[0], r.login.Forget()
	case e.code == http.StatusForbidden:
		r.login.Forget() // a token may carry the permissions of the time when it was made
		e.advice = "Check the credentials in " + logins[0] + " and their permissions in the catalog"
	case e.code < http.StatusBadRequest, e.code == http.StatusNotFound && !e.own:
		e.advice = checkURL
	}
	return e
}

// redact returns the first line of a server's text, without the credentials that it may echo.
func redact(text string, sent http.Header) string {
	for name := range sent {
		if words := strings.Fields(sent.Get(name)); len(words) > 0 && setting.IsCredentialHeader(name) {
			text = strings.ReplaceAll(text, words[len(words)-1], setting.Redacted)
		}
	}
	text, _, _ = strings.Cut(strings.TrimSpace(text), "\n")
	return strings.Join(strings.Fields(text), " ")
}

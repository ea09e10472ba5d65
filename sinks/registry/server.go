package registry

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"golang.org/x/time/rate"

	"forebay/internal/base/auth"
	"forebay/internal/base/httpclient"
	"forebay/internal/base/setting"
	"forebay/sinks"
)

const (
	// maxAnswer bounds one answer. JSON's escapes make it longer than its schema.
	maxAnswer = 3 * maxText
	// idleTime ends a connection that is not used, so a client needs no Close.
	idleTime = 5 * time.Second
)

// server asks the servers of one registry. One goroutine uses it at a time.
type server struct {
	settings sinks.Registry
	pace     *rate.Limiter
	http     *httpclient.Client
	token    auth.Cache[string]
	// first is the index of the URL that answered last.
	first int
}

// errNotThere is an answer 404 from a registry, as opposed to one from any other web server.
var errNotThere = errors.New("404")

// errNotListed means that the registry lacks a list, or does not let this client read it.
var errNotListed = errors.New("the registry does not provide the list")

// responseReader interprets a response. Its errors are those of [server.ask].
type responseReader func(status int, body []byte) error

// get fetches a schema. The error continues a sentence that begins with the registry's name.
func (s *server) get(ctx context.Context, path, what string) (found source, err error) {
	err = s.askAll(ctx, path, what, func(status int, body []byte) (err error) {
		found, err = parseAnswer(status, body)
		return err
	})
	return found, err
}

// getOptional fetches something that a registry need not provide, such as a list. Its error is
// errNotListed unless the cause may be temporary.
func getOptional[T any](ctx context.Context, s *server, path, what string) (found T, err error) {
	err = s.askAll(ctx, path, what, func(status int, body []byte) error {
		isTemporary := status == http.StatusUnauthorized || status == http.StatusRequestTimeout || status == http.StatusTooManyRequests ||
			(status >= http.StatusInternalServerError && status != http.StatusNotImplemented)
		if isTemporary {
			_, err := parseAnswer(status, body)
			return err
		}
		if status != http.StatusOK || json.Unmarshal(body, &found) != nil {
			return errNotThere
		}
		return nil
	})
	if errors.Is(err, ErrUnknown) {
		return *new(T), errNotListed
	}
	return found, err
}

// askAll asks each server in turn, until one has what is asked for. A replica may lag, so "unknown"
// counts only if all say so.
func (s *server) askAll(ctx context.Context, path, what string, read responseReader) error {
	if err := s.connect(); err != nil {
		return fmt.Errorf("cannot be queried for %s: %w", what, err)
	}
	urls := s.settings.URLs
	var failures []string
	for i := range urls {
		at := (s.first + i) % len(urls)
		err := s.ask(ctx, strings.TrimRight(urls[at], "/")+path, read)
		if err == nil {
			s.first = at
			return nil
		}
		if !errors.Is(err, errNotThere) {
			failures = append(failures, urls[at]+": "+err.Error())
		}
	}
	if len(failures) == 0 {
		return fmt.Errorf("%w %s", ErrUnknown, what)
	}
	return fmt.Errorf("failed to return %s: %s", what, strings.Join(failures, "; "))
}

func (s *server) connect() error {
	if s.http != nil {
		return nil
	}
	secure, err := s.settings.TLS.Load()
	if err != nil {
		return err
	}
	s.http = httpclient.New(httpclient.Config{TLS: secure, DialTimeout: time.Duration(s.settings.Timeout), IdleTimeout: idleTime, Gzip: true})
	return nil
}

func (s *server) ask(ctx context.Context, address string, read responseReader) error {
	if err := s.pace.Wait(ctx); err != nil {
		return err
	}
	timeout := s.settings.Timeout
	ctx, cancel := context.WithTimeoutCause(ctx, time.Duration(timeout), fmt.Errorf("timed out after %v", timeout))
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	request.Header.Set("Accept", "application/vnd.schemaregistry.v1+json, application/json")
	if user := request.URL.User; user != nil { // only a Go program can give one
		password, _ := user.Password()
		request.SetBasicAuth(user.Username(), password)
	}
	for name, value := range s.settings.Headers {
		request.Header.Set(name, s.secret("headers."+name, value))
	}
	request.Host = cmp.Or(request.Header.Get("Host"), request.Host)
	if err := s.authorize(request); err != nil {
		return err
	}
	answer, err := s.http.Do(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode == http.StatusUnauthorized || answer.StatusCode == http.StatusForbidden {
		s.token.Forget()
	}
	body, err := httpclient.ReadBody(answer, maxAnswer)
	if errors.Is(err, httpclient.ErrTooLarge) {
		return fmt.Errorf("the response is larger than %d MiB", maxAnswer>>20)
	}
	if err != nil {
		return err
	}
	return read(answer.StatusCode, body)
}

func (s *server) authorize(request *http.Request) error {
	switch {
	case s.settings.OAuth != nil:
		token, err := s.token.Get(request.Context(), s.fetchToken)
		if err != nil {
			return err
		}
		request.Header.Set("Authorization", "Bearer "+token)
	case s.settings.Token != "":
		request.Header.Set("Authorization", "Bearer "+s.secret("token", s.settings.Token))
	case s.settings.User != "":
		request.SetBasicAuth(s.settings.User, s.secret("password", s.settings.Password))
	}
	return nil
}

func (s *server) fetchToken(ctx context.Context) (string, time.Time, error) {
	o := *s.settings.OAuth
	o.ClientSecret = setting.Secret(s.secret("oauth.clientSecret", o.ClientSecret))
	return auth.OAuthToken(ctx, &o, nil)
}

func (s *server) secret(key string, loaded setting.Secret) string {
	if s.settings.Secrets != nil {
		if fresh, ok := s.settings.Secrets.Reread(key); ok {
			return string(fresh)
		}
	}
	return string(loaded)
}

// parseAnswer never quotes the body, because a proxy's error page may repeat the credentials.
func parseAnswer(status int, body []byte) (source, error) {
	var answer struct {
		source
		Code int `json:"error_code"`
	}
	valid := json.Unmarshal(body, &answer) == nil
	const checkPath = "check the URL and its path, which is /apis/ccompat/v7 for Apicurio"
	words := fmt.Sprint("responded with ", status, " ", http.StatusText(status))
	switch {
	case status == http.StatusOK && valid && answer.Schema != "":
		return answer.source, nil
	case status == http.StatusOK:
		return source{}, errors.New("the response is not a schema: " + checkPath)
	case status == http.StatusNotFound && answer.Code/100 == http.StatusNotFound: // such as 40403
		return source{}, errNotThere
	case status == http.StatusNotFound, status/100 == 3:
		return source{}, errors.New(words + ": " + checkPath)
	case status == http.StatusUnauthorized, status == http.StatusForbidden:
		return source{}, errors.New(words + ": check the credentials (user and password, token, or oauth), and that they have permission to read schemas")
	default:
		return source{}, errors.New(words)
	}
}

package gcs

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"forebay/internal/base/auth"
	"forebay/sinks/internal/storekind"
	"forebay/sinks/store"
)

// service is the JSON API, as a [cloud.Service].
type service struct {
	access *Access
	vended storekind.Vended
	tokens auth.Cache[string]
}

func (s *service) Authorize(r *http.Request) error {
	token, err := s.token(r.Context())
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	return err
}

func (s *service) token(ctx context.Context) (string, error) {
	if s.access.Anonymous {
		return "", nil
	}
	if s.vended != nil && s.access.CredentialsFile == "" {
		given, err := s.vended(ctx)
		if token := given["gcs.oauth2.token"]; err != nil || token != "" || given["gcs.no-auth"] == "true" {
			return token, err
		}
	}
	return s.tokens.Get(ctx, s.access.logIn)
}

// Explain gives no permanent error, because credentials are reread and roles change.
func (s *service) Explain(answer *http.Response, body []byte) error {
	var refusal struct{ Error struct{ Message string } }
	said := answer.Status
	if json.Unmarshal(body, &refusal) == nil && refusal.Error.Message != "" {
		said += ": " + refusal.Error.Message
	}
	advice := "the object store returned an error"
	switch answer.StatusCode {
	case http.StatusNotFound:
		if !strings.HasSuffix(answer.Request.URL.EscapedPath(), "/o") { // the call names an object
			return store.ErrNotFound
		}
		if !strings.HasPrefix(http.DetectContentType(body), "text/html") {
			return store.ErrNoBucket
		}
		advice = "the response is not from Cloud Storage: check the endpoint setting"
	case http.StatusPreconditionFailed:
		if !strings.Contains(said, "constraints/") {
			return store.ErrExists
		}
		advice = "an organization policy forbids the write"
	case http.StatusUnauthorized:
		s.tokens.Forget()
		advice = "the object store rejected the credentials: check that they are correct and have not expired"
	case http.StatusForbidden:
		advice = "access denied: grant the credentials permission to list, get, create and delete objects, for example with roles/storage.objectUser"
	case http.StatusTooManyRequests:
		advice = "the object store is rate-limiting requests: gather more batches into each delivery"
	}
	return fmt.Errorf("%s (%s)", advice, said)
}

package kafkaauth

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"regexp"
	"strings"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"forebay/internal/base/setting"
)

const (
	// maxReuse is how long a token serves new logins. A client opens several connections at once,
	// and one token is enough for them. A token that the brokers refuse is soon replaced.
	maxReuse = time.Minute
	// failurePause is how long a failure is cached before the token's source is asked again.
	failurePause = time.Second
	// fetchTimeout bounds the time to fetch one token. It is below the receiver's limit for a
	// query, so that the status names the token server and not the broker.
	fetchTimeout = 8 * time.Second
)

// token is a bearer token. expires is zero if it is unknown.
type token struct {
	text    string
	expires time.Time
}

// tokens gets the tokens of one Login, and keeps the last.
type tokens struct {
	// turn guards the fields; capacity 1. Unlike a mutex, it lets a waiting login give up.
	turn chan struct{}

	settings *setting.SASL // the settings that produced last and failure
	last     token
	failure  error // of the last attempt
	askAt    time.Time
}

// get returns a token for a login. While the source fails, the last token serves until it expires.
func (t *tokens) get(ctx context.Context, s *setting.SASL) (string, error) {
	select {
	case t.turn <- struct{}{}:
		defer func() { <-t.turn }()
	case <-ctx.Done():
		return "", ctx.Err()
	}
	if !reflect.DeepEqual(s, t.settings) {
		t.settings, t.last, t.failure, t.askAt = s, token{}, nil, time.Time{}
	}
	if !time.Now().Before(t.askAt) {
		fresh, err := fetch(ctx, s)
		if ctx.Err() != nil {
			return "", ctx.Err()
		}
		t.failure, t.askAt = err, time.Now().Add(failurePause)
		if err == nil {
			t.last, t.askAt = fresh, time.Now().Add(reuse(s, fresh))
		}
	}
	if t.failure != nil && !time.Now().Before(t.last.expires) {
		return "", t.failure
	}
	return t.last.text, nil
}

// reuse returns how long a new token serves logins. That is at most half of its life, because a
// broker ends the session when the token expires. So a renewed session gets a later token.
func reuse(s *setting.SASL, fresh token) time.Duration {
	switch {
	case s.OAuth != nil && s.OAuth.TokenFile != "":
		return 0
	case fresh.expires.IsZero():
		return failurePause
	}
	return min(maxReuse, time.Until(fresh.expires)/2)
}

func fetch(ctx context.Context, s *setting.SASL) (fresh token, err error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	switch {
	case s.Mechanism == setting.AWSMSKIAM:
		fresh, err = signForMSK(ctx, s.AWS)
	case s.OAuth.TokenFile != "":
		fresh, err = readToken(s.OAuth.TokenFile)
	default:
		fresh, err = requestToken(ctx, s.OAuth)
	}
	if err == nil && !bearer.MatchString(fresh.text) {
		err = errors.New("it is empty, or holds more than one token in ASCII")
	}
	if err != nil {
		// The cause is not wrapped, because the Kafka libraries would blame a network error on the
		// broker.
		return token{}, fmt.Errorf("getting a token from %s: %s", origin(s), err.Error())
	}
	return fresh, nil
}

// bearer is the form of a token (RFC 6750, section 2.1).
var bearer = regexp.MustCompile(`^[A-Za-z0-9._~+/-]+=*$`)

// origin names the source of tokens for a message.
func origin(s *setting.SASL) string {
	switch {
	case s.Mechanism == setting.AWSMSKIAM:
		return "the signer for AWS MSK"
	case s.OAuth.TokenFile != "":
		return "the file " + s.OAuth.TokenFile
	}
	address, _, _ := strings.Cut(s.OAuth.TokenURL, "?")
	return address
}

// readToken reads a token file. The token counts as valid for maxReuse, so logins still work while
// a writer has briefly emptied the file.
func readToken(path string) (token, error) {
	content, err := readFile(path)
	text := strings.TrimSpace(strings.TrimPrefix(string(content), "\ufeff"))
	return token{strings.TrimPrefix(text, "Bearer "), time.Now().Add(maxReuse)}, err
}

func authorities(o *setting.OAuth) (*tls.Config, error) {
	return loadTLS(&setting.ClientTLS{CA: o.CA})
}

// requestToken asks the token server, with the client's credentials.
func requestToken(ctx context.Context, o *setting.OAuth) (token, error) {
	trusted, err := authorities(o)
	if err != nil {
		return token{}, err
	}
	client := &http.Client{
		Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: trusted, DisableKeepAlives: true},
		// A redirect could carry the secret to another host.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	if own, ok := ctx.Value(oauth2.HTTPClient).(*http.Client); ok {
		client.Transport = own.Transport
	}
	grant := clientcredentials.Config{
		TokenURL: o.TokenURL, ClientID: o.ClientID, ClientSecret: string(o.ClientSecret), Scopes: o.Scopes,
	}
	if o.Audience != "" {
		grant.EndpointParams = url.Values{"audience": {o.Audience}}
	}
	got, err := grant.Token(context.WithValue(ctx, oauth2.HTTPClient, client))
	if err != nil {
		return token{}, explainRequest(err, o)
	}
	return token{got.AccessToken, got.Expiry}, nil
}

// explainRequest leaves out the server's body and the URL's query. Both may hold a secret.
func explainRequest(err error, o *setting.OAuth) error {
	if failed := (*url.Error)(nil); errors.As(err, &failed) {
		return failed.Err
	}
	var refused *oauth2.RetrieveError
	if !errors.As(err, &refused) {
		return err
	}
	secret := string(o.ClientSecret)
	hide := strings.NewReplacer(secret, setting.Redacted, url.QueryEscape(secret), setting.Redacted)
	said := strings.Fields(hide.Replace(refused.Response.Status + " " + refused.ErrorCode + " " + refused.ErrorDescription))
	return fmt.Errorf("it answers %.300s. Check tokenURL, clientID, clientSecret and scopes", strings.Join(said, " "))
}

// ClientToken gets one token from o.TokenURL, for a server other than Kafka. expires is zero if it
// is unknown. If ctx holds an [oauth2.HTTPClient], its transport is used.
func ClientToken(ctx context.Context, o *setting.OAuth) (text string, expires time.Time, err error) {
	fresh, err := fetch(ctx, &setting.SASL{Mechanism: setting.OAuthBearer, OAuth: o})
	return fresh.text, fresh.expires, err
}

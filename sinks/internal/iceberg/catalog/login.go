package catalog

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"golang.org/x/oauth2"

	"forebay/internal/base/kafkaauth"
	"forebay/internal/base/setting"
	"forebay/sinks"
)

// login proves to the catalog who we are. It reads secrets again whenever it uses them.
type login struct {
	access *Access
	env    sinks.Env
	// transport reaches the catalog.
	transport http.RoundTripper
	token     *lease[string]
	keys      *lease[aws.Credentials]
}

func newLogin(a *Access, env sinks.Env, transport http.RoundTripper) *login {
	l := &login{access: a, env: env, transport: transport}
	l.token, l.keys = newLease(l.fetchToken), newLease(l.fetchKeys)
	return l
}

// authorize adds the configured headers and the login. It comes last, since it may sign the rest.
func (l *login) authorize(ctx context.Context, r *http.Request, body []byte) error {
	l.addHeaders(r)
	switch a := l.access; {
	case a.Token != "":
		token := strings.TrimSpace(l.env.Secret("token", a.Token))
		r.Header.Set("Authorization", "Bearer "+strings.TrimPrefix(token, "Bearer "))
	case a.OAuth != nil:
		token, err := l.token.get(ctx)
		if err != nil {
			return err
		}
		r.Header.Set("Authorization", "Bearer "+token)
	case a.SigV4 != nil:
		keys, err := l.keys.get(ctx)
		if err != nil {
			return fmt.Errorf("finding AWS credentials for sigv4: %w", err)
		}
		sum, s := sha256.Sum256(body), a.signing()
		hash := hex.EncodeToString(sum[:])
		r.Header.Set("X-Amz-Content-Sha256", hash)
		return v4.NewSigner().SignHTTP(ctx, keys, r, hash, s.Service, s.Region, time.Now())
	}
	return nil
}

func (l *login) addHeaders(r *http.Request) {
	for name, value := range l.access.Headers {
		r.Header.Set(name, strings.TrimSpace(l.env.Secret("headers."+name, value)))
	}
}

// RoundTrip asks the catalog's own host for a token. A header may choose the realm, as in Polaris.
func (l *login) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	l.addHeaders(r)
	return l.transport.RoundTrip(r)
}

// forget drops what the catalog has refused. It tells whether the next login may differ.
func (l *login) forget() bool {
	l.token.drop()
	l.keys.drop()
	return l.access.OAuth != nil || l.access.SigV4 != nil
}

func (l *login) fetchToken(ctx context.Context) (string, time.Time, error) {
	o := l.access.OAuth
	ask := setting.OAuth{
		TokenURL: o.TokenURL, ClientID: o.ClientID, Scopes: o.Scopes, Audience: o.Audience, CA: o.CA,
		ClientSecret: l.secret("oauth.clientSecret", o.ClientSecret),
	}
	if o.TokenURL == "" {
		ask.TokenURL = l.access.URL() + "/v1/oauth/tokens"
		if len(o.Scopes) == 0 {
			ask.Scopes = []string{"catalog"}
		}
	}
	if u, err := url.Parse(ask.TokenURL); err == nil && strings.HasPrefix(l.access.URL()+"/", u.Scheme+"://"+u.Host+"/") {
		ctx = context.WithValue(ctx, oauth2.HTTPClient, &http.Client{Transport: l})
	}
	return kafkaauth.ClientToken(ctx, &ask)
}

func (l *login) fetchKeys(ctx context.Context) (aws.Credentials, time.Time, error) {
	s := l.access.signing()
	s.SecretKey = l.secret("sigv4.secretKey", s.SecretKey)
	s.SessionToken = l.secret("sigv4.sessionToken", s.SessionToken)
	provider, err := kafkaauth.AWSCredentials(ctx, &s.AWS)
	if err != nil {
		return aws.Credentials{}, time.Time{}, err
	}
	keys, err := provider.Retrieve(ctx)
	return keys, keys.Expires, err
}

func (l *login) secret(key string, loaded setting.Secret) setting.Secret {
	return setting.Secret(l.env.Secret(key, loaded))
}

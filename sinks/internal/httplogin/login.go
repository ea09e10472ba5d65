package httplogin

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

// Login proves to a server who we are. It reads secrets again whenever it uses them.
type Login struct {
	config Keys
	env    sinks.Env
	server string
	// transport reaches the server.
	transport http.RoundTripper
	token     *Lease[string]
	keys      *Lease[aws.Credentials]
}

// New returns the login at the server of this URL. It contacts nobody.
func New(k Keys, server string, env sinks.Env, transport http.RoundTripper) *Login {
	l := &Login{config: k, server: server, env: env, transport: transport}
	l.token, l.keys = NewLease(l.fetchToken), NewLease(l.fetchKeys)
	return l
}

// Authorize adds the configured headers and the login. It comes last, since it may sign the rest.
func (l *Login) Authorize(ctx context.Context, r *http.Request, body []byte) error {
	l.addHeaders(r)
	switch a := l.config; {
	case a.Token != "":
		token := strings.TrimSpace(l.env.Secret("token", a.Token))
		r.Header.Set("Authorization", "Bearer "+strings.TrimPrefix(token, "Bearer "))
	case a.OAuth != nil:
		token, err := l.token.Get(ctx)
		if err != nil {
			return err
		}
		r.Header.Set("Authorization", "Bearer "+token)
	case a.SigV4 != nil:
		keys, err := l.keys.Get(ctx)
		if err != nil {
			return fmt.Errorf("finding AWS credentials for sigv4: %w", err)
		}
		sum, s := sha256.Sum256(body), a.signing(l.server)
		hash := hex.EncodeToString(sum[:])
		r.Header.Set("X-Amz-Content-Sha256", hash)
		return v4.NewSigner().SignHTTP(ctx, keys, r, hash, s.Service, s.Region, time.Now())
	}
	return nil
}

func (l *Login) addHeaders(r *http.Request) {
	for name, value := range l.config.Headers {
		r.Header.Set(name, strings.TrimSpace(l.env.Secret("headers."+name, value)))
	}
}

// RoundTrip asks the server's own host for a token. A header may choose the realm, as in Polaris.
func (l *Login) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	l.addHeaders(r)
	return l.transport.RoundTrip(r)
}

// Forget drops what the server has refused. It tells whether the next login may differ.
func (l *Login) Forget() bool {
	l.token.Drop()
	l.keys.Drop()
	return l.config.OAuth != nil || l.config.SigV4 != nil
}

func (l *Login) fetchToken(ctx context.Context) (string, time.Time, error) {
	o := l.config.OAuth
	ask := setting.OAuth{
		TokenURL: o.TokenURL, ClientID: o.ClientID, Scopes: o.Scopes, Audience: o.Audience, CA: o.CA,
		ClientSecret: l.secret("oauth.clientSecret", o.ClientSecret),
	}
	if u, err := url.Parse(ask.TokenURL); err == nil && strings.HasPrefix(l.server+"/", u.Scheme+"://"+u.Host+"/") {
		ctx = context.WithValue(ctx, oauth2.HTTPClient, &http.Client{Transport: l})
	}
	return kafkaauth.ClientToken(ctx, &ask)
}

func (l *Login) fetchKeys(ctx context.Context) (aws.Credentials, time.Time, error) {
	s := l.config.signing(l.server)
	s.SecretKey = l.secret("sigv4.secretKey", s.SecretKey)
	s.SessionToken = l.secret("sigv4.sessionToken", s.SessionToken)
	provider, err := kafkaauth.AWSCredentials(ctx, &s.AWS)
	if err != nil {
		return aws.Credentials{}, time.Time{}, err
	}
	keys, err := provider.Retrieve(ctx)
	return keys, keys.Expires, err
}

func (l *Login) secret(key string, loaded setting.Secret) setting.Secret {
	return setting.Secret(l.env.Secret(key, loaded))
}

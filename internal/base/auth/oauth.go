package auth

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"forebay/internal/base/httpclient"
	"forebay/internal/base/setting"
)

const (
	// FetchTimeout bounds the time to fetch one token. It is below the receiver's limit for a
	// query, so that the status names the token server and not the broker.
	FetchTimeout = 8 * time.Second
	// fileLife is how long a file's token counts as valid, so that logins still work while a
	// writer has briefly emptied the file.
	fileLife = time.Minute
)

// OAuthToken gets one token from o.TokenURL or o.TokenFile. expires is zero if it is unknown. With
// a nil transport, it makes a connection of its own, which trusts o.CA.
//
// The token may be any text that is valid in an HTTP header. Some servers issue tokens outside the
// grammar of RFC 6750, for example with a "!".
func OAuthToken(ctx context.Context, o *setting.OAuth, transport http.RoundTripper) (token string, expires time.Time, err error) {
	if o.TokenFile != "" {
		token, expires, err = readToken(o.TokenFile)
	} else {
		token, expires, err = requestToken(ctx, o, transport)
	}
	if err == nil {
		err = checkHeaderValue(token)
	}
	if err != nil {
		return "", time.Time{}, TokenError(Origin(o), err)
	}
	return token, expires, nil
}

func checkHeaderValue(token string) error {
	isControl := func(r rune) bool { return (r < ' ' && r != '\t') || r == '\x7f' }
	switch {
	case token == "":
		return errors.New("the token is empty")
	case strings.ContainsFunc(token, isControl):
		return errors.New("the token contains a line break or another control character; provide exactly one token, on one line")
	}
	return nil
}

// TokenError does not wrap the cause, because a client would blame a network error on its server.
func TokenError(origin string, cause error) error {
	return fmt.Errorf("obtaining a token from %s: %s", origin, cause.Error())
}

// Origin names the source of tokens for a message.
func Origin(o *setting.OAuth) string {
	if o.TokenFile != "" {
		return "the file " + o.TokenFile
	}
	address, _, _ := strings.Cut(o.TokenURL, "?")
	return address
}

// CheckOAuth reads the authorities of the token server. A nil table is fine.
func CheckOAuth(o *setting.OAuth) error {
	if o == nil {
		return nil
	}
	_, err := LoadTLS(&setting.ClientTLS{CA: o.CA})
	return err
}

func readToken(path string) (string, time.Time, error) {
	content, err := ReadFile(path)
	text := strings.TrimSpace(strings.TrimPrefix(string(content), "\ufeff"))
	return strings.TrimPrefix(text, "Bearer "), time.Now().Add(fileLife), err
}

// requestToken asks the token server, with the client's credentials.
func requestToken(ctx context.Context, o *setting.OAuth, transport http.RoundTripper) (string, time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, FetchTimeout)
	defer cancel()
	if transport == nil {
		trusted, err := LoadTLS(&setting.ClientTLS{CA: o.CA})
		if err != nil {
			return "", time.Time{}, err
		}
		own := httpclient.New(httpclient.Config{TLS: trusted, DialTimeout: FetchTimeout, IdleTimeout: time.Second, Gzip: true})
		defer own.Close()
		transport = own
	}
	client := &http.Client{
		Transport: transport,
		// A redirect could carry the secret to another host.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	grant := clientcredentials.Config{
		TokenURL: o.TokenURL, ClientID: o.ClientID, ClientSecret: string(o.ClientSecret), Scopes: o.Scopes,
	}
	if o.Audience != "" {
		grant.EndpointParams = url.Values{"audience": {o.Audience}}
	}
	got, err := grant.Token(context.WithValue(ctx, oauth2.HTTPClient, client))
	if err != nil {
		return "", time.Time{}, explainRequest(err, o)
	}
	return got.AccessToken, got.Expiry, nil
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
	return fmt.Errorf("the server responded with %.300s. Check tokenURL, clientID, clientSecret and scopes", strings.Join(said, " "))
}

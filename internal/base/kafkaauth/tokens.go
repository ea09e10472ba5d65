package kafkaauth

import (
	"context"
	"errors"
	"reflect"
	"regexp"
	"time"

	"forebay/internal/base/auth"
	"forebay/internal/base/setting"
)

// maxUnconfirmed is how long logins may go without a success before their token is replaced.
// franz-go does not tell a mechanism of each refusal.
const maxUnconfirmed = time.Minute

// saslToken is the form of token that a broker can parse (RFC 7628, section 3.1).
var saslToken = regexp.MustCompile(`^[A-Za-z0-9._~+/-]+=*$`)

var errTokenForm = errors.New("a token for Kafka may contain only letters, digits, the characters -._~+/ and trailing =; " +
	"provide exactly one such token, without JSON or quotes around it")

// token returns the token for a login. Changed settings begin with an empty cache.
func (l *Login) token(ctx context.Context, s *setting.SASL) (string, error) {
	l.mu.Lock()
	if !reflect.DeepEqual(s, l.tokensOf) {
		l.tokens, l.tokensOf = new(auth.Cache[string]), s
	}
	tokens := l.tokens
	l.mu.Unlock()
	if s.OAuth != nil && s.OAuth.TokenFile != "" {
		tokens.MarkStale()
	}
	return tokens.Get(ctx, func(ctx context.Context) (string, time.Time, error) { return fetch(ctx, s) })
}

// Refused reports that a broker has refused a login. The next one gets a new token.
func (l *Login) Refused() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.tokens.MarkStale()
}

// noteAttempt counts logins as refused if none has succeeded for maxUnconfirmed.
func (l *Login) noteAttempt() {
	since := l.unconfirmed.Load()
	if since != nil && time.Since(*since) < maxUnconfirmed {
		return
	}
	first := l.unconfirmed.CompareAndSwap(since, new(time.Now()))
	if first && since != nil {
		l.Refused()
	}
}

func fetch(ctx context.Context, s *setting.SASL) (string, time.Time, error) {
	if s.Mechanism == setting.AWSMSKIAM {
		token, expires, err := signForMSK(ctx, s.AWS)
		if err != nil {
			err = auth.TokenError(origin(s), err)
		}
		return token, expires, err
	}
	token, expires, err := auth.OAuthToken(ctx, s.OAuth, nil)
	if err == nil && !saslToken.MatchString(token) {
		return "", time.Time{}, auth.TokenError(origin(s), errTokenForm)
	}
	if expires.IsZero() {
		// The broker knows the expiry, and a renewed session needs a later one.
		expires = time.Now().Add(auth.MinReuse)
	}
	return token, expires, err
}

// origin names the source of tokens for a message.
func origin(s *setting.SASL) string {
	if s.Mechanism == setting.AWSMSKIAM {
		return "the AWS MSK IAM signer"
	}
	return auth.Origin(s.OAuth)
}

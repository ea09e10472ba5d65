// Package kafkaauth authenticates to Kafka brokers with SASL and TLS. It supports both the franz-go
// and sarama client libraries, and is used by the receiver and the Kafka sink.
//
// The package fetches the current settings and rereads their files each time it authenticates, so a
// changed secret, token, keytab or certificate takes effect without a restart. Both libraries
// reauthenticate before a broker's session expires (KIP-368). Error messages never contain secrets.
// All types and functions are safe for concurrent use.
package kafkaauth

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"forebay/internal/base/auth"
	"forebay/internal/base/auth/krb"
	"forebay/internal/base/setting"
)

// Login is the SASL login of one client. It is a [sasl.Mechanism] for franz-go.
// [Login.Configure] gives it to sarama.
type Login struct {
	current func() *setting.SASL
	last    atomic.Pointer[setting.SASL]
	// unconfirmed is when franz-go first sent a token since a broker last accepted one, or nil.
	unconfirmed atomic.Pointer[time.Time]

	mu       sync.Mutex
	tokens   *auth.Cache[string]
	tokensOf *setting.SASL
}

// NewLogin returns nil if current returns nil now, which means that the client does not use SASL.
// The function current must return valid settings with the latest secrets. It is called for each
// login, from any goroutine. If it returns nil later, the last settings stay in use.
func NewLogin(current func() *setting.SASL) *Login {
	first := current()
	if first == nil {
		return nil
	}
	l := &Login{current: current, tokens: new(auth.Cache[string])}
	l.last.Store(first)
	return l
}

func (l *Login) settings() *setting.SASL {
	if s := l.current(); s != nil {
		l.last.Store(s)
	}
	return l.last.Load()
}

// Name returns the mechanism as the brokers know it.
func (l *Login) Name() string { return wireName(l.settings()) }

func wireName(s *setting.SASL) string {
	if s.Mechanism == setting.AWSMSKIAM {
		return setting.OAuthBearer // MSK takes the signed request as a token
	}
	return s.Mechanism
}

// Expires reports whether the login uses tokens or tickets. If a broker refuses one of those, the
// next may work although nobody has changed the settings.
func (l *Login) Expires() bool {
	name := l.Name()
	return name == setting.OAuthBearer || name == setting.GSSAPI
}

// Authenticate begins a login at the broker with this address. User and password are sent
// unchanged, as Kafka expects.
func (l *Login) Authenticate(ctx context.Context, address string) (sasl.Session, []byte, error) {
	s := l.settings()
	user, password := s.User, string(s.Password)
	switch wireName(s) {
	case setting.ScramSHA256:
		return scram.Auth{User: user, Pass: password}.AsSha256Mechanism().Authenticate(ctx, address)
	case setting.ScramSHA512:
		return scram.Auth{User: user, Pass: password}.AsSha512Mechanism().Authenticate(ctx, address)
	case setting.GSSAPI:
		return beginKerberos(ctx, s, address)
	case setting.OAuthBearer:
		l.noteAttempt()
		token, err := l.token(ctx, s)
		if err != nil {
			return nil, nil, err
		}
		bearer := oauth.Auth{Token: token, Extensions: extensions(s)}
		_, first, err := bearer.AsMechanism().Authenticate(ctx, address)
		return bearerSession{l, origin(s)}, first, err
	}
	return plain.Auth{User: user, Pass: password}.AsMechanism().Authenticate(ctx, address)
}

func extensions(s *setting.SASL) map[string]string {
	if s.OAuth == nil {
		return nil
	}
	return s.OAuth.Extensions
}

// bearerSession reads the broker's answer to a token. The library's session drops the reason of a
// refusal.
type bearerSession struct {
	login  *Login
	origin string
}

func (b bearerSession) Challenge(answer []byte) (bool, []byte, error) {
	if len(answer) > 0 {
		return false, nil, fmt.Errorf("the broker rejected the token from %s: %.200s. Check the token's expiry, audience and issuer; the broker's log shows the reason",
			b.origin, answer)
	}
	b.login.unconfirmed.Store(nil)
	return true, nil, nil
}

// Configure sets up one connection of sarama. ctx must last as long as the connection, because
// sarama asks for a token again when the broker's session expires.
func (l *Login) Configure(ctx context.Context, c *sarama.Config) error {
	s := l.settings()
	to := &c.Net.SASL
	to.Enable, to.Mechanism = true, sarama.SASLMechanism(wireName(s))
	to.User, to.Password = s.User, string(s.Password)
	switch wireName(s) {
	case setting.ScramSHA256, setting.ScramSHA512:
		to.SCRAMClientGeneratorFunc = newSCRAM(s.Mechanism)
	case setting.GSSAPI:
		p, err := krb.Load(s, defaultService)
		if err != nil {
			return err
		}
		to.GSSAPI = forSarama(p)
	case setting.OAuthBearer:
		to.TokenProvider = tokenProvider(func() (*sarama.AccessToken, error) {
			now := l.settings()
			if wireName(now) != setting.OAuthBearer {
				return nil, fmt.Errorf("the SASL mechanism has changed to %s", now.Mechanism)
			}
			token, err := l.token(ctx, now)
			return &sarama.AccessToken{Token: token, Extensions: extensions(now)}, err
		})
	}
	return nil
}

type tokenProvider func() (*sarama.AccessToken, error)

func (p tokenProvider) Token() (*sarama.AccessToken, error) { return p() }

// Check reads the files that the settings name, and contacts nobody. It leaves out a token file,
// because the program that writes it may start later. A nil table is fine.
func Check(s *setting.SASL) error {
	var err error
	switch {
	case s == nil:
	case s.Mechanism == setting.GSSAPI:
		_, err = krb.Load(s, defaultService)
	case s.OAuth != nil:
		err = auth.CheckOAuth(s.OAuth)
	}
	return err
}

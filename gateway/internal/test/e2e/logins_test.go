package e2e_test

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/oauth2/clientcredentials"

	"forebay/internal/base/retry"
	"forebay/internal/test/await"
	"forebay/internal/test/realkafka"
	"forebay/internal/test/testserver"
)

// tokenLife is short, so that each connection has to log in again during a test.
const tokenLife = 5 * time.Second

// logins is one broker with a listener for mutual TLS, one for tokens and one for Kerberos.
type logins struct {
	cluster *realkafka.Cluster
	tokens  *testserver.Server
	kdc     *testserver.KDC
}

func newLogins(t *testing.T) *logins {
	t.Helper()
	l := &logins{tokens: testserver.Tokens(t, tokenLife), kdc: testserver.Kerberos(t)}
	const service, oauth = "kafka/127.0.0.1", "org.apache.kafka.common.security.oauthbearer."
	l.kdc.AddUser(service, "unused")
	keys := "http://" + l.tokens.Addr + "/jwks"
	l.cluster = realkafka.Start(t, realkafka.Options{
		MutualTLS: true, Listeners: []string{"TOKENS:SASL_PLAINTEXT", "KERBEROS:SASL_PLAINTEXT"},
		Java: []string{"-Djava.security.krb5.conf=" + l.kdc.Config, "-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=" + keys},
		Set: []string{
			fmt.Sprint("connections.max.reauth.ms=", tokenLife.Milliseconds()),
			"listener.name.tokens.sasl.enabled.mechanisms=OAUTHBEARER",
			"listener.name.tokens.oauthbearer.sasl.jaas.config=" + oauth + "OAuthBearerLoginModule required;",
			"listener.name.tokens.oauthbearer.sasl.server.callback.handler.class=" + oauth + "OAuthBearerValidatorCallbackHandler",
			// With its default validator, this broker takes a token for any audience.
			"sasl.oauthbearer.jwt.validator.class=" + oauth + "BrokerJwtValidator",
			"sasl.oauthbearer.jwks.endpoint.url=" + keys,
			"sasl.oauthbearer.expected.audience=kafka", "sasl.oauthbearer.allow.unverified.issuer=true",
			"sasl.oauthbearer.clock.skew.seconds=0",
			"listener.name.kerberos.sasl.enabled.mechanisms=GSSAPI",
			"sasl.kerberos.service.name=kafka",
			fmt.Sprintf("listener.name.kerberos.gssapi.sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true isInitiator=false keyTab=%q principal=%q;",
				l.kdc.Keytab(service), service+"@"+testserver.Realm),
		},
	})
	return l
}

// replace replaces a file's content atomically, as a secrets manager does.
func replace(t *testing.T, path string, content []byte) {
	t.Helper()
	err := os.WriteFile(path+".new", content, 0o600)
	if err == nil {
		err = os.Rename(path+".new", path)
	}
	if err != nil {
		t.Error(err)
	}
}

func replaceBy(t *testing.T, path, source string) {
	t.Helper()
	content, err := os.ReadFile(source)
	if err != nil {
		t.Fatal(err)
	}
	replace(t, path, content)
}

// A login is one way to log in. It begins with credentials that do not work.
type login struct {
	address string
	toml    string // the tables tls and sasl
	refusal string // what the gateway says of the first credentials
	mend    func() // replaces their files
	secrets []string
}

// check runs a gateway whose receiver and Kafka sink both log in this way. The gateway is never
// restarted. The receiver's commits show that sarama has logged in. The records show that franz-go
// has logged in.
func (l *logins) check(t *testing.T, how login) {
	t.Helper()
	b := newBroker(t, l.cluster)
	in, out := b.topic("in", 2), b.topic("out", 1)
	s := b.settings(in)
	s.brokers, s.kafka, s.files = []string{how.address}, how.toml, filepath.Join(t.TempDir(), "files")
	s.sinks = fileSink("files", s.files, "") +
		fmt.Sprintf("[sinks.copy]\nbackoff.max = \"1s\"\n[sinks.copy.kafka]\nbrokers = [%q]\ntopic = %q\n%s", how.address, out, how.toml)
	g := newGateway(t, s)
	g.start()
	g.unready(how.refusal)
	how.mend()
	g.ready(time.Minute)
	p, o, sent := b.producer(in, 17), newOracle(g, b, in), int64(0)
	// The last round begins when all the first tokens and sessions have expired.
	for expired, last := time.Now().Add(tokenLife+time.Second), false; !last; {
		last = time.Now().After(expired)
		p.send(t.Context(), 50, mixed)
		sent += 50
		o.delivered(time.Minute)
		await.That(t, "the Kafka sink to have all", func() bool {
			copied := b.view(out)
			copied.update()
			return int64(copied.got.count()) == sent
		}, g.show)
	}
	for _, secret := range how.secrets {
		if strings.Contains(g.log()+g.show(), secret) {
			t.Errorf("the gateway shows the secret %q", secret)
		}
	}
	g.stop()
}

// Each way to log in works on a real broker, and takes up renewed files without a restart.
func TestLogins(t *testing.T) {
	l := newLogins(t)
	for name, prepare := range map[string]func(t *testing.T, file string) login{
		"client credentials": l.clientCredentials, "token file": l.tokenFile,
		"keytab": l.keytab, "Kerberos password": l.kerberosPassword, "mutual TLS": l.mutualTLS,
	} {
		how := prepare(t, filepath.Join(t.TempDir(), "secret"))
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l.check(t, how)
		})
	}
}

func (l *logins) clientCredentials(t *testing.T, file string) login {
	replace(t, file, []byte("outdated-secret"))
	return login{
		address: l.cluster.Listener(0), refusal: "invalid_client", secrets: []string{"outdated-secret", testserver.ClientSecret, "eyJ"},
		toml: fmt.Sprintf(`sasl.mechanism = "OAUTHBEARER"
sasl.oauth = { tokenURL = "http://%s/token", clientID = %q, clientSecret = "${file:%s}", scopes = ["read"], audience = "kafka" }
`, l.tokens.Addr, testserver.ClientID, file),
		mend: func() { replace(t, file, []byte(testserver.ClientSecret)) },
	}
}

// tokenFile keeps a file renewed, as a sidecar does. The first tokens are for another audience.
func (l *logins) tokenFile(t *testing.T, file string) login {
	mended, done := make(chan struct{}), make(chan struct{})
	renew := func(ctx context.Context) {
		audience := "another"
		select {
		case <-mended:
			audience = "kafka"
		default:
		}
		grant := clientcredentials.Config{
			TokenURL: "http://" + l.tokens.Addr + "/token", ClientID: testserver.ClientID,
			ClientSecret: testserver.ClientSecret, EndpointParams: url.Values{"audience": {audience}},
		}
		if token, err := grant.Token(ctx); err == nil {
			replace(t, file, []byte(token.AccessToken+"\r\n"))
		}
	}
	go func() {
		defer close(done)
		for ctx := t.Context(); retry.Sleep(ctx, tokenLife/10) == nil; {
			renew(ctx)
		}
	}()
	t.Cleanup(func() { <-done })
	return login{
		address: l.cluster.Listener(0), refusal: "the broker rejected the token from the file", secrets: []string{"eyJ"},
		toml: fmt.Sprintf("sasl = { mechanism = \"OAUTHBEARER\", oauth = { tokenFile = %q } }\n", file),
		mend: func() { close(mended) },
	}
}

func (l *logins) keytab(t *testing.T, file string) login {
	const user = "forebay/gateway"
	l.kdc.AddUser(user, "unused")
	replaceBy(t, file, l.kdc.Keytab(user))
	renewed := l.kdc.Keytab(user)
	// The broker's default rule takes the first part of a principal in its own realm.
	return login{
		address: l.cluster.Listener(1), refusal: "requesting a Kerberos ticket as " + user,
		toml: fmt.Sprintf("sasl = { mechanism = \"GSSAPI\", user = \"%s@%s\", kerberos = { keytab = %q, config = %q } }\n",
			user, testserver.Realm, file, l.kdc.Config),
		mend: func() { replaceBy(t, file, renewed) },
	}
}

func (l *logins) kerberosPassword(t *testing.T, file string) login {
	const password = "alices-password"
	l.kdc.AddUser("alice", password)
	replace(t, file, []byte("outdated-password"))
	return login{
		address: l.cluster.Listener(1), refusal: "KDC_ERR_PREAUTH_FAILED", secrets: []string{password, "outdated-password"},
		toml: fmt.Sprintf("sasl = { mechanism = \"GSSAPI\", user = \"alice\", password = \"${file:%s}\", kerberos = { config = %q } }\n",
			file, l.kdc.Config),
		mend: func() { replace(t, file, []byte(password)) },
	}
}

// mutualTLS begins with the files of another authority. All three have to be read again.
func (l *logins) mutualTLS(t *testing.T, dir string) login {
	realkafka.MakeCertificates(t, dir)
	ca, cert, key := filepath.Join(dir, "ca.crt"), filepath.Join(dir, "client.crt"), filepath.Join(dir, "client.key")
	return login{
		address: l.cluster.Brokers()[0], refusal: "certificate signed by unknown authority",
		toml: fmt.Sprintf("tls = { ca = %q, cert = %q, key = %q }\n", ca, cert, key),
		mend: func() {
			replaceBy(t, ca, l.cluster.CA())
			replaceBy(t, cert, l.cluster.ClientCert())
			replaceBy(t, key, l.cluster.ClientKey())
		},
	}
}

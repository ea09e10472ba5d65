package receiver

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"math/big"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"forebay/internal/base/kafkaauth"
	"forebay/internal/base/setting"
)

// selfSigned makes a certificate for the loopback address.
func selfSigned(t *testing.T) (server, client *tls.Config) {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &private.PublicKey, private)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AddCert(cert)
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}}, MinVersion: tls.VersionTLS12},
		&tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12}
}

func TestTLSAndSASL(t *testing.T) {
	t.Parallel()
	server, client := selfSigned(t)
	k, err := kfake.NewCluster(
		kfake.NumBrokers(1), kfake.SeedTopics(1, "a"), kfake.EnableSASL(), kfake.TLS(server), kfake.GroupMinSessionTimeout(100*time.Millisecond),
		kfake.Superuser("PLAIN", "plain", "pw"), kfake.Superuser("SCRAM-SHA-256", "s256", "pw"), kfake.Superuser("SCRAM-SHA-512", "s512", "pw"), kfake.Superuser("SCRAM-SHA-256", "square", "5m²µ"),
		kfake.BrokerConfigs(map[string]string{"group.initial.rebalance.delay.ms": "0"}),
	)
	if err != nil {
		t.Fatal(err)
	}
	b := &broker{t: t, k: k}
	b.cl = b.client(kgo.DialTLSConfig(client), kgo.SASL(plain.Auth{User: "plain", Pass: "pw"}.AsMechanism()))
	b.adm = kadm.NewClient(b.cl)
	t.Cleanup(func() { b.cl.Close(); k.Close() })
	b.produce(numbered("a", 1, 0, 10)...)

	for _, c := range []struct {
		SASL
		problem string
	}{
		{SASL{"PLAIN", "plain", "pw"}, ""},
		{SASL{"SCRAM-SHA-256", "s256", "pw"}, ""},
		{SASL{"SCRAM-SHA-512", "s512", "pw"}, ""},
		{SASL{"SCRAM-SHA-256", "square", "5m²µ"}, ""}, // unchanged: SASLprep would give 5m2μ
		{SASL{"PLAIN", "plain", "wrong"}, "cannot reach any Kafka broker"},
		{SASL{"SCRAM-SHA-512", "s512", "wrong"}, "cannot reach any Kafka broker"},
	} {
		t.Run(c.Mechanism+" "+c.Password, func(t *testing.T) {
			cfg := b.config("a")
			cfg.TLS, cfg.SASL, cfg.Group = client, c.SASL, "g-"+c.Mechanism+c.User
			l := newMemLog(t)
			r := start(t, cfg, l)
			if c.problem == "" {
				l.await("records", func() bool { return l.total() == 10 })
				return
			}
			r.awaitStatus("the problem", func(s Status) bool { return strings.Contains(s.Problem, c.problem) })
		})
	}

	for _, old := range []SASL{{"PLAIN", "plain", "old"}, {"SCRAM-SHA-256", "s256", "old"}, {"SCRAM-SHA-512", "s512", "old"}} {
		t.Run(old.Mechanism+" with a password that changes", func(t *testing.T) {
			var password atomic.Value
			password.Store(old.Password)
			cfg := b.config("a")
			cfg.TLS, cfg.Group = client, "changes-"+old.Mechanism
			cfg.Login = kafkaauth.NewLogin(func() *setting.SASL {
				current := setting.Secret(password.Load().(string))
				return &setting.SASL{Mechanism: old.Mechanism, User: old.User, Password: current}
			})
			l := newMemLog(t)
			r := start(t, cfg, l)
			r.awaitStatus("the problem", func(s Status) bool { return strings.Contains(s.Problem, "cannot reach any Kafka broker") })
			password.Store("pw")
			l.await("records", func() bool { return l.total() == 10 })
		})
	}
}

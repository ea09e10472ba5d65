package peer

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"log/slog"
	"math/big"
	"net/url"
	"os"
	"path/filepath"
	"testing"
	"time"

	"forebay/internal/test/await"
)

// authority signs test certificates.
type authority struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
	pem  []byte
}

func newAuthority(t testing.TB) *authority {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "test CA"}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour), KeyUsage: x509.KeyUsageCertSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return &authority{cert: cert, key: key, pem: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})}
}

// issue writes a certificate, its key and the CA's certificate into dir.
func (a *authority) issue(t testing.TB, dir string, change func(*x509.Certificate)) *TLSFiles {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	serial, err := rand.Int(rand.Reader, big.NewInt(1<<62))
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: serial, Subject: pkix.Name{CommonName: "node"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	change(template)
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, &key.PublicKey, a.key)
	if err != nil {
		t.Fatal(err)
	}
	keyDER, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	files := &TLSFiles{
		Cert: filepath.Join(dir, "node.crt"), Key: filepath.Join(dir, "node.key"),
		CA: filepath.Join(dir, "ca.crt"),
	}
	place(t, files.Cert, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	place(t, files.Key, pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: keyDER}))
	place(t, files.CA, a.pem)
	return files
}

// place replaces a file by rename, as certificate rotation does.
func place(t testing.TB, path string, data []byte) {
	t.Helper()
	if err := os.WriteFile(path+".new", data, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(path+".new", path); err != nil {
		t.Fatal(err)
	}
}

func named(names ...string) func(*x509.Certificate) {
	return func(c *x509.Certificate) { c.DNSNames = names }
}

func withTLS(files *TLSFiles) func(*Config) { return func(c *Config) { c.TLS = files } }

func TestMutualTLS(t *testing.T) {
	ca := newAuthority(t)
	uri := func(c *x509.Certificate) {
		c.URIs = []*url.URL{{Scheme: "forebay", Host: "g", Path: "/n_2"}}
		c.DNSNames = []string{"elsewhere"}
	}
	n1 := openHub(t, "n1", withTLS(ca.issue(t, t.TempDir(), named("other", "N1"))))
	n2 := openHub(t, "n_2", withTLS(ca.issue(t, t.TempDir(), uri)))
	connectAll(n1, n2)
	await.That(t, "they are reachable", func() bool { return n1.status("n_2").Reachable && n2.status("n1").Reachable })
	if n := len(n1.Rejections()) + len(n2.Rejections()); n != 0 {
		t.Errorf("rejections %+v %+v", n1.Rejections(), n2.Rejections())
	}
}

// A node with a bad certificate is refused, and both sides learn the reason.
func TestCertificatesThatAreNoGood(t *testing.T) {
	ca := newAuthority(t)
	good := func(t *testing.T) *TLSFiles { return ca.issue(t, t.TempDir(), named("n2")) }
	for _, tc := range []struct {
		name  string
		files func(*testing.T) *TLSFiles
		code  Code
		words string
	}{
		{name: "a name of another node", code: CodeName, words: `the certificate of node n2 is issued for n3, but its subject alternative names must include the DNS name "n2" or the URI "forebay://g/n2"`, files: func(t *testing.T) *TLSFiles {
			return ca.issue(t, t.TempDir(), named("n3"))
		}},
		{name: "a wildcard", code: CodeName, words: `the certificate of node n2 is issued for *`, files: func(t *testing.T) *TLSFiles {
			return ca.issue(t, t.TempDir(), named("*"))
		}},
		{name: "no names", code: CodeName, words: `the certificate of node n2 is issued for no DNS name or URI`, files: func(t *testing.T) *TLSFiles {
			return ca.issue(t, t.TempDir(), named())
		}},
		{name: "the URI of another gateway", code: CodeName, words: `is issued for forebay://other/n2`, files: func(t *testing.T) *TLSFiles {
			return ca.issue(t, t.TempDir(), func(c *x509.Certificate) {
				c.URIs = []*url.URL{{Scheme: "forebay", Host: "other", Path: "/n2"}}
			})
		}},
		{name: "signed by another CA", code: CodeTLS, words: "the certificate (CN=node, serial", files: func(t *testing.T) *TLSFiles {
			files := good(t)
			foreign := newAuthority(t).issue(t, t.TempDir(), named("n2"))
			return &TLSFiles{Cert: foreign.Cert, Key: foreign.Key, CA: files.CA}
		}},
		{name: "trusting another CA", code: CodeTLS, words: "the certificate (CN=node, serial", files: func(t *testing.T) *TLSFiles {
			files := good(t)
			place(t, files.CA, newAuthority(t).pem)
			return files
		}},
		{name: "expired", code: CodeTLS, words: "the certificate (CN=node, serial", files: func(t *testing.T) *TLSFiles {
			return ca.issue(t, t.TempDir(), func(c *x509.Certificate) {
				c.DNSNames, c.NotAfter = []string{"n2"}, time.Now().Add(-time.Minute)
			})
		}},
		{name: "for servers only", code: CodeTLS, words: "incompatible key usage", files: func(t *testing.T) *TLSFiles {
			return ca.issue(t, t.TempDir(), func(c *x509.Certificate) {
				c.DNSNames, c.ExtKeyUsage = []string{"n2"}, c.ExtKeyUsage[:1]
			})
		}},
		{name: "no TLS", code: CodeTLS, words: "TLS", files: func(*testing.T) *TLSFiles { return nil }},
	} {
		t.Run(tc.name, func(t *testing.T) {
			n1 := openHub(t, "n1", withTLS(ca.issue(t, t.TempDir(), named("n1"))))
			n2 := openHub(t, "n2", withTLS(tc.files(t)))
			n1.SetPeer("n2", "127.0.0.1:1") // before n2 dials, or n1 refuses it as unknown
			n2.SetPeer("n1", n1.Addr().String())
			await.That(t, "n2 knows why", func() bool { r := n2.status("n1").Refusal; return r != nil })
			await.That(t, "n1 says why", func() bool { return n1.log.count("peer connection rejected", "reason="+tc.code.String()) > 0 })
			if r := n2.status("n1").Refusal; r.Code != tc.code {
				t.Errorf("n2 knows %+v, want %s", r, tc.code)
			}
			mustFail(t, n2.status("n1").Refusal, tc.words)
			await.That(t, "n2 tries again", func() bool { return n1.Rejections()[0].Times > 2 })
			if n := n1.log.count("peer connection rejected"); n != 1 {
				t.Errorf("n1 says it %d times:\n%s", n, n1.log)
			}
		})
	}
}

// The other direction: a node with TLS calls a node without.
func TestTLSMeetsNone(t *testing.T) {
	n1 := openHub(t, "n1", withTLS(newAuthority(t).issue(t, t.TempDir(), named("n1"))))
	n2 := openHub(t, "n2", nil)
	n1.SetPeer("n2", n2.Addr().String())
	await.That(t, "n1 knows why", func() bool { r := n1.status("n2").Refusal; return r != nil && r.Code == CodeTLS })
	mustFail(t, n1.status("n2").Refusal, "the other node does not use TLS")
	await.That(t, "n2 noticed", func() bool { return n2.log.count("handshake failed on an incoming connection") == 1 })
}

func TestCertificatesAreSwappedWithoutRestart(t *testing.T) {
	ca := newAuthority(t)
	dir := t.TempDir()
	files := ca.issue(t, dir, named("n3"))
	n1 := openHub(t, "n1", withTLS(ca.issue(t, t.TempDir(), named("n1"))))
	n2 := openHub(t, "n2", withTLS(files))
	connectAll(n1, n2)
	await.That(t, "it is refused", func() bool { r := n2.status("n1").Refusal; return r != nil && r.Code == CodeName })

	ca.issue(t, dir, named("n2"))
	await.That(t, "it is welcome", func() bool { return n2.status("n1").Reachable && n1.status("n2").Reachable })

	// A pair that does not load changes nothing, and is logged once.
	place(t, files.Key, []byte("rubbish"))
	await.That(t, "it is said", func() bool {
		return n2.log.count("cannot use the new cluster TLS certificates", "failed to find any PEM data") == 1
	})
	since := n1.status("n2").Contact
	await.That(t, "it goes on", func() bool { return n1.status("n2").Contact.Sub(since) > 200*time.Millisecond })
	if !n2.status("n1").Reachable {
		t.Errorf("status %+v", n2.status("n1"))
	}
	if n := n2.log.count("cannot use the new cluster TLS certificates", "failed to find any PEM data"); n != 1 {
		t.Errorf("said %d times:\n%s", n, n2.log)
	}
	if err := os.Remove(files.CA); err != nil {
		t.Fatal(err)
	}
	await.That(t, "that is said too", func() bool {
		return n2.log.count("cannot use the new cluster TLS certificates", "ca.crt") == 1
	})

	since = n1.status("n2").Contact
	await.That(t, "it goes on", func() bool { return n1.status("n2").Contact.Sub(since) > 200*time.Millisecond })
	if n := n2.log.count("cannot use the new cluster TLS certificates", "ca.crt"); n != 1 {
		t.Errorf("that is said %d times:\n%s", n, n2.log)
	}

	// The CA changes on both nodes. They refuse each other while only one has the new CA.
	other := newAuthority(t)
	other.issue(t, dir, named("n2"))
	await.That(t, "it is not trusted", func() bool { r := n2.status("n1").Refusal; return r != nil && r.Code == CodeTLS })
	other.issue(t, filepath.Dir(n1.cfg.TLS.CA), named("n1"))
	await.That(t, "it is welcome again", func() bool { return n2.status("n1").Reachable && n1.status("n2").Reachable })
}

// A good certificate stays in use while peers would refuse its replacement.
func TestAGoodCertificateStays(t *testing.T) {
	ca := newAuthority(t)
	now := time.Now()
	for name, tc := range map[string]struct {
		by     *authority
		change func(*x509.Certificate)
		words  string
	}{
		"of another node":  {ca, named("n2"), "the certificate of node n1 is issued for n2"},
		"of an unknown CA": {newAuthority(t), named("n1"), "unknown authority"},
		"expired": {ca, func(c *x509.Certificate) {
			c.DNSNames, c.NotAfter = []string{"n1"},
				now.Add(-time.Minute)
		}, "expired"},
		"for servers only": {ca, func(c *x509.Certificate) {
			c.DNSNames, c.ExtKeyUsage = []string{"n1"},
				c.ExtKeyUsage[:1]
		}, "usage"},
		"not yet in effect": {ca, func(c *x509.Certificate) {
			c.DNSNames, c.NotBefore = []string{"n1"},
				now.Add(time.Minute)
		}, "not yet valid"},
	} {
		t.Run(name, func(t *testing.T) {
			dir, log := t.TempDir(), &lines{}
			files := ca.issue(t, dir, named("n1"))
			clock := now
			k, err := openKeyring(Config{
				TLS: files, Gateway: "g", ID: Identity{Node: "n1"}, Logger: slog.New(slog.NewTextHandler(log, nil)),
				Clock: func() time.Time { return clock },
			}, func(time.Time) {})
			if err != nil {
				t.Fatal(err)
			}
			good := k.get()
			tc.by.issue(t, dir, tc.change)
			place(t, files.CA, ca.pem)
			for range 3 {
				if k.get() != good {
					t.Fatal("it was given up")
				}
			}
			if n := log.count("cannot use the new cluster TLS certificates; keeping the previous ones", tc.words); n != 1 {
				t.Errorf("said %d times:\n%s", n, log)
			}
			clock = now.Add(2 * time.Minute)
			if name == "not yet in effect" && k.get() == good {
				t.Error("it is in effect now, and not used")
			}
			ca.issue(t, dir, named("n1"))
			if k.get() == good {
				t.Error("a good one is not taken")
			}
		})
	}
}

func TestCertificatesMustBeInOrderAtFirst(t *testing.T) {
	ca := newAuthority(t)
	for name, tc := range map[string]struct {
		spoil func(*TLSFiles)
		want  string
	}{
		"no certificate": {func(f *TLSFiles) { f.Cert += "x" }, "node.crtx"},
		"a wrong key": {func(f *TLSFiles) {
			f.Key = ca.issue(t, t.TempDir(), named("n1")).Key
		}, "reading the certificate"},
		"an empty CA": {func(f *TLSFiles) { place(t, f.CA, nil) }, "the file contains no PEM certificate"},
	} {
		t.Run(name, func(t *testing.T) {
			files := ca.issue(t, t.TempDir(), named("n1"))
			tc.spoil(files)
			l := listen(t)
			defer l.Close()
			_, err := Open(Config{
				ID: Identity{"n1", [16]byte{1}}, Gateway: "g", Listener: l, TLS: files,
				Describe: func() Description { return Description{} },
			})
			mustFail(t, err, tc.want)
		})
	}
}

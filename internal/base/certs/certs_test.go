package certs

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// signed makes an authority with a name, and a certificate from it.
func signed(t *testing.T, name string, leaf x509.Certificate, valid time.Duration) (*x509.CertPool, *x509.Certificate) {
	t.Helper()
	dir := t.TempDir()
	ca := must((&authority{}).issue(dir, "ca", &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, KeyUsage: x509.KeyUsageCertSign, IsCA: true, BasicConstraintsValid: true,
	}, time.Hour))
	return must(ReadAuthorities(filepath.Join(dir, "ca.crt"))), must(ca.issue(dir, "leaf", &leaf, valid)).cert
}

func TestWhichCertificatesAClientTrusts(t *testing.T) {
	// These are the fields that release 0.2 gave to a node and to its authority.
	const released = "forebay cluster"
	n1 := x509.Certificate{
		Subject: pkix.Name{CommonName: "n1"}, DNSNames: []string{"n1"}, KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}, BasicConstraintsValid: true,
	}
	ours, own := signed(t, released, n1, time.Hour)
	_, otherCluster := signed(t, released, n1, time.Hour)
	old, expired := signed(t, released, n1, -time.Minute)
	company, named := signed(t, "company", n1, time.Hour)
	mesh, byURI := signed(t, "mesh", x509.Certificate{URIs: []*url.URL{{Scheme: "forebay", Host: "g", Path: "/n1"}}}, time.Hour)
	for name, c := range map[string]struct {
		roots      *x509.CertPool
		leaf       *x509.Certificate
		host, node string
		want       bool
	}{
		"a node of 0.2 by its address":      {ours, own, "127.0.0.1", "", true},
		"the node that was named":           {ours, own, "127.0.0.1", "n1", true},
		"another node than was named":       {ours, own, "n1", "n2", false},
		"a node of another cluster":         {ours, otherCluster, "n1", "n1", false},
		"an expired one":                    {old, expired, "n1", "", false},
		"a company's, for this host":        {company, named, "n1", "", true},
		"a company's, for another host":     {company, named, "127.0.0.1", "", false},
		"a company's, for the named node":   {company, named, "127.0.0.1", "n1", true},
		"a URI of the named node":           {mesh, byURI, "127.0.0.1", "n1", true},
		"a URI, and no node has been named": {mesh, byURI, "127.0.0.1", "", false},
	} {
		err := Trusting(c.roots, c.host, c.node).VerifyConnection(tls.ConnectionState{PeerCertificates: []*x509.Certificate{c.leaf}})
		if (err == nil) != c.want {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestAServersCertificateFollowsItsFiles(t *testing.T) {
	dir, node := t.TempDir(), "n1"
	renew := func(valid time.Duration) {
		t.Helper()
		if err := Make(dir, []string{"n1", "n2"}, valid); err != nil {
			t.Fatal(err)
		}
	}
	renew(time.Hour)
	var log bytes.Buffer
	files := func() (cert, key string) { return filepath.Join(dir, node+".crt"), filepath.Join(dir, node+".key") }
	r := must(NewRenewing(files, slog.New(slog.NewTextHandler(&log, nil))))
	served := func() *x509.Certificate { return must(r.Get(nil)).Leaf }
	first := served()
	renew(2 * time.Hour)
	second := served()
	if second.Equal(first) {
		t.Error("a renewed certificate is not served")
	}
	if err := os.WriteFile(filepath.Join(dir, "n1.key"), []byte("half a key"), 0o600); err != nil {
		t.Fatal(err)
	}
	if after := []*x509.Certificate{served(), served()}; !after[1].Equal(second) || strings.Count(log.String(), "continuing with the previous one") != 1 {
		t.Errorf("with a bad key: %s", log.String())
	}
	renew(-time.Minute)
	if !served().Equal(second) {
		t.Error("an expired certificate replaced a good one")
	}
	renew(time.Hour)
	node = "n2"
	if served().Subject.CommonName != "n2" {
		t.Error("other paths are not followed")
	}
}

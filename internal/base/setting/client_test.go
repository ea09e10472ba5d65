package setting

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"os"
	"path/filepath"
	"testing"
)

// newPair returns a certificate and its key, as PEM.
func newPair(t *testing.T, serial int64) (cert, key []byte) {
	t.Helper()
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(serial)}
	if cert, err = x509.CreateCertificate(rand.Reader, template, template, public, private); err != nil {
		t.Fatal(err)
	}
	if key, err = x509.MarshalPKCS8PrivateKey(private); err != nil {
		t.Fatal(err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})
}

func TestARenewedCertificateIsUsedForTheNextConnection(t *testing.T) {
	dir := t.TempDir()
	table := &ClientTLS{Cert: filepath.Join(dir, "cert"), Key: filepath.Join(dir, "key")}
	write := func(path string, content []byte) {
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	cert, key := newPair(t, 1)
	write(table.Cert, cert)
	write(table.Key, key)
	loaded, err := table.Load()
	if err != nil {
		t.Fatal(err)
	}
	presents := func(serial int64) {
		t.Helper()
		pair, err := loaded.GetClientCertificate(&tls.CertificateRequestInfo{
			Version: tls.VersionTLS13, SignatureSchemes: []tls.SignatureScheme{tls.Ed25519},
		})
		if err != nil || pair.Leaf == nil || pair.Leaf.SerialNumber.Int64() != serial {
			t.Fatalf("certificate %d is not presented: %v", serial, err)
		}
	}
	for serial := int64(2); serial <= 3; serial++ {
		cert, key = newPair(t, serial)
		write(table.Cert, cert)
		presents(serial - 1) // the key is still the old one
		write(table.Key, key)
		presents(serial)
	}
}

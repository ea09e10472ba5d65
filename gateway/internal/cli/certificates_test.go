package cli

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"forebay/replicate/peer"
)

// certificates runs the command and gives its exit code and what it said.
func certificates(t *testing.T, args ...string) (int, string) {
	t.Helper()
	var out bytes.Buffer
	code := (&program{out: &out, err: &out}).run(t.Context(), append([]string{"operator", "certificates"}, args...))
	return code, out.String()
}

// Each certificate names its node. Certificates that are made later use the same authority.
func TestCertificatesNameTheirNode(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "certs")
	for _, nodes := range [][]string{{"n1", "n2"}, {"n1", "n4"}} {
		if code, said := certificates(t, append([]string{dir}, nodes...)...); code != exitOK {
			t.Fatalf("exit code %d: %s", code, said)
		}
	}
	at := func(name string) string { return filepath.Join(dir, name) }
	roots := x509.NewCertPool()
	authority, err := os.ReadFile(at("ca.crt"))
	if err != nil || !roots.AppendCertsFromPEM(authority) {
		t.Fatalf("no authority: %v", err)
	}
	for _, node := range []string{"n1", "n2", "n4"} {
		files := peer.TLSFiles{Cert: at(node + ".crt"), Key: at(node + ".key"), CA: at("ca.crt")}
		if err := files.Check("clicks", node); err != nil {
			t.Errorf("%s: %v", node, err)
		}
		if err := files.Check("clicks", "n3"); err == nil || !strings.Contains(err.Error(), "is issued for "+node) {
			t.Errorf("%s as n3: %v", node, err)
		}
		text, err := os.ReadFile(files.Cert)
		if err != nil {
			t.Fatal(err)
		}
		block, _ := pem.Decode(text)
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			t.Fatal(err)
		}
		for _, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
			if _, err := cert.Verify(x509.VerifyOptions{Roots: roots, KeyUsages: []x509.ExtKeyUsage{usage}}); err != nil {
				t.Errorf("%s, usage %d: %v", node, usage, err)
			}
		}
		if info, err := os.Stat(files.Key); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("the key of %s: %v, %v", node, info, err)
		}
	}
}

// An authority that has lost its key is not replaced, because the nodes trust its certificate.
func TestHalfAnAuthorityIsNotReplaced(t *testing.T) {
	dir := t.TempDir()
	if code, said := certificates(t, dir, "n1"); code != exitOK {
		t.Fatal(said)
	}
	if err := os.Remove(filepath.Join(dir, "ca.key")); err != nil {
		t.Fatal(err)
	}
	if code, said := certificates(t, dir, "n2"); code != exitFailure || !strings.Contains(said, "ca.key") {
		t.Errorf("exit code %d: %s", code, said)
	}
	for _, wrong := range []string{"ca", "../n1", ""} {
		if code, said := certificates(t, t.TempDir(), wrong); code != exitUsage {
			t.Errorf("%q: exit code %d: %s", wrong, code, said)
		}
	}
}

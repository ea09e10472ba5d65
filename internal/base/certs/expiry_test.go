package certs

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

const day = 24 * time.Hour

// store is a directory of certificates.
type store struct {
	t   *testing.T
	dir string
}

func (s store) path(name string) string { return filepath.Join(s.dir, name) }

func (s store) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// issue writes NAME.crt and NAME.key. A nil issuer gives a root.
func (s store) issue(issuer *authority, name string, valid time.Duration) *authority {
	s.t.Helper()
	if issuer == nil {
		issuer = &authority{}
	}
	template := &x509.Certificate{Subject: pkix.Name{CommonName: name}, KeyUsage: x509.KeyUsageCertSign, IsCA: true, BasicConstraintsValid: true}
	issued, err := issuer.issue(s.dir, name, template, valid)
	s.must(err)
	return issued
}

// join writes the concatenation of some files.
func (s store) join(to string, parts ...string) string {
	s.t.Helper()
	var all []byte
	for _, part := range parts {
		text, err := os.ReadFile(s.path(part))
		s.must(err)
		all = append(all, text...)
	}
	s.must(os.WriteFile(s.path(to), all, 0o600))
	return s.path(to)
}

// due describes the certificates that are within 30 days of their expiry after some time.
func due(w *Watch, after time.Duration) (found []string) {
	for _, e := range w.Expiries(nil) {
		if e.NotAfter.Before(time.Now().Add(after + 30*day)) {
			found = append(found, fmt.Sprint(e.Name, " in ", filepath.Base(e.File)))
		}
	}
	return found
}

func TestOnlyTheCertificatesThatConnectionsNeedAreDue(t *testing.T) {
	s := store{t, t.TempDir()}
	s.issue(nil, "unused", -time.Minute)
	s.issue(nil, "successor", 3000*day)
	middle := s.issue(s.issue(nil, "root", 400*day), "middle", 300*day)
	s.issue(middle, "leaf", 200*day)
	s.must(Make(s.dir, []string{"n1"}, day))
	bundle := s.join("bundle", "unused.crt", "root.crt", "successor.crt")
	chain := Files{Cert: s.join("chain", "leaf.crt", "middle.crt", "unused.crt"), Key: s.path("leaf.key"), CA: bundle}
	own := Files{Cert: s.path("n1.crt"), Key: s.path("n1.key"), CA: s.path("ca.crt")}
	for name, c := range map[string]struct {
		files Files
		after time.Duration
		want  []string
	}{
		"31 days before the first expiry": {chain, 169 * day, nil},
		"29 days before the first expiry": {chain, 171 * day, []string{"CN=leaf in chain"}},
		"the issuers, despite a newer CA": {chain, 371 * day, []string{"CN=leaf in chain", "CN=middle in chain", "CN=root in bundle"}},
		"a bundle with a valid CA":        {Files{CA: bundle}, 500 * day, nil},
		"a bundle whose last CA expires":  {Files{CA: bundle}, 2971 * day, []string{"CN=successor in bundle"}},
		"a CA that has expired":           {Files{CA: s.path("unused.crt")}, 0, []string{"CN=unused in unused.crt"}},
		"a node certificate for one day":  {own, 0, []string{"CN=n1 in n1.crt"}},
		"the cluster's CA":                {own, 3621 * day, []string{"CN=n1 in n1.crt", "CN=forebay cluster in ca.crt"}},
		"files that do not exist":         {Files{s.path("no"), s.path("no"), s.path("no")}, 0, nil},
	} {
		if diff := cmp.Diff(c.want, due(&Watch{Files: c.files}, c.after)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestARenewalCountsOnlyWithItsKey(t *testing.T) {
	used, fresh := store{t, t.TempDir()}, store{t, t.TempDir()}
	used.must(Make(used.dir, []string{"n1"}, day))
	fresh.must(Make(fresh.dir, []string{"n1"}, 100*day))
	w := &Watch{Files: Files{Cert: used.path("n1.crt"), Key: used.path("n1.key")}}
	for _, file := range []string{"n1.crt", "n1.key"} {
		if got := due(w, 0); !slices.Equal(got, []string{"CN=n1 in n1.crt"}) {
			t.Errorf("before %s is replaced, these are due: %q", file, got)
		}
		used.must(os.Rename(fresh.path(file), used.path(file)))
	}
	if got := due(w, 0); len(got) > 0 {
		t.Errorf("after the renewal, these are due: %q", got)
	}
}

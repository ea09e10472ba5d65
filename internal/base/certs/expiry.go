package certs

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"os"
	"slices"
	"time"
)

// Files has the paths of the PEM files for one end of a connection. Each may be "".
type Files struct{ Cert, Key, CA string }

// Expiry describes a certificate without which connections fail.
type Expiry struct {
	File string
	// Name is the certificate's subject.
	Name string
	// IsCA is false for the certificate that belongs to the key.
	IsCA bool
	// IsOwn is true if [Make] has issued the certificate.
	IsOwn    bool
	NotAfter time.Time
}

// Watch follows the certificates in some files. It is not safe for concurrent use.
type Watch struct {
	Files Files

	seen      [3]os.FileInfo
	presented *tls.Certificate
	// failed causes another attempt, because a corrected permission does not show in seen.
	failed bool
	// chain and authorities are the last usable contents of the files.
	chain, authorities []*x509.Certificate
	expiries           []Expiry
}

// Expiries lists the certificate, its issuers and the CA that it depends on. presented replaces the
// contents of Files.Cert unless it is nil. While a file is unusable, its previous contents count, as they
// do for connections.
func (w *Watch) Expiries(presented *tls.Certificate) []Expiry {
	pair, ca := stat(w.Files.Cert, w.Files.Key), stat(w.Files.CA, "")
	seen := [3]os.FileInfo{pair[0], pair[1], ca[0]}
	if slices.EqualFunc(seen[:], w.seen[:], same) && presented == w.presented && !w.failed {
		return w.expiries
	}
	w.seen, w.presented = seen, presented
	chain, authorities := w.readChain(), readCertificates(w.Files.CA)
	w.failed = (w.Files.Cert != "" && len(chain) == 0) || (w.Files.CA != "" && len(authorities) == 0)
	if len(chain) > 0 {
		w.chain = chain
	}
	if len(authorities) > 0 {
		w.authorities = authorities
	}
	w.expiries = w.list()
	return w.expiries
}

func (w *Watch) readChain() []*x509.Certificate {
	pair := w.presented
	if pair == nil {
		pair, _ = ReadPair(w.Files.Cert, w.Files.Key) // whoever uses the files reports the error
	}
	if pair == nil {
		return nil
	}
	chain, _ := x509.ParseCertificates(slices.Concat(pair.Certificate...))
	return chain
}

// list follows the issuers of the certificate, so that the unused certificates of a bundle do not count.
// If none of those issuers is in the CA file, then any of its certificates may be the one that verifies the
// other end, and only the last to expire is certain to matter.
func (w *Watch) list() (expiries []Expiry) {
	var path []*x509.Certificate
	if len(w.chain) > 0 {
		path = pathOf(w.chain[0], slices.Concat(w.authorities, w.chain[1:]))
	}
	isAuthority := func(c *x509.Certificate) bool { return slices.Contains(w.authorities, c) }
	if len(w.authorities) > 0 && !slices.ContainsFunc(path, isAuthority) {
		path = append(path, lastToExpire(w.authorities))
	}
	for _, c := range path {
		e := expiryOf(c)
		e.File, e.IsCA = w.Files.Cert, len(w.chain) == 0 || c != w.chain[0]
		if isAuthority(c) {
			e.File = w.Files.CA
		}
		expiries = append(expiries, e)
	}
	return expiries
}

// pathOf returns a certificate and its issuers among the candidates. Of several versions of an issuer,
// it chooses the last to expire.
func pathOf(c *x509.Certificate, candidates []*x509.Certificate) []*x509.Certificate {
	var issuers, others []*x509.Certificate
	for _, candidate := range candidates {
		if bytes.Equal(c.RawIssuer, candidate.RawSubject) && c.CheckSignatureFrom(candidate) == nil {
			issuers = append(issuers, candidate)
		} else {
			others = append(others, candidate)
		}
	}
	if len(issuers) == 0 {
		return []*x509.Certificate{c}
	}
	return append([]*x509.Certificate{c}, pathOf(lastToExpire(issuers), others)...)
}

func lastToExpire(all []*x509.Certificate) *x509.Certificate {
	return slices.MaxFunc(all, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
}

func expiryOf(c *x509.Certificate) Expiry {
	e := Expiry{Name: c.Subject.String(), IsOwn: c.Issuer.CommonName == authorityName, NotAfter: c.NotAfter.UTC()}
	if e.Name == "" && len(c.DNSNames) > 0 {
		e.Name = c.DNSNames[0]
	}
	return e
}

// readCertificates returns the certificates in a PEM file. It does not open a pipe, which might block.
func readCertificates(path string) (all []*x509.Certificate) {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	text, _ := readBundle(path) // whoever uses the file reports the error
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			all = append(all, c)
		}
	}
	return all
}

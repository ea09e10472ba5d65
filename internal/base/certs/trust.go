package certs

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"slices"
	"strings"
)

// maxAuthorities bounds a file of authorities, in bytes.
const maxAuthorities = 16 << 20

// ReadAuthorities reads the certificates in a PEM file.
func ReadAuthorities(path string) (*x509.CertPool, error) {
	text, err := readBundle(path)
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("%s contains no PEM certificate: specify the CA certificate, such as ca.crt", path)
	}
	return roots, nil
}

// readBundle returns the text of a file of authorities, without a byte order mark.
func readBundle(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxAuthorities))
	return bytes.TrimPrefix(text, []byte("\ufeff")), err
}

// Trusting returns the TLS settings of a client that asks a node at host. The node's certificate
// must come from roots, or from the system's authorities if roots is nil.
//
// A cluster's certificate names a node and no host. So its name is checked like this:
//   - If node is not "", the certificate must name that node.
//   - Else, if [Make] made the authority, any name will do. It signs for one cluster only.
//   - Else the certificate must name host, as usual.
func Trusting(roots *x509.CertPool, host, node string) *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS12,
		InsecureSkipVerify: true, // VerifyConnection replaces the library's check
		VerifyConnection: func(s tls.ConnectionState) error {
			return verify(s.PeerCertificates, roots, host, node)
		},
	}
}

func verify(chain []*x509.Certificate, roots *x509.CertPool, host, node string) error {
	if len(chain) == 0 {
		return errors.New("the server did not present a certificate")
	}
	leaf, options := chain[0], x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
	for _, c := range chain[1:] {
		options.Intermediates.AddCert(c)
	}
	paths, err := leaf.Verify(options)
	if err != nil {
		return err
	}
	fromMake := func(path []*x509.Certificate) bool { return path[len(path)-1].Subject.CommonName == authorityName }
	switch {
	case node != "" && !namesNode(leaf, node):
		return fmt.Errorf("the server's certificate was not issued for node %s: it has the DNS names %v and the URIs %v", node, leaf.DNSNames, leaf.URIs)
	case node != "" || (roots != nil && slices.ContainsFunc(paths, fromMake)):
		return nil
	}
	return leaf.VerifyHostname(host)
}

// namesNode looks for the DNS name node, or the URI forebay://<gateway>/<node>. Any gateway will
// do. The check between nodes, in replicate/peer, is stricter: it also compares the gateway.
func namesNode(c *x509.Certificate, node string) bool {
	return slices.ContainsFunc(c.DNSNames, func(name string) bool { return strings.EqualFold(name, node) }) ||
		slices.ContainsFunc(c.URIs, func(u *url.URL) bool { return u.Scheme == "forebay" && u.Path == "/"+node })
}

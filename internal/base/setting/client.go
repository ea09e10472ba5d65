package setting

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"sync/atomic"
)

// ClientTLS is the table tls of a client. An empty table trusts the system's authorities.
//
// The tag file:"pem" marks a path of a certificate or a key. The configuration looks for such a
// file in the working directory first, then beside the configuration file.
type ClientTLS struct {
	CA         string `toml:"ca" file:"pem"`
	Cert       string `toml:"cert" file:"pem"`
	Key        string `toml:"key" file:"pem"`
	ServerName string `toml:"serverName"`
}

// Validate checks the table. A nil table is valid.
func (t *ClientTLS) Validate(report Report) {
	if t != nil && (t.Cert == "") != (t.Key == "") {
		report("", "cert and key must be set together")
	}
}

// Load reads the files that the table names. A nil table gives nil: no TLS.
//
// The client's certificate and key are read again for each connection, so a renewed pair needs no
// restart. While they cannot be read or do not match, the last good pair is used.
func (t *ClientTLS) Load() (*tls.Config, error) {
	if t == nil {
		return nil, nil
	}
	settings := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: t.ServerName}
	if t.CA != "" {
		pem, err := os.ReadFile(t.CA)
		if err != nil {
			return nil, fmt.Errorf("reading the CA certificates: %w", err)
		}
		settings.RootCAs = x509.NewCertPool()
		if !settings.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("%s contains no PEM certificate", t.CA)
		}
	}
	if t.Cert != "" {
		pair, err := tls.LoadX509KeyPair(t.Cert, t.Key)
		if err != nil {
			return nil, fmt.Errorf("reading the certificate %s and its key %s: %w", t.Cert, t.Key, err)
		}
		settings.Certificates = []tls.Certificate{pair}
		settings.GetClientCertificate = t.currentCertificate(&pair)
	}
	return settings, nil
}

// currentCertificate returns a function for tls.Config.GetClientCertificate.
func (t *ClientTLS) currentCertificate(first *tls.Certificate) func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
	var last atomic.Pointer[tls.Certificate]
	last.Store(first)
	return func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		if IsRegular(t.Cert) && IsRegular(t.Key) {
			if pair, err := tls.LoadX509KeyPair(t.Cert, t.Key); err == nil {
				last.Store(&pair)
			}
		}
		if pair := last.Load(); request.SupportsCertificate(pair) == nil {
			return pair, nil
		}
		return &tls.Certificate{}, nil // none, as crypto/tls does: the server may not need one
	}
}

// IsRegular tells whether a path names a regular file. Only such a file may be read again. A pipe
// gives its text once, and reading it may never end.
func IsRegular(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

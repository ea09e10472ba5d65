package mysql

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"net"

	"github.com/go-sql-driver/mysql"

	"forebay/internal/base/setting"
	"forebay/sinks/internal/dburl"
	"forebay/sinks/sqlsink"
)

// security is what a DSN asks of TLS.
type security struct {
	isURL bool
	mode  dburl.Mode
	files setting.ClientTLS
	// version is the only version of TLS that is allowed, or 0.
	version uint16
	// noKeyRetrieval forbids what the driver does without TLS: it asks the server for the key
	// with which it encrypts the password.
	noKeyRetrieval bool
}

// secure joins the DSN's wishes with the keys sslmode and tls.
func (s *Settings) secure(config *mysql.Config, asked security) error {
	if !asked.isURL && s.SSLMode == "" && s.TLS == nil {
		return nil // the driver has read its own parameters
	}
	table, ofURL := cmp.Or(s.TLS, &setting.ClientTLS{}), asked.files
	files := setting.ClientTLS{
		CA: cmp.Or(table.CA, ofURL.CA), Cert: cmp.Or(table.Cert, ofURL.Cert), Key: cmp.Or(table.Key, ofURL.Key), ServerName: table.ServerName,
	}
	mode := s.tlsMode(asked, files)
	switch err := dburl.ModeOf(s.SSLMode).Covers(asked.mode); {
	case err != nil:
		return sqlsink.Bad("sslmode", "%w", err)
	case (ofURL.Cert == "") != (ofURL.Key == ""):
		return sqlsink.Bad("dsn", "the parameters ssl-cert and ssl-key must be set together; use ssl-ca for the CA certificate")
	case mode < dburl.Require && (s.TLS != nil || files != setting.ClientTLS{}):
		return sqlsink.Bad("sslmode", `%q allows unencrypted connections, but the tls table or a certificate in dsn requires TLS: use "verify-ca", or remove those TLS settings`, mode)
	case mode < dburl.VerifyFull && files.ServerName != "":
		return sqlsink.Bad("tls.serverName", `is checked only with sslmode = "verify-full": set that mode, or remove the server name`)
	case mode < dburl.Require && asked.noKeyRetrieval:
		return sqlsink.Bad("dsn", `the parameter allowPublicKeyRetrieval can be false only with TLS: set sslmode = "require", or remove the parameter`)
	}
	config.TLS, config.TLSConfig, config.AllowFallbackToPlaintext = nil, "", mode == dburl.Prefer
	if mode == dburl.Disable {
		return nil
	}
	loaded, err := files.Load()
	if err != nil {
		return sqlsink.Bad("tls", "%w", err)
	}
	loaded.MinVersion, loaded.MaxVersion = max(loaded.MinVersion, asked.version), asked.version
	loaded.InsecureSkipVerify = mode < dburl.VerifyFull
	if mode == dburl.VerifyCA {
		loaded.VerifyConnection = verifyChain(loaded.RootCAs)
	}
	host, _, _ := net.SplitHostPort(config.Addr)
	loaded.ServerName = cmp.Or(loaded.ServerName, host) // a proxy may route by it
	config.TLS = loaded
	return nil
}

// tlsMode returns the mode that the connection gets.
func (s *Settings) tlsMode(asked security, files setting.ClientTLS) dburl.Mode {
	mode := dburl.ModeOf(s.SSLMode)
	switch {
	case mode != dburl.Unset:
	case asked.isURL && asked.mode >= dburl.Require && files.ServerName == "":
		mode = asked.mode
	case s.TLS != nil, files != setting.ClientTLS{}:
		mode = dburl.VerifyFull
	default:
		mode = cmp.Or(asked.mode, dburl.Prefer)
	}
	switch {
	case mode == dburl.Require && files.CA != "":
		return dburl.VerifyCA
	case mode == dburl.VerifyCA && files.CA == "":
		return dburl.VerifyFull // anyone gets a certificate from the system's authorities
	}
	return mode
}

// verifyChain checks who signed the server's certificate, and not whom it names.
func verifyChain(roots *x509.CertPool) func(tls.ConnectionState) error {
	return func(state tls.ConnectionState) error {
		chain := state.PeerCertificates // never empty at a client
		options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
		for _, certificate := range chain[1:] {
			options.Intermediates.AddCert(certificate)
		}
		if _, err := chain[0].Verify(options); err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: chain, Err: err}
		}
		return nil
	}
}

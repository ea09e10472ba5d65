package mysql

import (
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/go-sql-driver/mysql"

	"forebay/sinks/internal/dbdial"
)

// describeConnect says why the driver got no connection.
func describeConnect(address string, err error) dbdial.Failure {
	if refusal, ok := errors.AsType[*mysql.MySQLError](err); ok {
		return dbdial.Failure{Address: address, Cause: fmt.Sprintf("%s (error %d)", refusal.Message, refusal.Number), Advice: adviseLogin(refusal)}
	}
	if f, ok := dbdial.Network(address, err); ok {
		return f
	}
	if errors.Is(err, mysql.ErrInvalidConn) {
		return dbdial.Closed(address)
	}
	return dbdial.Failure{Address: address, Cause: err.Error(), Advice: adviseHandshake(err)}
}

func adviseLogin(e *mysql.MySQLError) string {
	switch e.Number {
	case errNoDatabase:
		return "Create the database, or correct the database name"
	case errNoAccess: // the server says this of a missing database too
		return "Correct the database name, or grant the user access: run `forebay sinks ddl NAME` to print the SQL statements for an administrator"
	case errNoLogin, 1698:
		return "Check the user name and password, and whether the account requires TLS"
	case 1040, 1203:
		return "Close other connections, or raise the server's connection limit"
	case errNeedsTLS:
		return `Set sslmode = "verify-ca" with tls.ca, or sslmode = "require"`
	}
	return ""
}

func adviseHandshake(err error) string {
	var name x509.HostnameError
	switch {
	case errors.As(err, &name) && len(name.Certificate.DNSNames)+len(name.Certificate.IPAddresses) == 0:
		return "The server's certificate contains no host name, as is the case for the certificate that MySQL generates automatically: " +
			`set sslmode = "verify-ca", and set tls.ca to a copy of ca.pem from the server's data directory`
	case name.Certificate != nil:
		return "Set tls.serverName to a name in the server's certificate"
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return "Set tls.ca to the certificate of the CA that signed the server's certificate"
	case errors.Is(err, mysql.ErrNoTLS):
		return "Configure a certificate on the server, or choose a less strict sslmode"
	}
	return "Check the TLS settings, and that MySQL listens on this port"
}

package postgres

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"forebay/sinks/internal/dbdial"
)

// progress says how far an attempt to connect has come. The further, the more its error tells.
type progress int

const (
	unreached progress = iota
	deniedTLS
	// reached includes a refusal by pg_hba.conf, which may be only for want of TLS.
	reached
	answered
)

// attempt is the failure at one address of a host, with or without TLS.
type attempt struct {
	dbdial.Failure
	progress progress
}

// explainConnect reduces the driver's error to the real cause at each host. The driver tries each
// address of a host, with TLS and without, and reports every attempt in that order.
func explainConnect(err error) error {
	var attempts []attempt
	furthest := map[string]progress{}
	for _, failed := range attemptsOf(err) {
		a := describeAttempt(failed)
		attempts = append(attempts, a)
		furthest[a.Address] = max(furthest[a.Address], a.progress)
	}
	slices.SortStableFunc(attempts, func(a, b attempt) int { return cmp.Compare(b.progress, a.progress) })
	explained := &dbdial.Error{}
	for _, a := range attempts {
		if a.progress == furthest[a.Address] {
			explained.Failures = append(explained.Failures, a.Failure)
		}
	}
	return explained
}

// attemptsOf returns the errors that the driver has joined.
func attemptsOf(err error) []error {
	var joined interface{ Unwrap() []error }
	if errors.As(err, &joined) {
		return joined.Unwrap()
	}
	return []error{err}
}

// attemptText matches the error of an attempt: the address, the host, the step and the reason.
var attemptText = regexp.MustCompile(`(?s)^(.+?) \((.*?)\): [\w ]+: (.*)$`)

func describeAttempt(err error) attempt {
	address, reason := splitAttempt(err)
	failure := func(cause, advice string) dbdial.Failure {
		return dbdial.Failure{Address: address, Cause: cause, Advice: advice}
	}
	var (
		refusal *pgconn.PgError
		name    x509.HostnameError
		op      *net.OpError
	)
	switch {
	case errors.As(err, &refusal):
		f := failure(fmt.Sprintf("%s (SQLSTATE %s)", refusal.Message, refusal.Code), adviseLogin(refusal))
		if byRules(refusal) {
			return attempt{f, reached}
		}
		return attempt{f, answered}
	case errors.Is(err, pgconn.ErrReadOnlyConnection):
		return attempt{failure("the server is read-only", "Use the address of the primary"), reached}
	case reason == "server refused TLS connection":
		return attempt{failure("the server does not support TLS", "Configure a certificate on the server, or choose a less strict sslmode"), deniedTLS}
	case strings.HasPrefix(reason, "%!w"): // the driver has no reason for an unexpected message
		return attempt{failure("the server's response is not valid in the PostgreSQL protocol", "Check the port"), reached}
	case errors.As(err, &name):
		return attempt{failure(name.Error(), `Connect with a host name that is listed in the certificate, or set sslmode = "verify-ca"`), reached}
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return attempt{failure("the server's certificate is signed by an unknown certificate authority", "Set sslrootcert to the certificate of that CA"), reached}
	}
	f, ok := dbdial.Network(address, err)
	switch {
	case !ok:
		return attempt{failure(reason, "Check the TLS settings, and that PostgreSQL listens on this port"), reached}
	case errors.As(err, new(*net.DNSError)), errors.As(err, &op) && op.Op == "dial":
		return attempt{f, unreached}
	}
	return attempt{f, reached}
}

// splitAttempt returns the server as the settings name it, and the reason without the driver's step.
func splitAttempt(err error) (address, reason string) {
	text := err.Error()
	if lookup, ok := errors.AsType[*net.DNSError](err); ok {
		return lookup.Name, text
	}
	parts := attemptText.FindStringSubmatch(text)
	if parts == nil {
		return "the server", text
	}
	if _, port, err := net.SplitHostPort(parts[1]); err == nil {
		return net.JoinHostPort(parts[2], port), parts[3]
	}
	return parts[1], parts[3] // a socket
}

// byRules tells whether pg_hba.conf has refused the connection.
func byRules(e *pgconn.PgError) bool { return e.Routine == "ClientAuthentication" }

func adviseLogin(e *pgconn.PgError) string {
	switch {
	case e.Code == "3D000":
		return "Create the database, or correct the database name"
	case e.Code == stateNoPrivilege:
		return "Grant the user CONNECT on the database: run `forebay sinks ddl NAME` to print the SQL statements for an administrator"
	case e.Code == "53300":
		return "Close other connections, or raise the server's connection limit"
	case byRules(e):
		return "Allow the user in pg_hba.conf, or set the sslmode that pg_hba.conf requires"
	case e.Code == "28P01":
		return "Check the user name and password"
	case strings.HasPrefix(e.Code, "28"):
		return "Check the user name and its authentication method in pg_hba.conf"
	}
	return ""
}

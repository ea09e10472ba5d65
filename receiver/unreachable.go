package receiver

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"

	"github.com/twmb/franz-go/pkg/kerr"
)

// whyUnreachable says why no broker can be used: the cause, then what helps.
//
// It leaves out the local port, which differs at each attempt and would make each a new problem.
// It keeps the remote address, because a broker may advertise a wrong one.
func whyUnreachable(brokers []string, err error) string {
	var (
		certificate *tls.CertificateVerificationError
		lookup      *net.DNSError
		network     *net.OpError
	)
	silent := fmt.Sprintf("no broker of %v answers: ", brokers)
	switch {
	case errors.As(err, new(*url.Error)): // it is of a server that gives tokens, not of a broker
		return fmt.Sprintf("the login to Kafka gets no token: %v", err)
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return fmt.Sprintf("Kafka refuses the login: %v. Check the user and the password in the table sasl", err)
	case errors.Is(err, kerr.UnsupportedSaslMechanism):
		return "Kafka does not offer the login's mechanism. Correct sasl.mechanism"
	case errors.Is(err, kerr.IllegalSaslState):
		return "Kafka expects no login on this port. Remove the table sasl, or use the port of a SASL listener"
	case errors.As(err, &certificate):
		return fmt.Sprintf("Kafka's certificate is not trusted: %v. Set tls.ca, or tls.serverName", certificate.Err)
	case errors.As(err, &lookup):
		return silent + lookup.Name + ": " + lookup.Err + ". Check brokers, and their advertised.listeners"
	case errors.As(err, &network) && network.Op == "dial":
		return fmt.Sprintf("%s%v: %v. Check brokers, and that Kafka runs", silent, network.Addr, network.Err)
	case network != nil && network.Addr != nil && !network.Timeout():
		return fmt.Sprintf("%s%v: %v. Check the port, and the tables tls and sasl", silent, network.Addr, network.Err)
	case errors.Is(err, context.DeadlineExceeded), network != nil && network.Timeout():
		return silent + "the time ran out. Check the brokers, and any firewall between"
	}
	return silent + err.Error()
}

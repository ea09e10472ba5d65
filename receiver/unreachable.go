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
	silent := fmt.Sprintf("cannot reach any Kafka broker in %v, and will keep retrying: ", brokers)
	switch {
	case errors.As(err, new(*url.Error)): // it is of a server that gives tokens, not of a broker
		return fmt.Sprintf("Kafka authentication failed because no token could be obtained: %v", err)
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return fmt.Sprintf("Kafka authentication failed (%v). Check the user and password in the receiver's sasl table", err)
	case errors.Is(err, kerr.UnsupportedSaslMechanism):
		return "Kafka authentication failed because the broker does not support the configured SASL mechanism (UNSUPPORTED_SASL_MECHANISM). Correct sasl.mechanism"
	case errors.Is(err, kerr.IllegalSaslState):
		return "Kafka authentication failed because the broker does not expect SASL on this port (ILLEGAL_SASL_STATE). " +
			"Remove the receiver's sasl table, or use the port of a SASL listener"
	case errors.As(err, &certificate):
		return fmt.Sprintf("cannot verify the Kafka broker's TLS certificate: %v. Set tls.ca or tls.serverName", certificate.Err)
	case errors.As(err, &lookup):
		return silent + lookup.Name + ": " + lookup.Err + ". Check the brokers setting and each broker's advertised.listeners"
	case errors.As(err, &network) && network.Op == "dial":
		return fmt.Sprintf("%s%v: %v. Check the brokers setting, and that Kafka is running", silent, network.Addr, network.Err)
	case network != nil && network.Addr != nil && !network.Timeout():
		return fmt.Sprintf("%s%v: %v. Check the port and the receiver's tls and sasl tables", silent, network.Addr, network.Err)
	case errors.Is(err, context.DeadlineExceeded), network != nil && network.Timeout():
		return silent + "the connection timed out. Check the brokers, and any firewall between them and this node"
	}
	return silent + err.Error()
}

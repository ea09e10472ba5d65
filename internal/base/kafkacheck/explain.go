package kafkacheck

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// explain words a failed login, with its cure.
func (cfg Config) explain(err error) string {
	network, _ := errors.AsType[*net.OpError](err)
	switch {
	case network != nil && network.Op == "dial":
		return fmt.Sprintf("cannot be reached (%v): correct brokers, or start Kafka", network.Err)
	case errors.Is(err, kerr.SaslAuthenticationFailed) && cfg.SASL.Password != "":
		return fmt.Sprintf("refuses the login of %q: correct sasl.user and sasl.password", cfg.SASL.User)
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return fmt.Sprintf("refuses the login (%v): correct the table sasl", err)
	case errors.Is(err, kerr.UnsupportedSaslMechanism):
		return fmt.Sprintf("does not offer %s: correct sasl.mechanism", cfg.SASL.Mechanism)
	case errors.Is(err, kerr.IllegalSaslState) && cfg.SASL != nil:
		return "expects no login on this port: remove the table sasl, or use the port of a SASL listener"
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return fmt.Sprintf("has a certificate that is not trusted (%v): set tls.ca, or tls.serverName", err)
	case errors.As(err, new(tls.RecordHeaderError)):
		return "speaks no TLS on this port: remove the table tls, or use the port of a TLS listener"
	case network != nil && network.Op == "remote error":
		return fmt.Sprintf("refuses the TLS connection (%v): check tls.cert and tls.key", network.Err)
	case hungUp(err):
		return "closes the connection: " + cfg.hangUpCure()
	}
	return fmt.Sprintf("cannot be used (%v): check the port, and the tables tls and sasl", err)
}

func hungUp(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET) ||
		errors.Is(err, syscall.EPIPE) || errors.As(err, new(*kgo.ErrFirstReadEOF))
}

// hangUpCure guesses, because a broker gives no reason to a client that speaks another protocol.
func (cfg Config) hangUpCure() string {
	switch {
	case cfg.TLS == nil && cfg.SASL == nil:
		return "check that this is Kafka's port, and add the table sasl or tls if its listener needs one"
	case cfg.TLS == nil:
		return "check the login in the table sasl, and add the table tls if the listener needs it"
	case cfg.SASL == nil:
		return "check that the listener has TLS, and add the table sasl if it needs a login"
	}
	return "check that the listener has TLS, and the login in the table sasl"
}

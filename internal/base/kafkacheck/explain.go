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
		return fmt.Sprintf("cannot connect (%v): correct the address in brokers, or start Kafka", network.Err)
	case errors.Is(err, kerr.SaslAuthenticationFailed) && cfg.SASL.Password != "":
		return fmt.Sprintf("authentication failed for user %q: check sasl.user and sasl.password", cfg.SASL.User)
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return fmt.Sprintf("authentication failed (%v): check the sasl settings", err)
	case errors.Is(err, kerr.UnsupportedSaslMechanism):
		return fmt.Sprintf("SASL mechanism %s is not enabled on this broker: change sasl.mechanism", cfg.SASL.Mechanism)
	case errors.Is(err, kerr.IllegalSaslState) && cfg.SASL != nil:
		return "this port does not use SASL authentication: remove the sasl table, or use the port of a SASL listener"
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return fmt.Sprintf("the broker's certificate is not trusted (%v): set tls.ca or tls.serverName", err)
	case errors.As(err, new(tls.RecordHeaderError)):
		return "this port does not use TLS: remove the tls table, or use the port of a TLS listener"
	case network != nil && network.Op == "remote error":
		return fmt.Sprintf("the broker rejected the TLS connection (%v): check tls.cert and tls.key", network.Err)
	case hungUp(err):
		return "the broker closed the connection: " + cfg.hangUpCure()
	}
	return fmt.Sprintf("the connection failed (%v): check the port, and the tls and sasl settings", err)
}

func hungUp(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET) ||
		errors.Is(err, syscall.EPIPE) || errors.As(err, new(*kgo.ErrFirstReadEOF))
}

// hangUpCure guesses, because a broker gives no reason to a client that speaks another protocol.
func (cfg Config) hangUpCure() string {
	switch {
	case cfg.TLS == nil && cfg.SASL == nil:
		return "check that this is Kafka's port, and add a sasl or tls table if the listener requires one"
	case cfg.TLS == nil:
		return "check the credentials in the sasl table, and add a tls table if the listener requires TLS"
	case cfg.SASL == nil:
		return "check that the listener uses TLS, and add a sasl table if it requires authentication"
	}
	return "check that the listener uses TLS, and check the credentials in the sasl table"
}

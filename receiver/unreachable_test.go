package receiver

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/url"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestTheCauseOfAnUnusableKafkaComesFirst(t *testing.T) {
	broker, local := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2), Port: 9092}, &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 50123}
	refused := &net.OpError{Op: "dial", Addr: broker, Err: syscall.ECONNREFUSED}
	const silent = "cannot reach any Kafka broker in [k:9092], and will keep retrying: "
	for want, err := range map[string]error{
		"Kafka authentication failed (asking: SASL_AUTHENTICATION_FAILED":                               kerr.SaslAuthenticationFailed,
		"Kafka authentication failed because the broker does not support the configured SASL mechanism": kerr.UnsupportedSaslMechanism,
		"cannot verify the Kafka broker's TLS certificate: x509: ":                                      &tls.CertificateVerificationError{Err: x509.UnknownAuthorityError{}},
		"Kafka authentication failed because no token could be obtained: ":                              &url.Error{Op: "Post", Err: refused},
		silent + "k: no such host. Check":                                                               &net.OpError{Op: "dial", Err: &net.DNSError{Name: "k", Err: "no such host"}},
		silent + "127.0.0.2:9092: connection refused. ":                                                 refused,
		silent + "127.0.0.2:9092: connection reset by peer":                                             &net.OpError{Op: "read", Source: local, Addr: broker, Err: syscall.ECONNRESET},
		silent + "the connection timed out. ":                                                           context.DeadlineExceeded,
		silent + "asking: EOF":                                                                          io.EOF,
	} {
		if got := whyUnreachable([]string{"k:9092"}, fmt.Errorf("asking: %w", err)); !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

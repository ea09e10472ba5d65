package peer

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

// channel is a connection that is ready for the handshake.
type channel struct {
	net.Conn
	// untrusted is set if the other side's certificate is not trusted. That side gets this refusal
	// and nothing else.
	untrusted *Refusal
	// certNames checks that the certificate names a node. It is nil without TLS.
	certNames func(node string) error
}

// secure runs the TLS handshake, if TLS is configured. accepted selects the server side.
func (h *Hub) secure(ctx context.Context, socket net.Conn, accepted bool) (channel, error) {
	if h.keys == nil {
		return channel{Conn: socket}, nil
	}
	certs := h.keys.get()
	conn, usage := tls.Client(socket, certs.config()), x509.ExtKeyUsageServerAuth
	if accepted {
		conn, usage = tls.Server(socket, certs.config()), x509.ExtKeyUsageClientAuth
	}
	if err := conn.HandshakeContext(ctx); err != nil {
		return channel{}, explainTLSError(socket, accepted, err)
	}
	state := conn.ConnectionState()
	if err := certs.verifyChain(state.PeerCertificates, usage, h.cfg.Clock()); err != nil {
		words := fmt.Sprintf("%v: check cluster.tls on both nodes", err)
		return channel{Conn: conn, untrusted: &Refusal{Code: CodeTLS, Words: words, By: h.cfg.ID.Node}}, nil
	}
	return channel{Conn: conn, certNames: func(node string) error {
		return namesNode(state.PeerCertificates[0], h.cfg.Gateway, node)
	}}, nil
}

// explainTLSError returns a Refusal if TLS failed because the other side speaks plain TCP. An
// acceptor also sends the reason, in the clear.
func explainTLSError(socket net.Conn, accepted bool, err error) error {
	var header tls.RecordHeaderError
	if !errors.As(err, &header) || string(header.RecordHeader[:]) != magic[:len(header.RecordHeader)] {
		return fmt.Errorf("TLS: %w", err)
	}
	if accepted {
		sendRefusal(socket, &Refusal{Code: CodeTLS, Words: "the node accepts only TLS connections: set cluster.tls"})
		return &Refusal{Code: CodeTLS, Words: "the other node does not use TLS: set cluster.tls on that node", By: "this node"}
	}
	return &Refusal{
		Code: CodeTLS, Words: "the other node does not use TLS: set cluster.tls on both nodes or on neither",
		By: "this node",
	}
}

// sendRefusal sends a refusal and waits briefly for the other side to read it. Closing a socket
// with unread input could discard the refusal.
func sendRefusal(conn net.Conn, r *Refusal) {
	me := hello{oldest: oldestProtocol, newest: newestProtocol, refusal: r}
	linger(conn, me.encode())
}

func linger(conn net.Conn, last []byte) {
	if _, err := conn.Write(last); err != nil {
		return
	}
	if half, ok := conn.(interface{ CloseWrite() error }); ok {
		_ = half.CloseWrite()
	}
	_ = conn.SetReadDeadline(time.Now().Add(lingerTime))
	_, _ = io.CopyN(io.Discard, conn, lingerBytes)
}

const (
	lingerTime  = 500 * time.Millisecond
	lingerBytes = 64 << 10
)

// serverHandshake is the acceptor's half of the handshake. It returns the dialler's hello. If
// either side refuses, the error is a *Refusal, and them holds what was received.
func (h *Hub) serverHandshake(ch channel) (them hello, err error) {
	them, err = readHello(ch)
	if err != nil {
		if errors.Is(err, errMalformed) {
			sendRefusal(ch, &Refusal{Code: CodeTLS, Words: "this is the peer port of a Forebay node that does not use TLS"})
		}
		return them, fmt.Errorf("reading the hello message: %w", err)
	}
	if them.refusal != nil {
		return them, them.refusal
	}
	if ch.untrusted != nil {
		sendRefusal(ch, ch.untrusted)
		return them, ch.untrusted
	}
	me := h.newHello()
	rules := admission{
		self: me, known: h.addresses.known, certNames: ch.certNames, laneOpen: h.laneOpen,
		former: h.cfg.Former,
	}
	if h.ctx.Err() != nil {
		me.refusal = &Refusal{Code: CodeClosing, Words: me.id.Node + " is shutting down", By: me.id.Node}
	} else {
		me.refusal = rules.check(them)
	}
	them.recognised = me.refusal == nil || me.refusal.Code > CodeName
	if me.refusal != nil {
		linger(ch, me.encode())
		return them, me.refusal
	}
	if _, err := ch.Write(me.encode()); err != nil {
		return them, fmt.Errorf("responding to the hello message: %w", err)
	}
	confirm, err := readHello(ch)
	if err != nil {
		return them, fmt.Errorf("waiting for the confirmation: %w", err)
	}
	if confirm.refusal != nil {
		confirm.refusal.By = them.id.Node
		return them, confirm.refusal.withAddress(h.cfg.ID.Node, h.cfg.Address)
	}
	return them, nil
}

// clientHandshake is the dialler's half. If either side refuses, the error is a *Refusal.
func (h *Hub) clientHandshake(
	ch channel, node string, what purpose, lane uint32,
) (them hello, skew time.Duration, err error) {
	if ch.untrusted != nil {
		sendRefusal(ch, ch.untrusted)
		return them, 0, ch.untrusted
	}
	me := h.newHello()
	me.target, me.purpose, me.lane = node, what, lane
	asked := h.cfg.Clock()
	if _, err := ch.Write(me.encode()); err != nil {
		return them, 0, fmt.Errorf("sending the hello message: %w", err)
	}
	if them, err = readHello(ch); err != nil {
		return them, 0, fmt.Errorf("waiting for the response to the hello message: %w", err)
	}
	skew = skewOf(them.clock, asked, h.cfg.Clock())
	// The acceptor's refusal comes first. This side checks only if the acceptor has no objection.
	if them.refusal != nil {
		them.refusal.By = node
		return them, skew, them.refusal.withAddress(h.cfg.ID.Node, h.cfg.Address)
	}
	rules := admission{self: me, known: h.addresses.known, certNames: ch.certNames, target: node}
	if refusal := rules.check(them); refusal != nil {
		linger(ch, (&hello{oldest: oldestProtocol, newest: newestProtocol, refusal: refusal}).encode())
		return them, skew, refusal
	}
	_, err = ch.Write((&hello{oldest: oldestProtocol, newest: newestProtocol}).encode())
	if err != nil {
		return them, skew, fmt.Errorf("sending the confirmation: %w", err)
	}
	return them, skew, nil
}

func (h *Hub) laneOpen(lane uint32) bool { return h.transport(lane) != nil }

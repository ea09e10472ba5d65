package peer

import (
	"context"
	"net"
	"time"
)

// Answers tells whether a node of a gateway answers at an address before ctx ends. self is the id
// of the asking node, which needs no hub. A node with TLS names no gateway in the clear, and
// counts as one of any.
func Answers(ctx context.Context, address, gateway, self string) bool {
	socket, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return false
	}
	defer func() { _ = socket.Close() }()
	stop := context.AfterFunc(ctx, func() { _ = socket.SetDeadline(time.Unix(1, 0)) })
	defer stop()
	me := hello{oldest: oldestProtocol, newest: newestProtocol, gateway: gateway, id: Identity{Node: self}, purpose: forControl}
	if _, err := socket.Write(me.encode()); err != nil {
		return false
	}
	them, err := readHello(socket)
	if err != nil {
		return false
	}
	// The other node neither logs this refusal, nor takes the asking one for present.
	sendRefusal(socket, &Refusal{Code: CodeClosing, Words: self + " is not running"})
	return them.gateway == "" || them.gateway == gateway
}

package peer

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/hashicorp/raft"
)

// These names stay for programs that were written against release 0.2.

// Stranger describes connections that did not become a stream.
//
// Deprecated: Use [Rejection].
type Stranger = Rejection

// Strangers lists the rejected connections, latest first.
//
// Deprecated: Use [Hub.Rejections].
func (h *Hub) Strangers() []Stranger { return h.Rejections() }

// Cut closes the listener and every socket, and waits for nothing.
//
// Deprecated: Use [Hub.Abort].
func (h *Hub) Cut() { h.Abort() }

// Missed reports whether a majority of voters find that a node's process has exited.
//
// Deprecated: Use [Hub.ConfirmDown].
func (h *Hub) Missed(node string, voters []string) bool { return h.ConfirmDown(node, voters) }

// Ping asks a node for a sign of life, and returns how long that took.
//
// Deprecated: Use [Hub.Survey].
func (h *Hub) Ping(ctx context.Context, node string) (time.Duration, error) {
	start := time.Now()
	_, err := h.ask(ctx, node)
	return time.Since(start), err
}

// Stand makes this node's Raft start an election at once.
//
// Deprecated: Use [Transport.Campaign].
func (t *Transport) Stand() { t.Campaign() }

// Elector reports whether a configuration names a data directory as a voter.
//
// Deprecated: Use [IsVoter].
func Elector(conf raft.Configuration, self Identity) bool { return IsVoter(conf, self) }

// Listed reports whether a configuration names a data directory, with a vote or without.
//
// Deprecated: Use [IsMember].
func Listed(conf raft.Configuration, self Identity) bool { return IsMember(conf, self) }

// Loopback reports whether the host of host:port is "localhost" or a loopback address. It looks up
// no names.
//
// Deprecated: Use [netip.Addr.IsLoopback].
func Loopback(address string) (bool, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return false, fmt.Errorf("address %q is not host:port: %w", address, err)
	}
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || (err == nil && ip.Unmap().IsLoopback()), nil
}

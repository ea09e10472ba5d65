package peer

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
)

var (
	// ErrKeptOut means that the lane's configuration does not name a node's data directory. Its
	// text reaches Raft on the other node. It must never contain "unexpected command", because
	// Raft counts that as a granted pre-vote.
	ErrKeptOut = errors.New("the data directory does not match the one in the lane's Raft configuration")

	errStarting         = errors.New("the node is still reading its log")
	errOtherIncarnation = errors.New("the node at this address has a different data directory incarnation")
)

// AppendEntriesPipeline implements raft.Transport. Pipelining is not supported, so every request
// goes through AppendEntries.
func (t *Transport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// AppendEntries implements raft.Transport.
func (t *Transport) AppendEntries(
	id raft.ServerID, named raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	client := t.bulk
	if isHeartbeat(args) {
		client = t.quick
	}
	return t.call(id, named, AppendEntries, resends, func(to raft.ServerAddress) error {
		return client.AppendEntries(id, to, args, resp)
	})
}

// isHeartbeat recognises a heartbeat by the same fields as raft's own transport.
func isHeartbeat(a *raft.AppendEntriesRequest) bool {
	return a.PrevLogEntry == 0 && a.PrevLogTerm == 0 && len(a.Entries) == 0 && a.LeaderCommitIndex == 0
}

// RequestVote implements raft.Transport.
func (t *Transport) RequestVote(
	id raft.ServerID, named raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse,
) error {
	return t.call(id, named, RequestVote, resends, func(to raft.ServerAddress) error {
		return t.quick.RequestVote(id, to, args, resp)
	})
}

// RequestPreVote implements raft.WithPreVote.
func (t *Transport) RequestPreVote(
	id raft.ServerID, named raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse,
) error {
	return t.call(id, named, RequestPreVote, resends, func(to raft.ServerAddress) error {
		return t.quick.RequestPreVote(id, to, args, resp)
	})
}

// TimeoutNow implements raft.Transport. The request is never resent.
func (t *Transport) TimeoutNow(
	id raft.ServerID, named raft.ServerAddress, args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse,
) error {
	return t.call(id, named, TimeoutNow, 0, func(to raft.ServerAddress) error {
		return t.quick.TimeoutNow(id, to, args, resp)
	})
}

// InstallSnapshot implements raft.Transport. It never resends, because data can be read only once.
func (t *Transport) InstallSnapshot(
	id raft.ServerID, named raft.ServerAddress, args *raft.InstallSnapshotRequest,
	resp *raft.InstallSnapshotResponse, data io.Reader,
) error {
	who, err := t.identify(string(id))
	if err == nil {
		err = t.permits(who, named, InstallSnapshot, "out")
	}
	if err != nil {
		return err
	}
	return t.snapshots.InstallSnapshot(id, AddressOf(who), args, resp, data)
}

// call sends a request to the data directory at the node's address, if that directory is
// permitted. After a stale stream or a changed incarnation it resends. again limits the number of
// resends.
func (t *Transport) call(
	id raft.ServerID, named raft.ServerAddress, rpc RPC, again int, send func(raft.ServerAddress) error,
) error {
	for {
		who, err := t.identify(string(id))
		if err != nil {
			return err
		}
		if err := t.permits(who, named, rpc, "out"); err != nil {
			return err
		}
		err = send(AddressOf(who))
		another := errors.Is(err, errOtherIncarnation) // nothing was sent
		if err == nil || t.ctx.Err() != nil || again <= 0 || (!another && !isStale(err)) {
			return err
		}
		again--
	}
}

// isStale reports whether the other side has closed the stream, as happens when its process exits.
func isStale(err error) bool {
	// The errors of Raft's codec have Cause in place of Unwrap.
	var coded interface{ Cause() error }
	if errors.As(err, &coded) {
		err = coded.Cause()
	}
	return errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) ||
		errors.Is(err, net.ErrClosed)
}

// identify returns who answered the last handshake at a node's address. If there was none, it
// makes one.
func (t *Transport) identify(node string) (Identity, error) {
	if who, ok := t.hub.addresses.identity(node); ok {
		return who, nil
	}
	ctx, cancel := context.WithTimeout(t.ctx, t.hub.cfg.QuickTimeout)
	defer cancel()
	if _, err := t.hub.ask(ctx, node); err != nil {
		return Identity{}, err
	}
	who, ok := t.hub.addresses.identity(node)
	if !ok {
		return Identity{}, &Error{Node: node, Doing: "looking up its address", Err: ErrUnknownNode}
	}
	return who, nil
}

// AddressOf returns a node's address in Raft's configurations: its id and its incarnation. An
// emptied node is therefore never mistaken for the one that voted. The clients also pool their
// streams by this address.
func AddressOf(who Identity) raft.ServerAddress {
	return raft.ServerAddress(who.Node + "|" + hex.EncodeToString(who.Incarnation[:]))
}

// IdentityOf is the inverse of AddressOf. An address without an incarnation is an error.
func IdentityOf(address raft.ServerAddress) (Identity, error) {
	at := strings.LastIndexByte(string(address), '|')
	if at < 0 {
		return Identity{}, fmt.Errorf("%q does not identify a data directory", address)
	}
	var x Hex16
	err := x.UnmarshalText([]byte(address[at+1:]))
	return Identity{string(address[:at]), x}, err
}

// dialLayer is a raft.StreamLayer that only dials.
type dialLayer struct {
	of     *Transport
	wrap   func(*stream) net.Conn
	closed chan struct{}
}

// Dial implements raft.StreamLayer. It connects only to the incarnation that the address names.
func (l *dialLayer) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	who, err := IdentityOf(address)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(l.of.ctx, timeout)
	defer cancel()
	st, them, err := l.of.hub.dial(ctx, who.Node, forRaft, l.of.lane)
	if err != nil {
		return nil, err
	}
	if them.id != who {
		_ = st.Close()
		return nil, fmt.Errorf("%w: found %s, expected %s", errOtherIncarnation, them.id, who)
	}
	if !l.of.trackConn() {
		_ = st.Close()
		return nil, ErrClosed
	}
	return &trackedConn{Conn: l.wrap(st), release: l.of.conns.Done}, nil
}

// Accept implements net.Listener. It blocks until Close.
func (l *dialLayer) Accept() (net.Conn, error) {
	<-l.closed
	return nil, net.ErrClosed
}

// Close implements net.Listener. It is called once.
func (l *dialLayer) Close() error {
	close(l.closed)
	return nil
}

// Addr implements net.Listener.
func (l *dialLayer) Addr() net.Addr { return l.of.hub.Addr() }

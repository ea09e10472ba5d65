package seeds

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"forebay/replicate/peer"
)

// network connects the nodes. Its fields hold the current faults.
type network struct {
	mu         sync.Mutex
	rng        *rand.Rand
	transports map[string]*transport // by node
	cut        map[[2]string]bool
	// lose and repeat are the percentages of messages that are lost and repeated. delay is the
	// longest delay of a request.
	lose, repeat int
	delay        time.Duration
	// busy counts the requests at one instant. Virtual time stands still while any goroutine runs,
	// so too many requests mean a busy loop. The loop is recorded, and its requests time out.
	moment time.Time
	busy   int
	loop   error
}

// mostBusy is how many requests may be sent at one instant.
const mostBusy = 2000

const rpcTimeout = 300 * time.Millisecond

var errNoAnswer = errors.New("no answer")

// transport is a node's raft.Transport. It permits the same requests as peer.Transport.
type transport struct {
	net    *network
	who    peer.Identity
	elects peer.Elects
	rpcs   chan raft.RPC
	// applied returns the node's applied index.
	applied func() uint64
	closed  chan struct{}
	once    sync.Once
}

func (n *network) attach(who peer.Identity, elects peer.Elects) *transport {
	w := &transport{
		applied: func() uint64 { return 0 }, net: n, who: who, elects: elects,
		rpcs: make(chan raft.RPC), closed: make(chan struct{}),
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.transports[who.Node] = w
	return w
}

// heal ends all faults.
func (n *network) heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.cut)
	n.lose, n.repeat, n.delay = 0, 0, 0
}

// fate is what happens to one request.
type fate struct {
	to                  *transport
	lost, unheard, more bool
	delay               time.Duration
}

func (n *network) fate(from *transport, node string, command any) fate {
	n.mu.Lock()
	defer n.mu.Unlock()
	if now := time.Now(); now != n.moment {
		n.moment, n.busy = now, 0
	}
	n.busy++
	if n.busy > mostBusy {
		n.loop = fmt.Errorf("%s sends %s %T without end", from.who.Node, node, command)
		return fate{lost: true}
	}
	hit := func(percent int) bool { return n.rng.IntN(100) < percent }
	f := fate{
		to: n.transports[node], lost: n.cut[[2]string{from.who.Node, node}] || hit(n.lose),
		unheard: n.cut[[2]string{node, from.who.Node}] || hit(n.lose), more: hit(n.repeat),
	}
	if n.delay > 0 {
		f.delay = time.Duration(n.rng.Int64N(int64(n.delay)))
	}
	return f
}

// call sends a request and waits for its answer or its timeout.
func (w *transport) call(id raft.ServerID, named raft.ServerAddress, command any, data io.Reader) (any, error) {
	f := w.net.fate(w, string(id), command)
	time.Sleep(f.delay)
	if w.isClosed() || f.lost || f.to == nil || f.to.isClosed() {
		time.Sleep(rpcTimeout)
		return nil, errNoAnswer
	}
	if err := w.permits(f.to, named, command); err != nil {
		return nil, err
	}
	if f.more && data == nil {
		again := received(command)
		go func() { // the duplicate arrives late
			time.Sleep(2 * f.delay)
			_, _ = f.to.deliver(again, nil)
		}()
	}
	answer, err := f.to.deliver(received(command), data)
	if f.unheard {
		time.Sleep(rpcTimeout)
		return nil, errNoAnswer
	}
	return answer, err
}

// received copies a request, as a network does. Raft reuses the original for its next request.
func received(command any) any {
	switch c := command.(type) {
	case *raft.AppendEntriesRequest:
		r := *c
		r.Entries = make([]*raft.Log, len(c.Entries))
		for i, e := range c.Entries {
			entry := *e
			entry.Data, entry.Extensions = bytes.Clone(e.Data), bytes.Clone(e.Extensions)
			r.Entries[i] = &entry
		}
		return &r
	case *raft.RequestVoteRequest:
		r := *c
		return &r
	case *raft.RequestPreVoteRequest:
		r := *c
		return &r
	case *raft.TimeoutNowRequest:
		r := *c
		return &r
	case *raft.InstallSnapshotRequest:
		r := *c
		return &r
	}
	panic(fmt.Sprintf("%T is no request of Raft", command))
}

// permits applies the rules of peer.Transport at both ends.
func (w *transport) permits(to *transport, named raft.ServerAddress, command any) error {
	if who, err := peer.IdentityOf(named); err == nil && who != to.who {
		return peer.ErrKeptOut
	}
	switch command.(type) {
	case *raft.RequestVoteRequest, *raft.RequestPreVoteRequest, *raft.TimeoutNowRequest:
		if !w.elects(false) || !to.elects(true) {
			return peer.ErrKeptOut
		}
	}
	return nil
}

func (w *transport) deliver(command any, data io.Reader) (any, error) {
	answers := make(chan raft.RPCResponse, 1)
	timeout := rpcTimeout
	if data != nil {
		timeout *= 10
	}
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case w.rpcs <- raft.RPC{Command: command, Reader: data, RespChan: answers}:
	case <-w.closed:
		return nil, errNoAnswer
	case <-timer.C:
		return nil, errNoAnswer
	}
	select {
	case a := <-answers:
		return a.Response, a.Error
	case <-w.closed:
		return nil, errNoAnswer
	case <-timer.C:
		return nil, errNoAnswer
	}
}

func (w *transport) isClosed() bool {
	select {
	case <-w.closed:
		return true
	default:
		return false
	}
}

// Close implements raft.WithClose.
func (w *transport) Close() error {
	w.once.Do(func() { close(w.closed) })
	return nil
}

func ask[T any](w *transport, id raft.ServerID, named raft.ServerAddress, command any, data io.Reader, into *T) error {
	answer, err := w.call(id, named, command, data)
	if got, ok := answer.(*T); err == nil && ok {
		*into = *got
	}
	return err
}

func (w *transport) Consumer() <-chan raft.RPC          { return w.rpcs }
func (w *transport) LocalAddr() raft.ServerAddress      { return peer.AddressOf(w.who) }
func (w *transport) SetHeartbeatHandler(func(raft.RPC)) {}

func (w *transport) EncodePeer(_ raft.ServerID, a raft.ServerAddress) []byte { return []byte(a) }
func (w *transport) DecodePeer(b []byte) raft.ServerAddress                  { return raft.ServerAddress(b) }

func (w *transport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

func (w *transport) AppendEntries(
	id raft.ServerID, to raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	return ask(w, id, to, args, nil, resp)
}

func (w *transport) RequestVote(
	id raft.ServerID, to raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse,
) error {
	return ask(w, id, to, args, nil, resp)
}

func (w *transport) RequestPreVote(
	id raft.ServerID, to raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse,
) error {
	return ask(w, id, to, args, nil, resp)
}

func (w *transport) TimeoutNow(
	id raft.ServerID, to raft.ServerAddress, args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse,
) error {
	return ask(w, id, to, args, nil, resp)
}

func (w *transport) InstallSnapshot(
	id raft.ServerID, to raft.ServerAddress, args *raft.InstallSnapshotRequest,
	resp *raft.InstallSnapshotResponse, data io.Reader,
) error {
	return ask(w, id, to, args, data, resp)
}

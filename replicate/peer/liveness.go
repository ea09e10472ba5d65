package peer

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"forebay/internal/base/retry"
)

const (
	// probeQueue bounds the nodes that wait to be probed after their last stream ended.
	probeQueue = 64
	// probeTimeout bounds one probe. A host refuses at once when the process has exited.
	probeTimeout = 250 * time.Millisecond
	// exitTimeout is how long an exiting process may take to close its sockets. exitPoll is the
	// wait between two probes.
	exitTimeout = 500 * time.Millisecond
	exitPoll    = 5 * time.Millisecond
	// confirmTimeout bounds the wait for the other voters. After that, Raft has noticed the
	// missing heartbeats itself.
	confirmTimeout = 2 * probeTimeout
	// inboundPoll is how often an asked node checks whether the suspect's streams have ended.
	inboundPoll = 2 * time.Millisecond
	// downKind is the call that asks whether a third node seems down. The answer is downYes or
	// empty.
	downKind = "missed"
	downYes  = "yes"
)

// streamsEnded queues a probe of a node whose last Raft stream has ended. It never blocks.
func (h *Hub) streamsEnded(node string) {
	if h.cfg.Gone == nil || h.ctx.Err() != nil {
		return
	}
	select {
	case h.probes <- node:
	default:
	}
}

// probeLoop probes the queued nodes and reports those that seem down, until the hub closes.
func (h *Hub) probeLoop() {
	for {
		select {
		case node := <-h.probes:
			ctx, cancel := context.WithTimeout(h.ctx, exitTimeout)
			if h.awaitDown(ctx, node) {
				h.cfg.Gone(node)
			}
			cancel()
		case <-h.ctx.Done():
			return
		}
	}
}

// awaitDown probes a node until it seems down. It returns false if the node opens a stream or ctx
// ends first. One probe is not enough: the kernel closes the sockets of a process one by one, so
// the listener may outlive the streams.
func (h *Hub) awaitDown(ctx context.Context, node string) bool {
	for !h.hasInbound(node) && ctx.Err() == nil {
		if h.seemsDown(node) {
			return true
		}
		_ = retry.Sleep(ctx, exitPoll)
	}
	return false
}

// seemsDown reports whether a node's process has exited, as far as this node can tell. A network
// failure also ends streams, but it does not refuse connections.
func (h *Hub) seemsDown(node string) bool { return h.refusedBy(node) && !h.hasInbound(node) }

// refusedBy reports whether a connection to the node's address is refused.
func (h *Hub) refusedBy(node string) bool {
	address, known := h.addresses.address(node)
	if !known {
		return false
	}
	conn, err := (&net.Dialer{Timeout: probeTimeout}).DialContext(h.ctx, "tcp", address)
	if err == nil {
		_ = conn.Close()
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}

// hasInbound reports whether a Raft stream that the node opened is still open.
func (h *Hub) hasInbound(node string) bool {
	return len(h.streams.matching(func(s *stream) bool {
		return s.inbound && s.purpose == forRaft && s.who.Node == node
	})) > 0
}

func (h *Hub) answerDown(ctx context.Context, call Call, out io.Writer) error {
	node := string(call.Request)
	if !h.refusedBy(node) {
		return nil
	}
	for h.hasInbound(node) { // its streams may be about to close
		_ = retry.Sleep(ctx, inboundPoll)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
	}
	_, err := io.WriteString(out, downYes)
	return err
}

// ConfirmDown reports whether a majority of voters, including this node, find that a node's
// process has exited. One node's view is not enough. A firewall, a proxy or a wrong port may
// refuse that node while the others still hear from the process.
func (h *Hub) ConfirmDown(node string, voters []string) bool {
	if !h.seemsDown(node) {
		return false
	}
	ctx, cancel := context.WithTimeout(h.ctx, confirmTimeout)
	var asking sync.WaitGroup
	defer asking.Wait()
	defer cancel()
	words := make(chan bool, len(voters))
	for _, voter := range voters {
		if voter == node || voter == h.cfg.ID.Node {
			words <- voter != node
			continue
		}
		asking.Go(func() {
			word, err := h.Call(ctx, voter, downKind, []byte(node))
			words <- err == nil && string(word) == downYes
		})
	}
	miss := 0
	for range voters {
		if <-words {
			miss++
		}
		if 2*miss > len(voters) {
			return true
		}
	}
	return false
}

// Campaign makes this node's Raft start an election at once, by sending it a TimeoutNow. Use it
// when the leader's process has exited, so that waiting for heartbeats is pointless.
func (t *Transport) Campaign() {
	self := []byte(t.hub.cfg.ID.Node)
	answer := make(chan raft.RPCResponse, 1)
	rpc := raft.RPC{
		Command: &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{
			ProtocolVersion: raft.ProtocolVersionMax, ID: self, Addr: self,
		}},
		RespChan: answer,
	}
	select {
	case t.consumer <- rpc:
		select {
		case <-answer:
		case <-t.ctx.Done():
		}
	case <-t.ctx.Done():
	}
}

package peer

import (
	"fmt"
	"net"
	"sync"
	"time"
)

const (
	// maxRPCBytes bounds a Raft request other than a snapshot. It fits 64 entries of 1 MiB, with
	// room to spare.
	maxRPCBytes = 80 << 20
	// installSnapshot is the first byte of a snapshot request in raft's protocol. A snapshot needs
	// no size limit, because it streams to disk.
	installSnapshot = 2
	// A request that has begun must arrive at minRate or faster, after requestGrace.
	requestGrace = 10 * time.Second
	minRate      = 64 << 10 // bytes per second
	// flowChunk is how many bytes of a snapshot are written under one deadline.
	flowChunk = 256 << 10
)

// pacedConn adds deadlines and a size limit to an accepted Raft stream, because raft's transport
// sets none. Requests and answers alternate, so the first byte after an answer begins a request.
// One goroutine uses it at a time.
type pacedConn struct {
	*stream
	hub       *Hub
	inRequest bool // a request is being read
	started   time.Time
	got       int64
	limit     int64 // in bytes; 0 means no limit
}

// Read implements net.Conn.
func (p *pacedConn) Read(buf []byte) (int, error) {
	if !p.inRequest {
		_ = p.SetReadDeadline(time.Now().Add(p.hub.cfg.IdleTimeout))
		n, err := p.stream.Read(buf)
		if n > 0 {
			p.inRequest, p.started, p.got, p.limit = true, time.Now(), int64(n), maxRPCBytes
			if buf[0] == installSnapshot {
				p.limit = 0
			}
		}
		return n, err
	}
	if p.limit > 0 && p.got > p.limit {
		return 0, p.refuse(fmt.Errorf("the request is larger than %d bytes", p.limit))
	}
	_ = p.SetReadDeadline(p.started.Add(requestGrace + time.Duration(p.got)*time.Second/minRate))
	n, err := p.stream.Read(buf)
	p.got += int64(n)
	return n, err
}

// Write implements net.Conn. It sends the answer, which ends the request.
func (p *pacedConn) Write(buf []byte) (int, error) {
	p.inRequest = false
	_ = p.SetWriteDeadline(time.Now().Add(p.hub.cfg.BulkTimeout))
	return p.stream.Write(buf)
}

// refuse logs err once per peer, and returns it.
func (p *pacedConn) refuse(err error) error {
	if p.hub.logged.first(fmt.Sprintf("rpc %s", p.who), "size", Rejection{Node: p.who.Node}) {
		p.hub.cfg.Logger.Error("rejected a Raft request from a peer", "peer", p.who.String(), "lane", p.lane,
			"error", err)
	}
	return err
}

// snapshotConn is a dialled stream for one snapshot. The transfer may take any time while it makes
// progress. Raft's own deadline depends on the size alone, and is ignored.
type snapshotConn struct {
	*stream
	timeout time.Duration
}

// SetDeadline implements net.Conn.
func (f *snapshotConn) SetDeadline(time.Time) error { return nil }

// Write implements net.Conn.
func (f *snapshotConn) Write(buf []byte) (int, error) {
	n := 0
	for n < len(buf) {
		_ = f.SetWriteDeadline(time.Now().Add(f.timeout / 3))
		m, err := f.stream.Write(buf[n:min(n+flowChunk, len(buf))])
		n += m
		if err != nil {
			return n, err
		}
	}
	return n, nil
}

// Read implements net.Conn. The answer comes once the snapshot is on disk and restored.
func (f *snapshotConn) Read(buf []byte) (int, error) {
	_ = f.SetReadDeadline(time.Now().Add(2 * f.timeout))
	return f.stream.Read(buf)
}

// trackedConn is a stream that Raft holds. It calls release when Raft closes it.
type trackedConn struct {
	net.Conn
	release func()
	once    sync.Once
}

// Close implements net.Conn.
func (h *trackedConn) Close() error {
	err := h.Conn.Close()
	h.once.Do(h.release)
	return err
}

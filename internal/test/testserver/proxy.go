package testserver

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
)

// Verdict says what a [Proxy] does with bytes that a client sends.
type Verdict int

// Verdicts of a [Rule].
const (
	// Pass sends the bytes on.
	Pass Verdict = iota
	// Cut closes both sides of the connection. The server does not get the bytes.
	Cut
	// LoseAnswers sends the bytes on. The client gets no more answers on this connection.
	LoseAnswers
)

// Rule judges each piece that a client sends. A rule that blocks delays the piece: the server
// gets it late, even if the client has gone. It must return when ctx ends.
// Several connections may call a rule at once.
type Rule func(ctx context.Context, sent []byte) Verdict

// Proxy forwards TCP connections to a server, and breaks them on request.
// It is safe for concurrent use.
type Proxy struct {
	// Addr is where clients connect.
	Addr string

	upstream atomic.Pointer[string]
	rule     atomic.Pointer[Rule]
	refusing atomic.Bool
	links    sync.Map // of *link
}

// link is one connection through the proxy.
type link struct {
	client, server net.Conn
	silent         atomic.Bool
}

func (l *link) close() {
	_ = l.client.Close()
	_ = l.server.Close()
}

// NewProxy starts a proxy in front of an address. It ends with the test.
func NewProxy(tb testing.TB, upstream string) *Proxy {
	tb.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(tb, err)
	p := &Proxy{Addr: listener.Addr().String()}
	p.Redirect(upstream)
	ctx, cancel := context.WithCancel(context.Background())
	var work sync.WaitGroup
	work.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			work.Go(func() { p.serve(ctx, client) })
		}
	})
	tb.Cleanup(func() {
		cancel()
		listener.Close()
		work.Wait()
	})
	return p
}

// Redirect sends new connections to another server, as a fail-over does.
func (p *Proxy) Redirect(upstream string) { p.upstream.Store(&upstream) }

// Judge sets the rule for all connections. Nil passes everything.
func (p *Proxy) Judge(rule Rule) { p.rule.Store(&rule) }

// Refuse cuts all connections and closes new ones at once, until it is called with false.
func (p *Proxy) Refuse(refuse bool) {
	p.refusing.Store(refuse)
	if refuse {
		p.CutAll()
	}
}

// CutAll closes all present connections.
func (p *Proxy) CutAll() {
	// A client may connect again at once, and Range could meet that connection too.
	var present []*link
	for l := range p.links.Range {
		present = append(present, l.(*link))
	}
	for _, l := range present {
		l.close()
	}
}

func (p *Proxy) serve(ctx context.Context, client net.Conn) {
	server, err := new(net.Dialer).DialContext(ctx, "tcp", *p.upstream.Load())
	if err != nil {
		_ = client.Close()
		return
	}
	l := &link{client: client, server: server}
	p.links.Store(l, nil)
	defer p.links.Delete(l)
	defer context.AfterFunc(ctx, l.close)()
	defer l.close()
	if p.refusing.Load() {
		return
	}
	var answers sync.WaitGroup
	answers.Go(l.answer)
	p.forward(ctx, l)
	answers.Wait()
}

// forward copies from the client to the server, by the rule.
func (p *Proxy) forward(ctx context.Context, l *link) {
	buffer := make([]byte, 64<<10)
	for {
		n, err := l.client.Read(buffer)
		if rule := p.rule.Load(); n > 0 && rule != nil && *rule != nil {
			switch (*rule)(ctx, buffer[:n]) {
			case Cut:
				l.close()
				return
			case LoseAnswers:
				l.silent.Store(true)
			}
		}
		if _, failed := l.server.Write(buffer[:n]); failed != nil || err != nil {
			// The server still carries out what it has got.
			_ = l.server.(*net.TCPConn).CloseWrite()
			return
		}
	}
}

// answer copies from the server to the client.
func (l *link) answer() {
	defer l.close()
	buffer := make([]byte, 64<<10)
	for {
		n, err := l.server.Read(buffer)
		if !l.silent.Load() {
			_, _ = l.client.Write(buffer[:n])
		}
		if err != nil {
			return
		}
	}
}

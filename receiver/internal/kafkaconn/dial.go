package kafkaconn

import (
	"context"
	"crypto/tls"
	"net"
	"sync"
	"time"
)

// Dialer opens connections to brokers, and closes them all when its context ends.
type Dialer struct {
	ctx     context.Context
	open    OpenFunc
	timeout time.Duration
	tls     func() (*tls.Config, error)
}

// OpenFunc opens a plain connection, like net.Dialer.DialContext.
type OpenFunc func(ctx context.Context, network, address string) (net.Conn, error)

// NewDialer returns a dialer whose connections end with ctx. timeout bounds the opening and the
// TLS handshake together. conf is called for each connection, and gives nil without TLS.
func NewDialer(ctx context.Context, open OpenFunc, timeout time.Duration, conf func() (*tls.Config, error)) *Dialer {
	return &Dialer{ctx: ctx, open: open, timeout: timeout, tls: conf}
}

// Dial implements golang.org/x/net/proxy.Dialer, for sarama, whose requests take no context.
func (d *Dialer) Dial(network, addr string) (net.Conn, error) {
	return d.dial(d.ctx, network, addr)
}

// dial opens a connection that lives as long as the dialer's context, not ctx.
func (d *Dialer) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	defer context.AfterFunc(d.ctx, cancel)()
	conf, err := d.tls()
	if err != nil {
		return nil, err
	}
	c, err := d.open(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	if tell, ok := ctx.Value(onDial{}).(func()); ok {
		tell()
	}
	plain := &conn{Conn: c, ctx: d.ctx, forget: context.AfterFunc(d.ctx, func() { _ = c.Close() })}
	if conf == nil {
		return plain, nil
	}
	if conf.ServerName == "" {
		host, _, err := net.SplitHostPort(addr)
		if err != nil {
			host = addr
		}
		conf = conf.Clone()
		conf.ServerName = host
	}
	secure := tls.Client(plain, conf)
	if err := secure.HandshakeContext(ctx); err != nil {
		_ = plain.Close()
		return nil, err
	}
	return secure, nil
}

// conn is a connection that ends with its dialer's context. Its read deadline limits silence, not
// the whole response. So a slow link gets the time that it needs while bytes keep coming.
type conn struct {
	net.Conn
	ctx    context.Context //nolint:containedctx // the connection ends with the dialer's context
	once   sync.Once
	forget func() bool

	mu      sync.Mutex
	silence time.Duration // allowed between two reads; 0: the deadline is not extended
}

// SetDeadline sets the read and write deadlines.
func (c *conn) SetDeadline(t time.Time) error {
	c.allow(t)
	return c.Conn.SetDeadline(t)
}

// SetReadDeadline takes a future time before a response is read, or a past time to end a read.
func (c *conn) SetReadDeadline(t time.Time) error {
	c.allow(t)
	return c.Conn.SetReadDeadline(t)
}

func (c *conn) allow(t time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.silence = 0
	if !t.IsZero() {
		c.silence = max(0, time.Until(t))
	}
}

func (c *conn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n == 0 || err != nil {
		return n, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.silence > 0 {
		err = c.Conn.SetReadDeadline(time.Now().Add(c.silence))
	}
	return n, err
}

// Write fails as soon as the context has ended. The connection closes slightly later, and a
// request could otherwise slip out in between.
func (c *conn) Write(p []byte) (int, error) {
	if c.ctx.Err() != nil {
		return 0, net.ErrClosed
	}
	return c.Conn.Write(p)
}

func (c *conn) Close() error {
	c.once.Do(func() { c.forget() })
	return c.Conn.Close()
}

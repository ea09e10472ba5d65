package node

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"syscall"
	"time"

	"forebay/gateway/internal/admin"
	"forebay/gateway/internal/config"
	"forebay/internal/base/certs"
	"forebay/internal/base/retry"
	"forebay/internal/storage/datadir"
)

// serve serves HTTP until stop is called. It waits for a predecessor to release the address.
func (n *Node) serve(ctx context.Context) (stop func(), err error) {
	var speaker admin.Node = n
	if n.config.Cluster != nil {
		speaker = n.inCluster()
	}
	server := admin.New(admin.Options{Node: speaker, Tokens: n.tokens, Metrics: n.scraped()})
	server.ErrorLog = slog.NewLogLogger(n.logger.Handler(), slog.LevelDebug)
	if server.TLSConfig, err = n.httpTLS(); err != nil {
		return nil, fmt.Errorf("node.tls: %w", err)
	}
	listener, err := listen(ctx, "node.http", n.config.Node.HTTP, n.machine.serveWait, func() {
		n.logger.Warn("waiting: another process has the address of node.http", "address", n.config.Node.HTTP, "at_most", n.machine.serveWait)
	})
	if errors.Is(err, datadir.ErrInUse) {
		if holder := datadir.Holder(n.config.Node.DataDir); holder != "" {
			return nil, fmt.Errorf("%w; the data directory %s is in use, too (%q): this node runs already", err, n.config.Node.DataDir, holder)
		}
	}
	if err != nil {
		return nil, err
	}
	listener = n.guard(server, listener)
	n.connections.addServer(server)
	n.mu.Lock()
	n.address = listener.Addr().String()
	n.mu.Unlock()
	served := make(chan struct{})
	go func() {
		defer close(served)
		err := serveOn(server, listener)
		if !errors.Is(err, http.ErrServerClosed) {
			n.fail(fmt.Errorf("serving HTTP: %w", err))
		}
	}()
	stopPage := n.runPage()
	return func() {
		stopPage() // ends the event streams, for which Shutdown would wait
		ctx, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
		defer cancel()
		if err := server.Shutdown(ctx); err != nil {
			_ = server.Close()
		}
		<-served
	}, nil
}

// tokens returns the tokens in force, which a reload can change.
func (n *Node) tokens() admin.Tokens {
	c := &n.current().Node
	return admin.Tokens{Change: string(c.Token), Read: string(c.ReadToken)}
}

func serveOn(server *http.Server, listener net.Listener) error {
	if server.TLSConfig != nil {
		return server.ServeTLS(listener, "", "")
	}
	return server.Serve(listener)
}

// httpTLS serves the certificate of the configuration in force. It is nil for plain HTTP.
func (n *Node) httpTLS() (*tls.Config, error) {
	first := n.config.HTTPCertificate()
	if first == nil {
		return nil, nil
	}
	certificate, err := certs.NewRenewing(func() (cert, key string) {
		files := cmp.Or(n.current().HTTPCertificate(), first)
		return files.Cert, files.Key
	}, n.logger)
	if err != nil {
		return nil, err
	}
	return &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: certificate.Get}, nil
}

// serverTLS reads a certificate and its key once. A nil table means plain HTTP.
func serverTLS(c *config.ServerTLS) (*tls.Config, error) {
	if c == nil {
		return nil, nil
	}
	pair, err := certs.ReadPair(c.Cert, c.Key)
	if err != nil {
		return nil, err
	}
	return &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{*pair}}, nil
}

// listen listens on address, and waits up to limit if that is in use. It calls notify once, when
// the wait begins. key names the setting, for errors.
func listen(ctx context.Context, key, address string, limit time.Duration, notify func()) (net.Listener, error) {
	deadline := time.Now().Add(limit)
	notify = sync.OnceFunc(notify)
	for {
		l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", address)
		switch {
		case err == nil:
			return l, nil
		case ctx.Err() != nil: // stopped during the name lookup
			return nil, context.Cause(ctx)
		case !errors.Is(err, syscall.EADDRINUSE):
			return nil, fmt.Errorf("listening on %s: %w", key, err)
		case !time.Now().Before(deadline):
			return nil, fmt.Errorf("%s %s is %w: end that one (another node runs already?), or set another address", key, address, datadir.ErrInUse)
		}
		notify()
		if retry.Sleep(ctx, 100*time.Millisecond) != nil {
			return nil, context.Cause(ctx)
		}
	}
}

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
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"forebay/gateway/internal/config/resources"
	"forebay/gateway/internal/server/admin"
	"forebay/gateway/internal/server/listen"
	"forebay/internal/base/certs"
	"forebay/internal/storage/datadir"
)

// serve serves HTTP until stop is called. It waits for a predecessor to release the address.
func (n *Node) serve(ctx context.Context) (stop func(), err error) {
	server := admin.New(admin.Options{Node: n.services.speaker(), Tokens: n.tokens, Metrics: n.services.metrics.Gatherer()})
	server.ErrorLog = slog.NewLogLogger(n.logger.Handler(), slog.LevelDebug)
	if server.TLSConfig, err = n.httpTLS(); err != nil {
		return nil, fmt.Errorf("node.tls: %w", err)
	}
	listener, err := listen.On(ctx, "node.http", n.config.Node.HTTP, n.machine.serveWait, func() {
		n.logger.Warn("the node.http address is in use by another process; waiting for it to be released", "address", n.config.Node.HTTP, "at_most", n.machine.serveWait)
	})
	if errors.Is(err, datadir.ErrInUse) {
		if holder := datadir.Holder(n.config.Node.DataDir); holder != "" {
			return nil, fmt.Errorf("%w; the data directory %s is also in use (%q), so this node is already running", err, n.config.Node.DataDir, holder)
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
	stopServer := listen.Serve(server, listener, func(err error) { n.fail(fmt.Errorf("serving HTTP: %w", err)) })
	webUI := n.services.api.WebUI
	stopPage := webUI.Run()
	return func() {
		stopPage() // ends the event streams, for which Shutdown would wait
		stopServer()
	}, nil
}

// tokens returns the tokens in force, which a reload can change.
func (n *Node) tokens() admin.Tokens {
	c := &n.current().Node
	return admin.Tokens{Change: string(c.Token), Read: string(c.ReadToken)}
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

// guard limits and counts the connections to node.http.
func (n *Node) guard(server *http.Server, listener net.Listener) net.Listener {
	most, once := resources.HTTPConns(resources.OpenFiles()), rate.Sometimes{Interval: time.Hour}
	gate := admin.NewGate(listener, most, func() {
		once.Do(func() {
			n.logger.Warn("connection limit reached on node.http; closing idle connections", "takes", most)
		})
	})
	gate.Guard(server)
	n.metrics.MustRegister(
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "forebay_http_connections", Help: "Number of open connections to node.http.",
		}, func() float64 { return float64(gate.Open()) }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "forebay_http_connections_closed_total", Help: "Number of idle connections to node.http that were closed to make room for new ones.",
		}, func() float64 { return float64(gate.TurnedOut()) }),
	)
	return gate
}

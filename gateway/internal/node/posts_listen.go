package node

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"forebay/gateway/internal/admin"
	"forebay/gateway/internal/config"
	"forebay/receiver/httpin"
)

const (
	// bodyShare and forwardedShare are the fractions of node.memory for the bodies of POSTs, and
	// for the POSTs that other nodes pass on.
	bodyShare, forwardedShare = 4, 8
	// certificateCheck is how often a receiver's certificate is read again, at most.
	certificateCheck = time.Second
)

// servePosts runs the listeners of the HTTP receivers until stop is called. They answer 503 until
// the lanes have leaders.
func (n *Node) servePosts(ctx context.Context) (stop func(), err error) {
	var stops []func()
	stop = func() {
		var all sync.WaitGroup
		for _, stop := range stops {
			all.Go(stop)
		}
		all.Wait()
		n.posts.router.Close()
	}
	for _, warning := range n.config.ListenerWarnings() {
		n.logger.Warn("an HTTP receiver is not protected", "reason", warning.String())
	}
	sources := n.config.HTTPSources()
	memory := httpin.NewMemory(int64(n.config.Node.Memory) / bodyShare)
	for _, from := range sources {
		most := postConns(openFiles(), filesNeeded(&n.config.Config), len(sources))
		if most < from.HTTP.MaxConnections {
			n.logger.Warn("an HTTP receiver takes fewer connections than its maxConnections, so that the log keeps its files: "+moreFiles,
				"receiver", from.Name, "takes", most)
		}
		stopOne, err := n.listenForPosts(ctx, from, memory, min(most, from.HTTP.MaxConnections))
		if err != nil {
			stop()
			return nil, err
		}
		stops = append(stops, stopOne)
	}
	return stop, nil
}

// preparePosts builds what the terms and the other nodes need. It starts nothing.
func (n *Node) preparePosts() {
	metrics, err := httpin.NewMetrics(n.metrics)
	if err != nil {
		panic(fmt.Sprintf("node: registering the metrics of posts: %v", err))
	}
	n.posts.metrics = metrics
	n.posts.router = httpin.NewRouter(postRoutes{n}, int64(n.config.Node.Memory)/forwardedShare, metrics)
	n.metrics.MustRegister(keyCounts{n, prometheus.NewDesc("forebay_idempotency_keys",
		"Idempotency keys within their window, in a lane that this node leads.", []string{"receiver", "lane"}, nil)})
}

// postConns is one receiver's share of the files. The log needs about needed, and gets twice that.
// node.http and the handshakes of peers keep their shares.
func postConns(files, needed, receivers int) int {
	return max((files-2*needed-httpConns(files)-handshakes(files))/receivers, minHTTPConns)
}

// listenForPosts serves one receiver, with at most that many connections.
func (n *Node) listenForPosts(ctx context.Context, from config.Source, memory *httpin.Memory, conns int) (stop func(), err error) {
	server := (&httpin.Handler{
		Receiver: from.Name, Settings: func() httpin.Settings { return n.postSettings(from) },
		Send: n.posts.router.Send, Memory: memory, Metrics: n.posts.metrics,
	}).Server()
	server.ErrorLog = slog.NewLogLogger(n.logger.Handler(), slog.LevelDebug)
	if server.TLSConfig, err = n.postTLS(from); err != nil {
		return nil, fmt.Errorf("%s: %w", from.Key("http.tls"), err)
	}
	key := from.Key("http.listen")
	listener, err := listen(ctx, key, from.HTTP.Listen, n.machine.serveWait, func() {
		n.logger.Warn("waiting: another process has the address of an HTTP receiver", "key", key, "address", from.HTTP.Listen, "at_most", n.machine.serveWait)
	})
	if err != nil {
		return nil, err
	}
	once := rate.Sometimes{Interval: time.Hour}
	gate := admin.NewGate(listener, conns, func() {
		once.Do(func() {
			n.logger.Warn("more connections to an HTTP receiver than it takes: idle ones are closed", "receiver", from.Name, "takes", conns)
		})
	})
	gate.Guard(server)
	n.metrics.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "forebay_post_connections", Help: "Connections to an HTTP receiver that are open.",
		ConstLabels: prometheus.Labels{"receiver": from.Name},
	}, func() float64 { return float64(gate.Open()) }))
	n.connections.addReceiver(server)
	n.logger.Info("taking records over HTTP", "receiver", from.Name, "address", listener.Addr().String(), "topics", from.PostedTopics())
	var serving sync.WaitGroup
	serving.Go(func() {
		if err := serveOn(server, gate); !errors.Is(err, http.ErrServerClosed) {
			n.fail(fmt.Errorf("serving %s: %w", key, err))
		}
	})
	return func() {
		ctx, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
		defer cancel()
		if err := server.Shutdown(ctx); err != nil {
			_ = server.Close()
		}
		serving.Wait()
	}, nil
}

// inForce returns an HTTP receiver as the configuration in force has it.
func (n *Node) inForce(from config.Source) config.Source {
	if now := n.current().Receivers[from.Name]; now.HTTP != nil {
		from.NamedReceiver = now
	}
	return from
}

func (n *Node) postSettings(from config.Source) httpin.Settings {
	from = n.inForce(from)
	s := httpin.Settings{
		Topics: from.PostedTopics(), MaxBodyBytes: int64(from.HTTP.MaxBodyBytes), BodyTimeout: time.Duration(from.HTTP.BodyTimeout),
	}
	for _, token := range from.HTTP.Tokens {
		s.Tokens = append(s.Tokens, string(token))
	}
	return s
}

// postTLS returns nil for plain HTTP. New connections get a renewed certificate. While its files
// cannot be read, they get the last one that could.
func (n *Node) postTLS(from config.Source) (*tls.Config, error) {
	if from.HTTP.TLS == nil {
		return nil, nil
	}
	var current atomic.Pointer[tls.Certificate]
	load := func() error {
		files := from.HTTP.TLS
		if now := n.inForce(from).HTTP.TLS; now != nil {
			files = now
		}
		pair, err := tls.LoadX509KeyPair(files.Cert, files.Key)
		if err != nil {
			return fmt.Errorf("reading the certificate %s and its key %s: %w", files.Cert, files.Key, err)
		}
		current.Store(&pair)
		return nil
	}
	check, warn := rate.Sometimes{Interval: certificateCheck}, rate.Sometimes{Interval: time.Hour}
	return &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		check.Do(func() {
			if err := load(); err != nil {
				warn.Do(func() {
					n.logger.Warn("an HTTP receiver keeps its old certificate", "receiver", from.Name, "error", err)
				})
			}
		})
		return current.Load(), nil
	}}, load()
}

// keyCounts exports the number of idempotency keys.
type keyCounts struct {
	n    *Node
	desc *prometheus.Desc
}

func (k keyCounts) Describe(out chan<- *prometheus.Desc) { out <- k.desc }

func (k keyCounts) Collect(out chan<- prometheus.Metric) {
	for _, local := range k.n.localLanes() {
		w := k.n.writerOf(local.number)
		if w == nil {
			continue
		}
		for _, from := range k.n.current().HTTPSources() {
			out <- prometheus.MustNewConstMetric(k.desc, prometheus.GaugeValue, float64(w.Status(from.Name).Keys), from.Name, fmt.Sprint(local.number))
		}
	}
}

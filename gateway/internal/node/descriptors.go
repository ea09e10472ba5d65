package node

import (
	"net"
	"net/http"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"forebay/gateway/internal/admin"
	"forebay/gateway/internal/config"
)

// LimitNOFILE, or ulimit -n, bounds the open files and connections of the process. Clients must
// not use them up, because a log that cannot open its next segment ends the node. Go raises the
// soft limit to the hard one at the start.

const (
	// maxHTTPConns and minHTTPConns bound the connections to node.http, whatever the limit is.
	maxHTTPConns = 512
	minHTTPConns = 2
	// leastFiles is what a single node with one sink has open.
	leastFiles = 26
	// brokerFiles is what one Kafka client has open for each broker.
	brokerFiles = 4
	// maxHandshakes and minHandshakes bound the connections to cluster.listen that have not
	// finished the handshake.
	maxHandshakes = 64
	minHandshakes = 8
)

// openFiles is how many files this process may have open.
func openFiles() int {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return 1024 // the default of Linux
	}
	return int(min(limit.Cur, 1<<30))
}

// httpConns is the share of node.http: a quarter of the files, or half of what the log leaves if
// that is less.
func httpConns(files int) int {
	return min(max(min(files/4, (files-leastFiles)/2), minHTTPConns), maxHTTPConns)
}

// handshakes is the share of connections that have not finished the handshake.
func handshakes(files int) int { return min(max(files/16, minHandshakes), maxHandshakes) }

// filesNeeded estimates the open files of a healthy node, without clients of node.http. It needs
// more with unlisted brokers, or with many readers of old segments.
func filesNeeded(c *config.Config) int {
	const process, lane, peer = 16, 16, 16
	lanes, others := 1, 0
	if c.Cluster != nil {
		others = len(c.Cluster.Peers) - 1
		lanes = max(int(c.Cluster.Lanes), len(c.Cluster.Peers))
	}
	perLane := lane + peer*others
	for _, from := range c.KafkaSources() {
		perLane += brokerFiles * len(from.Kafka.Brokers)
	}
	for _, s := range c.Sinks {
		perLane += sinkFiles(s)
	}
	return process + lanes*perLane
}

// sinkFiles estimates the open files of one sink in one lane. Each attempt has a connection.
func sinkFiles(s config.Sink) int {
	const besides = 3
	attempts := max(s.Concurrency, 1)
	if s.Speculation.Enabled {
		attempts *= 2
	}
	if kafka, ok := s.Settings().(interface{ ListedBrokers() int }); ok {
		return besides + attempts + brokerFiles*kafka.ListedBrokers()
	}
	return besides + attempts
}

// warnFewFiles warns if the limit of open files is below what the node will need.
func (n *Node) warnFewFiles() {
	if may, needs := openFiles(), filesNeeded(&n.config.Config); may-httpConns(may) < needs {
		n.logger.Warn("this process may have few files open at a time: "+moreFiles, "may", may, "needs_about", needs+httpConns(may))
	}
}

const moreFiles = "raise LimitNOFILE of its unit, or ulimit -n, and start it again"

// guard limits and counts the connections to node.http.
func (n *Node) guard(server *http.Server, listener net.Listener) net.Listener {
	most, once := httpConns(openFiles()), rate.Sometimes{Interval: time.Hour}
	gate := admin.NewGate(listener, most, func() {
		once.Do(func() {
			n.logger.Warn("more connections to node.http than it takes: those that ask nothing are closed", "takes", most)
		})
	})
	gate.Guard(server)
	n.metrics.MustRegister(
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "forebay_http_connections", Help: "Connections to node.http that are open.",
		}, func() float64 { return float64(gate.Open()) }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "forebay_http_connections_closed_total", Help: "Connections to node.http that asked nothing, and were closed to make room for others.",
		}, func() float64 { return float64(gate.TurnedOut()) }),
	)
	return gate
}

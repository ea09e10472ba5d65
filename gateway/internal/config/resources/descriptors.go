package resources

import (
	"log/slog"
	"syscall"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/config/dbpools"
	"forebay/sinks"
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

// OpenFiles is how many files this process may have open.
func OpenFiles() int {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return 1024 // the default of Linux
	}
	return int(min(limit.Cur, 1<<30))
}

// HTTPConns is the share of node.http: a quarter of the files, or half of what the log leaves if
// that is less.
func HTTPConns(files int) int {
	return min(max(min(files/4, (files-leastFiles)/2), minHTTPConns), maxHTTPConns)
}

// Handshakes is the share of connections that have not finished the handshake.
func Handshakes(files int) int { return min(max(files/16, minHandshakes), maxHandshakes) }

// FilesNeeded estimates the open files of a healthy node, without clients of node.http. It needs
// more with unlisted brokers, or with many readers of old segments.
func FilesNeeded(c *config.Config) int {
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
	pooled := 0
	for _, pool := range dbpools.Of(c) {
		pooled += min(pool.Limit, lanes*pool.Attempts)
		perLane -= pool.Attempts // sinkFiles has counted a connection for each
	}
	return process + lanes*perLane + pooled
}

// sinkFiles estimates the open files of one sink in one lane. Each attempt has a connection.
func sinkFiles(s config.Sink) int {
	const besides = 3
	attempts := max(s.Concurrency, s.RequestsAtOnce(), 1)
	if s.Speculation.Enabled {
		attempts *= 2
	}
	if kafka, ok := s.Settings().(sinks.BrokerSettings); ok {
		return besides + attempts + brokerFiles*kafka.ListedBrokers()
	}
	return besides + attempts
}

// WarnFewFiles warns if the limit of open files is below what the node will need.
func WarnFewFiles(c *config.Config, logger *slog.Logger) {
	if may, needs := OpenFiles(), FilesNeeded(c); may-HTTPConns(may) < needs {
		logger.Warn("the open file limit is lower than this node may need: "+MoreFiles, "may", may, "needs_about", needs+HTTPConns(may))
	}
}

// MoreFiles is the advice for a process that is short of files.
const MoreFiles = "raise LimitNOFILE in the systemd unit, or ulimit -n, and restart the node"

// PostConns is one receiver's share of the files. The log needs about needed, and gets twice that.
// node.http and the handshakes of peers keep their shares.
func PostConns(files, needed, receivers int) int {
	return max((files-2*needed-HTTPConns(files)-Handshakes(files))/receivers, minHTTPConns)
}

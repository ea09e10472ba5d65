package config

import (
	"math"
	"net"
	"time"

	"forebay/internal/base/setting"
)

// Node is the table [node]: this process.
type Node struct {
	// ID names the node.
	ID string `toml:"id"`
	// Gateway names the whole cluster. Sinks store it beside each batch.
	Gateway string `toml:"gateway"`
	// DataDir holds the log and the state. It is required.
	DataDir string `toml:"dataDir"`
	// HTTP is the address of the API, the metrics and the health checks.
	HTTP string `toml:"http"`
	// Token is required of every command that changes something. If it is not set, only a client
	// on loopback may change anything.
	Token Secret `toml:"token"`
	// ReadToken may read, but sees no records. If it is not set, reading needs no token.
	ReadToken Secret `toml:"readToken"`
	// TLS serves HTTP with a certificate. An address beyond loopback requires TLS and Token.
	TLS *ServerTLS `toml:"tls"`
	// ClusterTLS serves HTTP with the certificate of cluster.tls, in place of TLS.
	ClusterTLS bool `toml:"clusterTLS"`
	// Insecure lifts the requirement of TLS and Token.
	Insecure bool `toml:"insecure"`
	// Memory is the budget for buffers and a soft limit of the process.
	// The Go heap gets what the machine code leaves of it.
	Memory Size `toml:"memory"`
	// StopTimeout bounds a graceful stop.
	StopTimeout Duration `toml:"stopTimeout"`
	LogLevel    string   `toml:"logLevel"`
	LogFormat   string   `toml:"logFormat"`
	// LagSeries is the most series of lag that a lane exports. 0 means one for each partition.
	LagSeries int `toml:"lagSeries"`
	// SinkSeries selects how many series the metrics of a sink have. If it is not set, they have
	// the full series.
	SinkSeries SinkSeries `toml:"sinkSeries,omitempty" since:"0.6"`
	// CertificateWarning is how long before the expiry of a certificate the status warns about it.
	CertificateWarning Duration `toml:"certificateWarning" since:"0.7"`
	// Rack is the broker.rack of the Kafka brokers near this node. It lets the node fetch from
	// them.
	Rack string `toml:"rack" since:"0.4"`
}

// SinkSeries is a value of node.sinkSeries.
type SinkSeries string

const (
	// FullSinkSeries exports each metric of a sink once for every lane.
	FullSinkSeries SinkSeries = "full"
	// CompactSinkSeries aggregates the metrics of a sink over the node's lanes, and exports no
	// histogram buckets for individual sinks.
	CompactSinkSeries SinkSeries = "compact"
)

// manySinks is the number of sinks above which the full series cause a warning. At this number,
// they amount to about 10,000 series for each lane.
const manySinks = 100

// ServerTLS names the PEM files of a certificate and its key.
type ServerTLS struct {
	Cert string `toml:"cert" file:"pem"`
	Key  string `toml:"key" file:"pem"`
}

func defaultNode() Node {
	return Node{
		ID:          "n1",
		Gateway:     "forebay",
		HTTP:        "127.0.0.1:8420",
		Memory:      256 << 20,
		StopTimeout: Duration(30 * time.Second),
		LogLevel:    "info",
		LogFormat:   "text",
		LagSeries:   1000,

		CertificateWarning: Duration(30 * 24 * time.Hour),
	}
}

// HTTPCertificate returns the files with which HTTP is served. It is nil for plain HTTP.
func (c *Config) HTTPCertificate() *ServerTLS {
	if c.Node.ClusterTLS && c.Cluster != nil && c.Cluster.TLS != nil {
		return &ServerTLS{Cert: c.Cluster.TLS.Cert, Key: c.Cluster.TLS.Key}
	}
	return c.Node.TLS
}

// validateClusterTLS checks node.clusterTLS. cluster is nil for a single node.
func (n *Node) validateClusterTLS(cluster *Cluster, report Report) {
	switch {
	case !n.ClusterTLS:
	case n.TLS != nil:
		report("clusterTLS", "cannot be combined with node.tls, because both specify the HTTP certificate: remove one of them")
	case cluster == nil || cluster.TLS == nil:
		report("clusterTLS", "uses the certificate in [cluster.tls], but that table is missing: add it, or use node.tls instead")
	}
}

func (n *Node) validate(cluster *Cluster, report Report) {
	n.validateClusterTLS(cluster, report)
	if !validName.MatchString(n.ID) {
		report("id", nameRule)
	}
	if !validName.MatchString(n.Gateway) {
		report("gateway", nameRule)
	}
	setting.Required(report, "dataDir", n.DataDir, `"/var/lib/forebay"`)
	setting.OneOf(report, "logLevel", n.LogLevel, "debug", "info", "warn", "error")
	setting.OneOf(report, "logFormat", n.LogFormat, "text", "json")
	setting.Within(report, "memory", n.Memory, 64<<20, math.MaxInt64, "64MiB", "")
	setting.Within(report, "stopTimeout", n.StopTimeout, Duration(time.Second), Duration(time.Hour), "1s", "1h")
	setting.Within(report, "certificateWarning", n.CertificateWarning, 0, math.MaxInt64, "0s", "")
	setting.Within(report, "lagSeries", n.LagSeries, 0, math.MaxInt, "0", "")
	if n.SinkSeries != "" {
		setting.OneOf(report, "sinkSeries", n.SinkSeries, FullSinkSeries, CompactSinkSeries)
	}
	switch {
	case n.ReadToken != "" && n.Token == "":
		report("readToken", "requires node.token as well; without it, any user on this machine can make changes and view records")
	case n.ReadToken != "" && n.ReadToken == n.Token:
		report("readToken", "must differ from node.token, so that read-only clients cannot make changes")
	}
	if n.TLS != nil {
		setting.Required(report, "tls.cert", n.TLS.Cert, `"node.crt"`)
		setting.Required(report, "tls.key", n.TLS.Key, `"node.key"`)
	}
	host, port, err := net.SplitHostPort(n.HTTP)
	if err != nil || !isPort(port) {
		report("http", `must be an address with a port, such as "127.0.0.1:8420"`)
		return
	}
	if !isLoopback(host) && !n.Insecure && (n.Token == "" || (n.TLS == nil && !n.ClusterTLS)) {
		report("http", "listening on a non-loopback address requires node.token and node.tls: set both, or set node.insecure = true to accept the risk")
	}
}

// warnOfLargeScrapes does not warn if node.sinkSeries is set, because either value is a decision.
func (f *File) warnOfLargeScrapes(report Report) {
	if f.Node.SinkSeries == "" && len(f.Sinks) > manySinks {
		report("node.sinkSeries", "/metrics will be large, because each of the %d sinks exports about 100 time series for each lane: "+
			"add sinkSeries = %q to [node] to aggregate them, or sinkSeries = %q to keep them", len(f.Sinks), CompactSinkSeries, FullSinkSeries)
	}
}

package config

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"forebay/internal/base/setting"
)

// Cluster is the table [cluster]: several nodes that keep the same log. All of them have the same
// file, except for node.id.
type Cluster struct {
	// Listen is the address that this node listens on for other nodes. The default is its own
	// address in Peers.
	Listen string `toml:"listen"`
	// Peers maps the id of each node to the address at which the others reach it. A new cluster is
	// formed of all these nodes, which must be 1, 3 or 5. A formed cluster knows its members
	// itself, and uses Peers only to find them.
	Peers map[string]string `toml:"peers"`
	// Lanes is the number of logs that are written side by side. 0 means one lane for each
	// founding node. That number is recorded at formation and then stays.
	Lanes int64 `toml:"lanes"`
	// TLS authenticates the nodes to each other. An address beyond loopback requires it.
	TLS *ClusterTLS `toml:"tls"`
	// Insecure lifts that requirement.
	Insecure bool `toml:"insecure"`
	// ElectionTimeout is how long a node may be silent before it loses its leads.
	ElectionTimeout Duration `toml:"electionTimeout" since:"0.4"`
}

const (
	// defaultElectionTimeout is also the least.
	defaultElectionTimeout = Duration(500 * time.Millisecond)
	// MaxElectionTimeout keeps an election within the time that a command waits for a change.
	MaxElectionTimeout = Duration(5 * time.Second)
	// timeoutsPerElection is how long a lane may be without a leader. Raft's timers run for one to
	// two timeouts. So a follower may notice after three, and a split vote costs two more.
	timeoutsPerElection = 5
)

func defaultCluster() Cluster { return Cluster{ElectionTimeout: defaultElectionTimeout} }

// extraSilence is the amount by which cluster.electionTimeout exceeds its default.
func (c *Config) extraSilence() time.Duration {
	if c.Cluster == nil {
		return 0
	}
	return time.Duration(max(c.Cluster.ElectionTimeout-defaultElectionTimeout, 0))
}

// ExtraElectionTime is how much longer an election may take than with the default of
// cluster.electionTimeout. Every wait that must outlast an election adds it.
func (c *Config) ExtraElectionTime() time.Duration { return timeoutsPerElection * c.extraSilence() }

// PeerTimeouts are the limits on another node's response.
type PeerTimeouts struct {
	// Dial bounds a connection attempt, and Handshake the TLS and protocol handshakes after it.
	Dial, Handshake time.Duration
	// Heartbeat bounds a Raft heartbeat, a vote request or a TimeoutNow.
	Heartbeat time.Duration
	// Ask bounds a query to another node, such as the one for its report.
	Ask time.Duration
	// Report is the age at which a node's report is outdated. It outlasts one query.
	Report time.Duration
}

// PeerTimeouts returns limits that each grow by as much as cluster.electionTimeout exceeds its
// default, so that a node that may keep its leadership through a pause also stays reachable.
func (c *Config) PeerTimeouts() PeerTimeouts {
	extra := c.extraSilence()
	return PeerTimeouts{
		Dial:      2*time.Second + extra,
		Handshake: 5*time.Second + extra,
		Heartbeat: 2*time.Second + extra,
		Ask:       2*time.Second + extra,
		Report:    3*time.Second + extra,
	}
}

// ClusterTLS names three PEM files: a certificate for this node's id, its key, and the authority
// that signed the certificates of all nodes.
type ClusterTLS struct {
	Cert string `toml:"cert" file:"pem"`
	Key  string `toml:"key" file:"pem"`
	CA   string `toml:"ca" file:"pem"`
}

// maxLanes is far more than nodes can use, because each lane costs every node a log.
const maxLanes = 64

// fillCluster sets the default of listen. id is the id of this node.
func (c *Config) fillCluster(id string) {
	if c.Cluster != nil && c.Cluster.Listen == "" {
		c.Cluster.Listen = c.Cluster.Peers[id]
	}
}

// SeveralNodes tells whether another node may deliver a batch. A node that is not among the peers
// will join them, so even one peer makes two nodes then.
func (c *Config) SeveralNodes() bool {
	return c.Cluster != nil && (len(c.Cluster.Peers) > 1 || c.Cluster.Peers[c.Node.ID] == "")
}

// validateCluster checks [cluster]. listenGiven is true if the file has the key listen.
func (c *Config) validateCluster(listenGiven bool, report Report) {
	k := c.Cluster
	setting.Within(report, "lanes", k.Lanes, 0, maxLanes, "0 (one lane per node)", "64")
	setting.Within(report, "electionTimeout", k.ElectionTimeout, defaultElectionTimeout, MaxElectionTimeout, "500ms", "5s")
	if k.TLS != nil {
		setting.Required(report, "tls.cert", k.TLS.Cert, `"n1.crt"`)
		setting.Required(report, "tls.key", k.TLS.Key, `"n1.key"`)
		setting.Required(report, "tls.ca", k.TLS.CA, `"ca.crt"`)
	}
	if len(k.Peers) == 0 {
		report("peers", `%v, such as { n1 = "10.0.0.1:8421", n2 = "10.0.0.2:8421", n3 = "10.0.0.3:8421" }`, setting.ErrRequired)
		return
	}
	validatePeers(k.Peers, report)
	if k.Listen == "" {
		if _, named := k.Peers[c.Node.ID]; !named {
			report("peers", `does not list this node, %s: add its address, or set cluster.listen if the node will join an existing cluster through "forebay operator add"`, c.Node.ID)
		}
		return
	}
	listen := "listen"
	if !listenGiven {
		listen = "peers." + c.Node.ID
	}
	host, port, err := net.SplitHostPort(k.Listen)
	switch {
	case err != nil || !isPort(port):
		if !listenGiven {
			return // validatePeers has reported it
		}
		report(listen, `invalid address %q: expected an address with a port, such as "10.0.0.1:8421"`, k.Listen)
	case !isLoopback(host) && k.TLS == nil && !k.Insecure:
		report(listen, "listening on a non-loopback address requires cluster.tls: "+
			"add that table, or set cluster.insecure = true if anyone who can reach this port is allowed to read and modify the log")
	}
}

// CheckFounders refuses a number of nodes that must not form a new cluster. The file alone cannot
// tell whether a cluster is new, so only the formation calls for this rule.
func CheckFounders(nodes int) error {
	if nodes == 1 || nodes == 3 || nodes == 5 {
		return nil
	}
	return fmt.Errorf("lists %d nodes, but a new cluster must have 1, 3 or 5, because it is available only while more than half of its nodes are running", nodes)
}

func (k *Cluster) warnOfPeers(report Report) {
	if k == nil {
		return
	}
	if err := CheckFounders(len(k.Peers)); err != nil {
		report("cluster.peers", "%v; this list is valid only for a gateway that has run before", err)
	}
}

func validatePeers(peers map[string]string, report Report) {
	ids := slices.Sorted(maps.Keys(peers))
	taken := map[string]string{}
	for _, id := range ids {
		key, address := "peers."+id, peers[id]
		if !validName.MatchString(id) {
			report(key, "a node ID "+nameRule)
		}
		switch problem := addressProblem(address); {
		case problem != "":
			report(key, "%s", problem)
		case taken[address] != "":
			report(key, "%s is already the address of %s", address, taken[address])
		default:
			taken[address] = id
		}
	}
}

// addressProblem says why other nodes cannot reach a node at an address. It returns "" for a good
// address.
func addressProblem(address string) string {
	host, port, err := net.SplitHostPort(address)
	ip := net.ParseIP(host)
	switch {
	case err != nil || host == "" || !isPort(port) || strings.Trim(port, "0") == "":
		return fmt.Sprintf(`invalid address %q: expected a host and port, such as "10.0.0.1:8421"`, address)
	case ip != nil && ip.IsUnspecified():
		return fmt.Sprintf("%s is a wildcard address, which other nodes cannot connect to: specify the node's reachable address here, and set cluster.listen to %q", host, address)
	}
	return ""
}

// CheckPeer checks a joining node against the rules of cluster.peers.
func CheckPeer(id, address string) error {
	if !validName.MatchString(id) {
		return fmt.Errorf("%q: a node ID %s", id, nameRule)
	}
	if problem := addressProblem(address); problem != "" {
		return errors.New(problem)
	}
	return nil
}

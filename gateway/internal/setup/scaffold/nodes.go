package scaffold

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"forebay/gateway/internal/setup/tomldoc"
	"forebay/internal/base/certs"
)

const (
	// The ports of the nodes of one machine begin at the usual ones, and are portStep apart.
	httpPort = 8420
	peerPort = 8421
	portStep = 10
	// lanesPerNode leaves room for further nodes.
	lanesPerNode = 2

	// installedDir and installedDataDir are those of the packages and of the unit.
	installedDir     = "/etc/forebay"
	installedDataDir = "/var/lib/forebay"
	// authorityDir gets the authority's key, which no node needs.
	authorityDir = "certs"
)

// node is one process. A single node has only a dataDir.
type node struct {
	id, host string
	port     int
	// http is node.http, or "" for its default.
	http    string
	dataDir string
	// remote is true if the nodes have machines of their own.
	remote bool
}

func (n node) address() string { return net.JoinHostPort(n.host, strconv.Itoa(n.port)) }

func planNodes(o Options) ([]node, error) {
	dir, err := filepath.Abs(filepath.Dir(o.Path))
	if err != nil {
		return nil, err
	}
	nodes := []node{{}}
	if len(o.Nodes) > 0 {
		if nodes, err = parseNodes(o.Nodes); err != nil {
			return nil, err
		}
	}
	for i := range nodes {
		if nodes[i].dataDir, err = filepath.Abs(dataDirOf(nodes[i], dir, o.DataDir)); err != nil {
			return nil, err
		}
	}
	return nodes, nil
}

func dataDirOf(n node, dir, stated string) string {
	if n.remote {
		return cmp.Or(stated, installedDataDir)
	}
	if dir == installedDir {
		stated = cmp.Or(stated, installedDataDir)
	}
	if stated != "" {
		return filepath.Join(stated, n.id)
	}
	return filepath.Join(dir, n.id, "forebay-data")
}

// parseNodes takes a number for so many nodes on this machine.
func parseNodes(items []string) (nodes []node, _ error) {
	count, err := strconv.Atoi(items[0])
	if err != nil || len(items) > 1 {
		count = len(items)
	} else if count == 3 || count == 5 {
		items = slices.Repeat([]string{"127.0.0.1"}, count)
	}
	if count != 3 && count != 5 {
		return nil, usage("invalid --nodes: expected 3 or 5 hosts, such as db1,db2,db3, or the number 3 or 5 for a cluster on this machine")
	}
	for i, item := range items {
		n, err := parseNode(strings.TrimSpace(item), i)
		if err != nil {
			return nil, err
		}
		nodes = append(nodes, n)
	}
	return nodes, checkNodes(nodes)
}

func parseNode(item string, index int) (node, error) {
	n := node{id: fmt.Sprint("n", index+1), host: item}
	if id, address, named := strings.Cut(item, "="); named {
		n.id, n.host = id, address
	}
	host, port, err := net.SplitHostPort(n.host)
	if err == nil {
		n.host = host
		n.port, _ = strconv.Atoi(port)
	}
	n.host = strings.Trim(n.host, "[]")
	badPort := err == nil && (n.port < 1 || n.port > 65535)
	if badPort || n.host == "" || !filepath.IsLocal(n.id) || n.id != filepath.Base(n.id) || n.id == authorityDir {
		return n, usage("invalid --nodes entry %q: expected HOST, HOST:PORT or ID=HOST:PORT", item)
	}
	n.remote = n.host != "localhost" && !net.ParseIP(n.host).IsLoopback()
	if n.remote {
		n.port = cmp.Or(n.port, peerPort)
	} else {
		n.port = cmp.Or(n.port, peerPort+index*portStep)
		n.http = fmt.Sprint("127.0.0.1:", httpPort+index*portStep)
	}
	return n, nil
}

func checkNodes(nodes []node) error {
	for i, n := range nodes {
		for _, other := range nodes[:i] {
			switch {
			case n.id == other.id:
				return usage("--nodes lists node ID %s twice", n.id)
			case n.remote != other.remote:
				return usage("--nodes mixes loopback and non-loopback addresses, but other machines cannot reach a loopback address")
			case n.remote && n.host == other.host:
				return usage("--nodes lists host %s twice: run each node on its own machine", n.host)
			case n.address() == other.address():
				return usage("--nodes lists address %s twice", n.address())
			}
		}
	}
	return nil
}

func nodeTable(n node) tomldoc.Table {
	t := tomldoc.Table{Name: "node"}
	if n.id != "" {
		t.Add(tomldoc.Text("id", n.id))
	}
	t.Add(tomldoc.Text("dataDir", n.dataDir).Because("where the write-ahead log is stored"))
	if n.http != "" {
		t.Add(tomldoc.Text("http", n.http))
	}
	return t
}

func (l *layout) clusterTables(own node) []tomldoc.Table {
	if own.id == "" {
		return nil
	}
	var peers []tomldoc.Entry
	for _, n := range l.nodes {
		peers = append(peers, tomldoc.Text(tomldoc.Key(n.id), n.address()))
	}
	lanes := tomldoc.Literal("lanes", strconv.Itoa(lanesPerNode*len(l.nodes))).Because("cannot change after the first start; leaves capacity for more nodes")
	return []tomldoc.Table{
		{Name: "cluster", Entries: []tomldoc.Entry{tomldoc.Inline("peers", peers...), lanes}},
		{Name: "cluster.tls", Entries: []tomldoc.Entry{tomldoc.Text("cert", own.id+".crt"), tomldoc.Text("key", own.id+".key"), tomldoc.Text("ca", "ca.crt")}},
	}
}

func (l *layout) makeCertificates() error {
	if len(l.nodes) == 1 {
		return nil
	}
	var ids []string
	for _, n := range l.nodes {
		ids = append(ids, n.id)
	}
	dir := filepath.Join(l.staging, authorityDir)
	if err := certs.Make(dir, ids, certs.DefaultDays*24*time.Hour); err != nil {
		return err
	}
	made, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	l.certificates = map[string][]byte{}
	for _, f := range made {
		if l.certificates[f.Name()], err = os.ReadFile(filepath.Join(dir, f.Name())); err != nil {
			return err
		}
	}
	return nil
}

// certificate returns a file of package certs, for a folder.
func (l *layout) certificate(folder, name string) file {
	f := file{path: filepath.Join(folder, name), data: l.certificates[name], mode: 0o644}
	if filepath.Ext(name) == ".key" {
		f.mode = 0o600
	}
	return f
}

package scaffold

import (
	"cmp"
	"os"
	"path/filepath"

	"forebay/gateway/internal/setup/tomldoc"
)

// layout is the nodes for which a configuration is written, and the places of their files.
type layout struct {
	Options
	// dir is the folder of Options.Path. staging is a temporary one, for drafts.
	dir, staging string
	nodes        []node
	// certificates holds the content of each file that package certs has made.
	certificates map[string][]byte
}

// Written lists the files that were created.
type Written struct {
	// Configurations has the file of each node. Files has all that were written.
	Configurations []string `json:"configurations"`
	Files          []string `json:"files"`
	// Remote is true if the nodes' folders must be copied to other machines.
	Remote bool `json:"remote"`
}

func newLayout(o Options) (l *layout, err error) {
	l = &layout{Options: o, dir: filepath.Dir(o.Path)}
	if l.nodes, err = planNodes(o); err != nil {
		return nil, err
	}
	if o.KafkaMechanism != "" && o.KafkaUser == "" {
		return nil, usage("--kafka-mechanism requires --kafka-user. For other authentication methods, pass --records, " +
			"and then add receiver.kafka.sasl to the generated configuration file")
	}
	if o.KafkaCA != "" {
		l.KafkaCA, err = filepath.Abs(o.KafkaCA)
	}
	return l, err
}

// stage creates the folder for drafts, which the caller removes unless there is an error.
func (l *layout) stage() (err error) {
	if l.staging, err = os.MkdirTemp("", "forebay-init-"); err != nil {
		return err
	}
	if err = l.makeCertificates(); err != nil {
		os.RemoveAll(l.staging)
	}
	return err
}

// head returns the tables that differ from node to node.
func (l *layout) head(n node) tomldoc.Document {
	return append(tomldoc.Document{nodeTable(n)}, l.clusterTables(n)...)
}

func auditTable() tomldoc.Table {
	return tomldoc.Table{Name: "audit", Entries: []tomldoc.Entry{
		tomldoc.Bool("enabled", true).Because("read each delivery back and compare it; see `forebay status`"),
	}}
}

// sasl returns nil without --kafka-user.
func (l *layout) sasl() *tomldoc.Entry {
	if l.KafkaUser == "" {
		return nil
	}
	mechanism := tomldoc.Text("mechanism", cmp.Or(l.KafkaMechanism, "SCRAM-SHA-512"))
	return new(tomldoc.Inline("sasl", mechanism, tomldoc.Text("user", l.KafkaUser), tomldoc.Text("password", "${env:"+KafkaPassword+"}")))
}

func (l *layout) written(files []file) Written {
	w := Written{Remote: l.nodes[0].remote}
	for _, n := range l.nodes {
		w.Configurations = append(w.Configurations, l.outside(l.configurationOf(n)))
	}
	for _, f := range files {
		w.Files = append(w.Files, l.outside(f.path))
	}
	return w
}

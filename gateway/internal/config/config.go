// Package config reads Forebay's configuration: one TOML file, decoded strictly.
//
// Load returns all problems at once, each with its line. It reads only the file and the files
// that ${file:…} names, and it looks up where certificates are.
//
// Each table has one file, with its struct, its defaults and its rules:
//
//	node.go      [node]
//	cluster.go   [cluster]
//	wal.go       [wal]
//	receiver.go  [receiver]; its table kafka is in receiver_kafka.go
//	receivers.go [receivers.NAME]; its table http is in receiver_http.go
//	batch.go     [batch] and [parked]
//	sinks.go     the keys that all [sinks.NAME] have
//	pace.go      of those, maxRate, concurrency and speculation
//	registries.go  [registries.NAME]
//
// A new key is a field with a toml tag, a default and a rule in that file. Decoding, references,
// suggestions, [File.Render] and [Keys] follow from the tag. Each rule has a file in testdata.
//
// The table of a kind of sink, such as [sinks.NAME.file], is in kind.go of that sink's folder.
package config

import (
	"net"
	"regexp"
	"strconv"

	"forebay/internal/base/setting"
)

// Config is one TOML file with its defaults filled in. Nobody changes it after Load, so several
// goroutines may read it.
type Config struct {
	Node      Node                     `toml:"node"`
	Cluster   *Cluster                 `toml:"cluster"` // nil for a single node
	WAL       WAL                      `toml:"wal"`
	Receiver  Receiver                 `toml:"receiver"`
	Receivers map[string]NamedReceiver `toml:"receivers,omitempty"` // see Sources
	Batch     Batch                    `toml:"batch"`
	Parked    Parked                   `toml:"parked"`
	Sinks     map[string]Sink          `toml:"sinks"`

	Registries map[string]Registry `toml:"registries,omitempty"`
}

// These types are defined in package setting, so that sinks can use them too.
type (
	// Duration is a duration with its unit, such as "5s".
	Duration = setting.Duration
	// Size is a number of bytes with its unit, such as "64MiB".
	Size = setting.Size
	// Secret is a string that is never printed.
	Secret = setting.Secret
	// ClientTLS is the table tls of a client.
	ClientTLS = setting.ClientTLS
	// SASL is the table sasl of a Kafka client.
	SASL = setting.SASL
	// Report records one problem of a key.
	Report = setting.Report
)

// Default returns a configuration in which every key has its default.
func Default() Config {
	return Config{
		Node:     defaultNode(),
		WAL:      defaultWAL(),
		Receiver: defaultReceiver(),
		Batch:    defaultBatch(),
		Parked:   defaultParked(),
		Sinks:    map[string]Sink{},
	}
}

// fill sets the defaults that depend on other keys. id is the id of this node.
func (c *Config) fill(id string, kinds kindList) {
	c.fillCluster(id)
	c.fillWAL()
	c.fillSinks(kinds)
	c.fillRegistries()
	c.fillNeighbours()
}

// validate checks the rules that the types cannot express.
func (c *Config) validate(kinds kindList, s *source) {
	report := Report(s.add)
	c.Node.validate(c.Cluster, report.Under("node"))
	if c.Cluster != nil {
		c.validateCluster(s.lines["cluster.listen"] != 0, report.Under("cluster"))
	}
	c.WAL.validate(c.Cluster, report.Under("wal"))
	c.validateReceivers(s.lines["receiver.kafka"] != 0, report)
	c.Batch.validate(report.Under("batch"))
	c.Parked.validate(report.Under("parked"))
	c.validateSinks(kinds, report)
	c.validateRegistries(report)
}

// validName matches the name of a node, a gateway or a sink.
var validName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]{0,63}$`)

const nameRule = "wants letters, digits, '-', '_' or '.', at most 64, beginning with a letter or digit"

func isLoopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || (ip != nil && ip.IsLoopback())
}

func isPort(text string) bool {
	_, err := strconv.ParseUint(text, 10, 16)
	return err == nil
}

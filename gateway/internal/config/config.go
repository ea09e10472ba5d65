// Package config loads and validates Forebay's configuration, which is a single TOML file that is
// decoded strictly.
//
// [Load] reports all problems at once, each with its line number. It reads only the configuration
// file, the files that ${file:…} references and the schema files of mappings, and it resolves the
// paths of certificates.
//
// Each TOML table has one source file, which contains its struct, its defaults and its validation
// rules:
//
//	node.go        [node]
//	cluster.go     [cluster]
//	wal.go         [wal]
//	receiver.go    [receiver]; its kafka table is in receiver_kafka.go
//	receivers.go   [receivers.NAME]; its http table is in receiver_http.go
//	batch.go       [batch] and [parked]
//	sinks.go       the keys that are common to all [sinks.NAME] tables
//	pace.go        the common sink keys maxRate, concurrency and speculation
//	registries.go  [registries.NAME]
//
// To add a key, add a field with a toml tag, a default and a validation rule to the table's source
// file. Decoding, references, spelling suggestions, [File.Render] and [Keys] are all derived from
// the tag. Each rule has a test file in testdata.
//
// The table for a specific kind of sink, such as [sinks.NAME.file], is defined in kind.go in that
// sink's package. This package imports no kind of sink: the caller passes them as [Kinds].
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
	Audit     Audit                    `toml:"audit"`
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
		Audit:    defaultAudit(),
		Sinks:    map[string]Sink{},
	}
}

// fill sets the defaults that depend on other keys. id is the id of this node.
func (c *Config) fill(id string, kinds kindList) {
	c.fillCluster(id)
	c.fillWAL()
	c.fillSinks(kinds)
	c.fillSenders()
	c.fillRegistries()
	c.fillNeighbours()
	c.fillAudit()
}

// validate checks the rules that the types cannot express.
func (c *Config) validate(kinds Kinds, s *source) {
	report := Report(s.add)
	c.Node.validate(c.Cluster, report.Under("node"))
	if c.Cluster != nil {
		c.validateCluster(s.lines["cluster.listen"] != 0, report.Under("cluster"))
	}
	c.WAL.validate(c.Cluster, report.Under("wal"))
	c.validateReceivers(s.lines["receiver.kafka"] != 0, report)
	c.Batch.validate(report.Under("batch"))
	c.Parked.validate(report.Under("parked"))
	c.Audit.validate(report.Under("audit"))
	c.validateSinks(kinds, report)
	c.validateRegistries(report)
}

// validName matches the name of a node, a gateway or a sink.
var validName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]{0,63}$`)

const nameRule = "must start with a letter or digit, contain only letters, digits, '-', '_' and '.', and be at most 64 characters long"

func isLoopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || (ip != nil && ip.IsLoopback())
}

func isPort(text string) bool {
	_, err := strconv.ParseUint(text, 10, 16)
	return err == nil
}

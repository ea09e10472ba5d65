package reload

import (
	"cmp"
	"path"
	"strings"
)

// effect says how a changed key comes into force.
type effect int

const (
	// needsRestart is the zero value, so a key that nobody has thought of is refused.
	needsRestart effect = iota
	// atOnce keys are read where they are used, or handed to the running parts.
	atOnce
	// reopensSink replaces the sink that the key belongs to.
	reopensSink
	// reopensDecoders replaces the sinks whose mappings ask a schema registry.
	reopensDecoders
	// reconnects replaces the receivers that read Kafka.
	reconnects
	// comesAndGoes keys can be added and taken out at once. Another value needs a restart.
	comesAndGoes
)

// rule classifies the keys that match its pattern. A "*" stands for one part of a key, and a final
// "**" for one part or more. A table that may be absent is a key too.
type rule struct {
	pattern string
	effect  effect
	// own marks keys in which the nodes of a cluster may differ. They may always differ in
	// credentials.
	own bool
	// why says what keeps the key from changing while the node runs.
	why string
}

const (
	whyIdentity = "it is recorded in the data directory and in the destinations"
	whyListener = "the listener is opened at startup"
	whyLog      = "it is applied when the log is opened"
	whyReceiver = "receivers can only be added or removed at startup"
	whyCluster  = "the connections between nodes are set up at startup"
	whyDefault  = "it is only read at startup"
)

// rules is the one table of what can change. The first rule that matches counts. The keys of
// [receiver] also stand for those of [receivers.NAME]: see ruleOf.
var rules = []rule{
	{pattern: "node.logLevel", effect: atOnce, own: true},
	{pattern: "node.certificateWarning", effect: atOnce, own: true},
	{pattern: "node.lagSeries", effect: atOnce, own: true},
	{pattern: "node.sinkSeries", effect: atOnce, own: true},
	{pattern: "node.token", effect: atOnce, own: true},
	{pattern: "node.readToken", effect: atOnce, own: true},
	{pattern: "node.tls.*", effect: atOnce, own: true},
	{pattern: "node.tls", own: true, why: whyListener},
	{pattern: "node.http", own: true, why: whyListener},
	{pattern: "node.id", own: true, why: whyIdentity},
	{pattern: "node.gateway", why: whyIdentity},
	{pattern: "node.dataDir", own: true, why: "the data directory is in use"},
	{pattern: "node.memory", own: true, why: "buffers are sized at startup"},
	{pattern: "node.rack", own: true, why: "a running node cannot move to another rack"},
	{pattern: "node.**", own: true},
	{pattern: "cluster.peers.**", effect: comesAndGoes, own: true, why: "an incorrect address would disconnect that node from all other nodes at once"},
	{pattern: "cluster.**", own: true, why: whyCluster},
	{pattern: "cluster", own: true, why: whyCluster},

	{pattern: "wal.retention", effect: atOnce},
	{pattern: "wal.maxBytes", effect: atOnce, own: true},
	{pattern: "wal.minFree", effect: atOnce, own: true},
	{pattern: "wal.snapshotBytes", effect: atOnce, own: true},
	{pattern: "wal.compression", own: true, why: "it is applied when the receivers are created"},
	{pattern: "wal.**", own: true, why: whyLog},
	{pattern: "parked.maxBytes", effect: atOnce},
	{pattern: "audit.*", effect: atOnce},
	{pattern: "batch.interval", effect: atOnce},
	{pattern: "batch.maxBytes", effect: atOnce},
	{pattern: "batch.maxRecords", effect: atOnce},

	{pattern: "receiver.maxRate", effect: atOnce},
	{pattern: "receiver.maxBytesRate", effect: atOnce},
	{pattern: "receiver.backpressure.*", effect: atOnce},
	{pattern: "receiver.blockBytes", effect: reconnects},
	{pattern: "receiver.blockInterval", effect: reconnects},
	{pattern: "receiver.kafka.maxRatePerPartition", effect: atOnce},
	{pattern: "receiver.kafka.group", why: "the lanes are members of the consumer group, which stores their offsets"},
	{pattern: "receiver.kafka.brokers", effect: reconnects, own: true},
	{pattern: "receiver.kafka.clientID", effect: reconnects, own: true},
	{pattern: "receiver.kafka.tls", effect: reconnects, own: true},
	{pattern: "receiver.kafka.tls.**", effect: reconnects, own: true},
	{pattern: "receiver.kafka.sasl", effect: reconnects, own: true},
	{pattern: "receiver.kafka.sasl.**", effect: reconnects, own: true},
	{pattern: "receiver.kafka.topics", effect: reconnects},
	{pattern: "receiver.kafka.topicsPattern", effect: reconnects},
	{pattern: "receiver.kafka.topicsExclude", effect: reconnects},
	{pattern: "receiver.kafka.startFrom", effect: reconnects},
	{pattern: "receiver.kafka.inherit", effect: reconnects},
	{pattern: "receiver.kafka.offsetOutOfRange", effect: reconnects},
	{pattern: "receiver.kafka.isolationLevel", effect: reconnects},
	{pattern: "receiver.kafka.metadataRefresh", effect: reconnects},
	{pattern: "receiver.kafka.sessionTimeout", effect: reconnects},
	{pattern: "receiver.http.listen", own: true, why: whyListener},
	{pattern: "receiver.http.maxConnections", own: true, why: whyListener},
	{pattern: "receiver.http.tls", own: true, why: whyListener},
	{pattern: "receiver.http.topics", why: "records for a new topic could arrive before the sinks have updated their routes"},
	{pattern: "receiver.http.tls.*", effect: atOnce, own: true},
	{pattern: "receiver.http.tokens", effect: atOnce, own: true},
	{pattern: "receiver.http.signature", effect: atOnce, own: true},
	{pattern: "receiver.http.signature.*", effect: atOnce, own: true},
	{pattern: "receiver.http.maxBodyBytes", effect: atOnce},
	{pattern: "receiver.http.bodyTimeout", effect: atOnce},
	{pattern: "receiver.http.bodies", effect: atOnce},
	{pattern: "receiver.http.format", effect: atOnce},
	{pattern: "receiver.http.csv.*", effect: atOnce},
	{pattern: "receiver.http.keepHeaders", effect: atOnce},
	{pattern: "receiver.http.keyWindow", effect: atOnce},
	{pattern: "receiver.http.maxKeys", effect: atOnce},
	{pattern: "receiver.http.order", effect: atOnce},
	{pattern: "receiver.kafka", why: whyReceiver},
	{pattern: "receiver.http", why: whyReceiver},
	{pattern: "receiver", why: whyReceiver},

	// A registry's client is built with each sink that asks it. Nodes may reach it differently.
	{pattern: "registries.*", effect: reopensDecoders},
	{pattern: "registries.**", effect: reopensDecoders, own: true},

	// A sink is rebuilt from its table, so each of its keys can change.
	{pattern: "sinks.*.backpressure", effect: atOnce},
	{pattern: "sinks.*.acknowledge", effect: atOnce},
	{pattern: "sinks.*.*.tls", effect: reopensSink, own: true},
	{pattern: "sinks.*.*.tls.**", effect: reopensSink, own: true},
	{pattern: "sinks.*.*.sasl", effect: reopensSink, own: true},
	{pattern: "sinks.*.*.sasl.**", effect: reopensSink, own: true},
	{pattern: "sinks.*.*.brokers", effect: reopensSink, own: true},
	{pattern: "sinks.*.hdfs.user", effect: reopensSink, own: true},
	{pattern: "sinks.*.hdfs.kerberos", effect: reopensSink, own: true},
	{pattern: "sinks.*.hdfs.kerberos.**", effect: reopensSink, own: true},
	{pattern: "sinks.**", effect: reopensSink},
}

// ruleOf finds the rule of a key. sink is the sink that the key belongs to, or "". It must be
// given, because a sink's name may have dots.
func ruleOf(key, sink string) rule {
	parts := strings.Split(key, ".")
	switch {
	case sink != "":
		parts = strings.Split("sinks.NAME"+strings.TrimPrefix(key, "sinks."+sink), ".")
	case parts[0] == "receivers" && len(parts) > 1:
		parts = append([]string{"receiver"}, parts[2:]...)
	}
	for _, r := range rules {
		if matches(r.pattern, parts) {
			return r
		}
	}
	return rule{}
}

func matches(pattern string, parts []string) bool {
	for want := range strings.SplitSeq(pattern, ".") {
		if len(parts) == 0 {
			return false
		}
		if want == "**" {
			return true
		}
		if ok, _ := path.Match(want, parts[0]); !ok {
			return false
		}
		parts = parts[1:]
	}
	return len(parts) == 0
}

func (r rule) reason() string { return cmp.Or(r.why, whyDefault) }

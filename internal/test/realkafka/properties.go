package realkafka

import (
	"fmt"
	"path/filepath"
	"strings"
)

// properties returns the configuration of node i. It has three listeners: one for clients, secured
// by the options; one for controllers; and a plaintext one for brokers and tests.
func (c *Cluster) properties(i int) string {
	nodes := len(c.nodes)
	replicas, minISR := 1, 1
	if nodes == 3 {
		replicas, minISR = 3, 2
	}
	var addresses, protocols string
	for n, listener := range c.options.Listeners {
		name, _, _ := strings.Cut(listener, ":")
		addresses, protocols = addresses+","+name+"://"+c.Listener(n), protocols+","+listener
	}
	addresses = fmt.Sprintf("CLIENT://%s,INTERNAL://%s", c.Brokers()[i], c.Internal()[i]) + addresses
	lines := []string{
		"advertised.listeners=" + addresses,
		"listener.security.protocol.map=CLIENT:" + c.protocol() + ",CONTROLLER:PLAINTEXT,INTERNAL:PLAINTEXT" + protocols,
		"inter.broker.listener.name=INTERNAL",
		"log.dirs=" + c.dataDir(i),
		"auto.create.topics.enable=false",
		fmt.Sprintf("default.replication.factor=%d", replicas),
		fmt.Sprintf("broker.rack=rack-%d", i+1),
		"num.network.threads=2",
		"num.io.threads=4",
		"log.cleaner.dedupe.buffer.size=4194304",
		// These settings make tests quick. A group does not wait for more members, and internal
		// topics are small. A dead broker is fenced soon, and retention runs often. A moved log
		// start is durable after a second.
		"group.initial.rebalance.delay.ms=0",
		"offsets.topic.num.partitions=4",
		fmt.Sprintf("offsets.topic.replication.factor=%d", replicas),
		"transaction.state.log.num.partitions=4",
		fmt.Sprintf("transaction.state.log.replication.factor=%d", replicas),
		fmt.Sprintf("transaction.state.log.min.isr=%d", minISR),
		"share.coordinator.state.topic.num.partitions=4",
		fmt.Sprintf("share.coordinator.state.topic.replication.factor=%d", replicas),
		fmt.Sprintf("share.coordinator.state.topic.min.isr=%d", minISR),
		"broker.heartbeat.interval.ms=500",
		"broker.session.timeout.ms=3000",
		"replica.lag.time.max.ms=5000",
		"log.initial.task.delay.ms=500",
		"log.retention.check.interval.ms=1000",
		"transaction.abort.timed.out.transaction.cleanup.interval.ms=1000",
		"log.cleaner.backoff.ms=500",
		"log.flush.start.offset.checkpoint.interval.ms=1000",
		"message.max.bytes=67108864",
		"replica.fetch.max.bytes=67108864",
		"socket.request.max.bytes=134217728",
	}
	lines = append(lines, c.quorum(i, addresses)...)
	lines = append(lines, c.security()...)
	lines = append(lines, c.options.Set...)
	return strings.Join(lines, "\n") + "\n"
}

// quorum returns the settings that differ between KRaft and ZooKeeper.
func (c *Cluster) quorum(i int, listeners string) []string {
	if usesZooKeeper() {
		return []string{
			fmt.Sprintf("broker.id=%d", i+1),
			"listeners=" + listeners,
			fmt.Sprintf("zookeeper.connect=127.0.0.1:%d", c.zooKeeperPort()),
			"zookeeper.connection.timeout.ms=120000", // both start at once
		}
	}
	var voters []string
	for n := range c.nodes {
		voters = append(voters, fmt.Sprintf("%d@127.0.0.1:%d", n+1, c.ports[3*n+1]))
	}
	return []string{
		"process.roles=broker,controller",
		fmt.Sprintf("node.id=%d", i+1),
		fmt.Sprintf("listeners=%s,CONTROLLER://127.0.0.1:%d", listeners, c.ports[3*i+1]),
		"controller.quorum.voters=" + strings.Join(voters, ","),
		"controller.listener.names=CONTROLLER",
	}
}

func (c *Cluster) protocol() string {
	protocol := "PLAINTEXT"
	if c.options.TLS || c.options.MutualTLS {
		protocol = "SSL"
	}
	if c.options.SASL != "" {
		protocol = "SASL_" + protocol
	}
	return protocol
}

func (c *Cluster) security() []string {
	var lines []string
	if c.options.TLS || c.options.MutualTLS {
		auth := "none"
		if c.options.MutualTLS {
			auth = "required"
		}
		lines = append(lines,
			"listener.name.client.ssl.keystore.type=PEM",
			"listener.name.client.ssl.keystore.location="+filepath.Join(c.tlsDir(), "server.pem"),
			"listener.name.client.ssl.truststore.type=PEM",
			"listener.name.client.ssl.truststore.location="+c.CA(),
			"listener.name.client.ssl.client.auth="+auth)
	}
	switch {
	case c.options.SASL == "PLAIN":
		lines = append(lines,
			"listener.name.client.sasl.enabled.mechanisms=PLAIN",
			fmt.Sprintf("listener.name.client.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_%s=%q;", User, Password))
	case c.options.SASL != "":
		lines = append(lines,
			"listener.name.client.sasl.enabled.mechanisms="+c.options.SASL,
			"listener.name.client."+strings.ToLower(c.options.SASL)+".sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;")
	}
	return lines
}

package cli

import (
	"bytes"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

// TestRemediesForPartitionsThatWait: status names the command that lets a partition go on, with
// the address of the node that was asked.
func TestRemediesForPartitionsThatWait(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	sink := "[sinks.files.file]\ndir = \"" + d.path("files") + "\"\n"
	stop := d.run(sink)
	d.produce(0, "one")
	d.awaitSinks("idle", 2, "files")
	stop()
	d.produce(0, "two", "three")
	below := kadm.Offsets{}
	below.Add(kadm.Offset{Topic: "clicks", Partition: 0, At: 2})
	if _, err := kadm.NewClient(d.cl).DeleteRecords(t.Context(), below); err != nil {
		t.Fatal(err)
	}
	stop = d.run(sink)
	var status string
	d.await("the partition to wait", func() bool {
		status, _ = shell(t, "forebay status --addr "+d.address)
		return strings.Contains(status, "gaps skip")
	})
	d.awaitProblems(d.address, exitErrors, "ERROR Partition 0 of topic clicks is out of range", "`forebay gaps skip clicks 0")
	wants(t, exitOK, only(t, status, "forebay gaps skip"))
	d.awaitSinks("idle", 3, "files")
	stop()
}

// TestRemediesForAnotherKafka: the node names the command that accepts the new Kafka cluster.
func TestRemediesForAnotherKafka(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	sink := "[sinks.files.file]\ndir = \"" + d.path("files") + "\"\n"
	stop := d.run(sink)
	d.produce(0, "one")
	d.awaitSinks("idle", 2, "files")
	stop()
	other, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(2, "clicks"), kfake.ClusterID("staging"),
		kfake.BrokerConfigs(map[string]string{"group.initial.rebalance.delay.ms": "0"}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(other.Close)
	client, err := kgo.NewClient(kgo.SeedBrokers(other.ListenAddrs()...))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	change(t, d.path("forebay.toml"), func(text []byte) []byte {
		return bytes.Replace(text, []byte(d.kafka.ListenAddrs()[0]), []byte(other.ListenAddrs()[0]), 1)
	})
	gateway := d.process(nil, nil)
	var status string
	d.await("the node to name the way out", func() bool {
		status, _ = shell(t, "forebay status --addr "+d.address)
		return strings.Contains(status, "accept-cluster")
	})
	wants(t, exitOK, only(t, status, "forebay receiver accept-cluster"))
	if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "clicks", Value: []byte("of the other one")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	d.awaitSinks("idle", 3, "files")
	if _, err := gateway.stop(); err != nil {
		t.Error(err)
	}
}

package cli

import (
	"bytes"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Kafka allows a leading dash in a topic and in a cluster's id. The commands do not take such a
// name for a flag.
func TestRemediesForNamesThatBeginWithADash(t *testing.T) {
	t.Parallel()
	const topic = "-clicks"
	d := newHarness(t)
	d.run(d.textSink())()
	other, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, topic), kfake.ClusterID("-Xq3_staging"),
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
	produce := func(value string) {
		if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	change(t, d.path("forebay.toml"), func(text []byte) []byte {
		text = bytes.Replace(text, []byte(`"clicks"`), []byte(`"`+topic+`"`), 1)
		return bytes.Replace(text, []byte(d.kafka.ListenAddrs()[0]), []byte(other.ListenAddrs()[0]), 1)
	})
	stop := func(p *process) {
		if _, err := p.stop(); err != nil {
			t.Error(err)
		}
	}
	gateway := d.process(nil, nil)
	d.types(d.statusNames("forebay receiver accept-cluster"))
	produce("one")
	d.await("the first record", func() bool { return d.delivered("one") > 0 })
	stop(gateway)

	produce("two")
	produce("three")
	below := kadm.Offsets{}
	below.Add(kadm.Offset{Topic: topic, Partition: 0, At: 2})
	if _, err := kadm.NewClient(client).DeleteRecords(t.Context(), below); err != nil {
		t.Fatal(err)
	}
	gateway = d.process(nil, nil)
	skip := d.statusNames("forebay gaps skip")
	if listed := d.types("forebay gaps list --addr " + d.address); !strings.Contains(listed, skip) {
		t.Errorf("status names %s, and the list:\n%s", skip, listed)
	}
	d.types(skip)
	d.await("the third record", func() bool { return d.delivered("three") > 0 })
	stop(gateway)
}

package cli

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// textSink is a file sink whose values can be read as they are.
func (d *harness) textSink() string {
	return fmt.Sprintf("[sinks.files.file]\ndir = %q\nencoding = \"utf8\"\n", d.path("files"))
}

// delivered tells how often the files of textSink have a value.
func (d *harness) delivered(value string) (times int) {
	d.t.Helper()
	names, err := filepath.Glob(d.path("files/batch*"))
	if err != nil {
		d.t.Fatal(err)
	}
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			d.t.Fatal(err)
		}
		times += bytes.Count(text, []byte(`"value":"`+value+`"`))
	}
	return times
}

// nameReceiver gives the configured receiver a name.
func (d *harness) nameReceiver(name string) {
	d.t.Helper()
	change(d.t, d.path("forebay.toml"), func(text []byte) []byte {
		return bytes.ReplaceAll(text, []byte("[receiver"), []byte("[receivers."+name))
	})
}

// A renamed receiver begins at the consumer group's offsets.
func TestRemediesForARenamedReceiver(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	d.configure(d.textSink())
	// The new member of the group waits until the session of the old one has ended.
	change(t, d.path("forebay.toml"), func(text []byte) []byte {
		return bytes.Replace(text, []byte("topics ="), []byte("sessionTimeout = \"6s\"\ntopics ="), 1)
	})
	stop := d.start()
	d.produce(0, "one")
	d.awaitSinks("idle", 2, "files")
	stop()
	d.produce(0, "two")
	d.move()
	d.configure(d.textSink())
	d.nameReceiver("eu")
	gateway := d.logged()
	accept := d.statusNames("forebay receiver accept-cluster")
	if status, _, _ := d.command("status"); !strings.Contains(status, "would duplicate or miss records") {
		t.Fatal(status)
	}
	d.types(accept)
	d.await("the record that has waited", func() bool { return d.delivered("two") == 1 })
	if _, err := gateway.stop(); err != nil {
		t.Error(err)
	}
}

// TestRemediesForABatchThatDoesNotArrive: the command names the topic as the log does, with the
// name of its receiver.
func TestRemediesForABatchThatDoesNotArrive(t *testing.T) {
	t.Parallel()
	for name, topic := range map[string]string{"default": "clicks", "eu": "eu:clicks"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newHarness(t)
			d.produce(1, "damaged", "whole")
			d.kafka.Fault(kfake.Fault{
				Keys: []kmsg.Key{kmsg.Fetch}, Topic: "clicks", Partitions: []int32{1}, Err: kerr.CorruptMessage, Count: -1,
				When: asksForTheFirstOfPartition1,
			})
			d.configure(d.textSink())
			d.nameReceiver(name)
			gateway := d.logged()
			set := d.statusNames("forebay offsets set " + topic)
			said := d.types(strings.Replace(set, "OFFSET", "1", 1))
			d.await("the record after the batch", func() bool { return d.delivered("whole") == 1 })
			gaps := d.types(only(t, said, "forebay gaps list"))
			if !strings.Contains(gaps, topic) || d.delivered("damaged") != 0 {
				t.Errorf("the batch is no gap:\n%s", gaps)
			}
			if _, err := gateway.stop(); err != nil {
				t.Error(err)
			}
		})
	}
}

func asksForTheFirstOfPartition1(req kmsg.Request) bool {
	fetch, ok := req.(*kmsg.FetchRequest)
	return ok && slices.ContainsFunc(fetch.Topics, func(t kmsg.FetchRequestTopic) bool {
		return slices.ContainsFunc(t.Partitions, func(p kmsg.FetchRequestTopicPartition) bool {
			return p.Partition == 1 && p.FetchOffset == 0
		})
	})
}

// kafkaOn replaces the harness's Kafka by one that keeps its data in a directory.
func (d *harness) kafkaOn(dir string) {
	d.t.Helper()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(2, "clicks"), kfake.DataDir(dir), kfake.SyncWrites(),
		kfake.BrokerConfigs(map[string]string{"group.initial.rebalance.delay.ms": "0"}))
	if err != nil {
		d.t.Fatal(err)
	}
	d.t.Cleanup(cluster.Close)
	cl, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		d.t.Fatal(err)
	}
	d.t.Cleanup(cl.Close)
	d.kafka, d.cl = cluster, cl
}

// TestRemediesForAKafkaThatLostItsEnd: the log has read nothing, so it knows no leader epoch.
// Status, the skip and the log each name the command that reads from an earlier offset. The test
// takes ten seconds, since the receiver waits that long before it believes in the loss.
func TestRemediesForAKafkaThatLostItsEnd(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	configure := func() {
		d.configure(d.textSink())
		change(t, d.path("forebay.toml"), func(text []byte) []byte {
			return bytes.Replace(text, []byte("topics ="), []byte("startFrom = \"latest\"\ntopics ="), 1)
		})
	}
	disk := t.TempDir()
	d.kafkaOn(disk)
	d.produce(0, "one", "two")
	d.kafka.Close()
	older := copyData(t, disk)
	d.kafkaOn(disk)
	d.produce(0, "lost", "lost")
	configure()
	stop := d.start()
	d.await("the log to begin at Kafka's end", func() bool { return d.next(0) == 4 })
	stop()
	d.kafkaOn(older)
	d.move()
	configure()
	gateway := d.logged()
	ofStatus := d.statusNames("forebay offsets set")
	ofSkip := only(t, d.types(d.statusNames("forebay gaps skip")), "forebay offsets set")
	const doubt = "cannot determine the offset at which Kafka's new records start"
	d.await("the log to doubt", func() bool { return d.logLine(doubt) != "" })
	for i, set := range []string{ofSkip, only(t, d.logLine(doubt), "forebay offsets set"), ofStatus} {
		d.types(strings.Replace(set, "OFFSET", "1", 1))
		d.await("the record below the end", func() bool { return d.delivered("two") == i+1 })
	}
	if _, err := gateway.stop(); err != nil {
		t.Error(err)
	}
	if d.delivered("one") != 0 {
		t.Error("a record before the offset is delivered")
	}
}

package topicinfo

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/gateway/internal/config"
	"forebay/receiver"
	"forebay/sinks/file"
	"forebay/sinks/kafka"
	"forebay/sinks/stdout"
)

// usedKinds returns only the kinds of sink that these tests configure, so that no other is linked.
func usedKinds() config.Kinds { return config.BuiltIn(file.Kind(), kafka.Kind(), stdout.Kind()) }

const gatewayText = `node.dataDir = "data"
receiver.kafka = { brokers = [%q], topics = ["orders", "missing"] }
receivers.eu.kafka = { brokers = [%q], topicsPattern = "ord.*" }
receivers.web.http = { listen = "127.0.0.1:8081", topics = ["events"] }
[sinks]
all = { stdout = {} }
eu = { receivers = ["eu"], refused = "sink:dead", file.dir = "eu" }
dead = { file.dir = "dead" }
posts = { topics = ["events"], kafka = { brokers = [%[1]q], topic = "out", create = true } }
`

func TestFind(t *testing.T) {
	start := func(partitions int32) *kfake.Cluster {
		c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(partitions, "orders", "other"))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		return c
	}
	home, eu := start(2), start(5)
	path, text := t.TempDir()+"/f.toml", fmt.Sprintf(gatewayText, home.ListenAddrs()[0], eu.ListenAddrs()[0])
	file, err := config.Parse(path, []byte(text), usedKinds())
	if err != nil {
		t.Fatal(err)
	}
	expect := func(sink string, topics, keys []string, want string) {
		t.Helper()
		reader := func(from config.Source) receiver.Config { return receiver.Config{Brokers: from.Kafka.Brokers} }
		found, err := Finder{File: file, Sink: sink, Lanes: 3, Kafka: reader}.Find(t.Context(), topics, keys)
		if got := fmt.Sprint(found, err); !strings.Contains(got, want) {
			t.Errorf("sink %s: got %s, want %s", sink, got, want)
		}
	}
	keys := []string{"retention.ms"}
	home.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeConfigs}, Err: kerr.TopicAuthorizationFailed, Count: -1})
	expect("all", nil, nil, "[{orders 2 false map[]} {eu:orders 5 false map[]} {web:events 3 true map[]}]")
	expect("all", nil, keys, `receiver.kafka: the receiver's Kafka user needs the DescribeConfigs permission on topic "orders"`)
	expect("all", []string{"eu:orders"}, keys, "[{eu:orders 5 false map[retention.ms:604800000]}]")
	expect("dead", nil, nil, "[{eu:orders 5 false map[]}]")
	expect("posts", nil, keys, "[{web:events 3 true map[]}]")

	_, err = config.Parse(path, []byte(strings.Replace(text, "create =", `like = "source", create =`, 1)), usedKinds())
	if err == nil || !strings.Contains(err.Error(), "only records sent over HTTP") {
		t.Errorf("like for posts: got %v", err)
	}
}

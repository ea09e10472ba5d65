package topicsample_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/setup/topicsample"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// start returns the receiver "eu" of a broker that would create topics on demand.
func start(t *testing.T) config.Source {
	t.Helper()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.AllowAutoTopicCreation(), kfake.SeedTopics(2, "orders", "empty"))
	must(t, err)
	t.Cleanup(cluster.Close)
	return config.Source{Name: "eu", NamedReceiver: config.NamedReceiver{Kafka: &config.Kafka{Brokers: cluster.ListenAddrs()}}}
}

// transact writes n records of 100 bytes to a partition of orders.
func transact(t *testing.T, from config.Source, partition int32, n int, end kgo.TransactionEndTry) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(from.Kafka.Brokers...), kgo.TransactionalID("test"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	must(t, err)
	defer client.Close()
	must(t, client.BeginTransaction())
	var records []*kgo.Record
	for range n {
		records = append(records, &kgo.Record{Topic: "orders", Partition: partition, Value: []byte(strings.Repeat("x", 100))})
	}
	must(t, client.ProduceSync(t.Context(), records...).FirstErr())
	must(t, client.EndTransaction(t.Context(), end))
}

func TestRecordsAreTheNewestCommittedOnes(t *testing.T) {
	from := start(t)
	transact(t, from, 0, 10, kgo.TryCommit)
	transact(t, from, 0, 50, kgo.TryAbort)
	transact(t, from, 1, 1, kgo.TryCommit)
	for name, c := range map[string]struct {
		limits topicsample.Limits
		want   []string
	}{
		"by number":        {topicsample.Limits{Records: 4}, []string{"eu:orders/0@7", "eu:orders/0@8", "eu:orders/0@9", "eu:orders/1@0"}},
		"by bytes":         {topicsample.Limits{Records: 4, Bytes: 250}, []string{"eu:orders/0@9", "eu:orders/1@0"}},
		"one large record": {topicsample.Limits{Records: 4, Bytes: 10}, []string{"eu:orders/1@0"}},
	} {
		t.Run(name, func(t *testing.T) {
			records, err := topicsample.Records(t.Context(), from, []string{"orders", "empty"}, c.limits)
			must(t, err)
			var got []string
			for _, rec := range records {
				got = append(got, fmt.Sprintf("%s/%d@%d", rec.Topic, rec.Partition, rec.Offset))
			}
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestMissingTopicIsNamedAndNotCreated(t *testing.T) {
	from := start(t)
	for range 2 {
		_, err := topicsample.Records(t.Context(), from, []string{"ordres"}, topicsample.Limits{})
		var missing *topicsample.MissingTopicError
		if !errors.As(err, &missing) || missing.Similar != "orders" {
			t.Fatalf("got %v, want a missing topic that suggests orders", err)
		}
	}
}

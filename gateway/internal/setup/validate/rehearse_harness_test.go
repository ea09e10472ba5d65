package validate_test

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/gateway/internal/setup/validate"
)

// predecessor stands for a connector that has consumed the topic "orders". The tests write its rows by hand.
type predecessor struct {
	*site
	t      *testing.T
	client *kgo.Client
	// ends has the next offset of each partition.
	ends map[int32]int64
	// time is the timestamp of the last record.
	time time.Time
}

func newPredecessor(t *testing.T) *predecessor {
	t.Helper()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(2, "orders"))
	must(t, err)
	t.Cleanup(cluster.Close)
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableClientMetrics())
	must(t, err)
	t.Cleanup(client.Close)
	return &predecessor{site: &site{kafka: cluster, dir: t.TempDir()}, t: t, client: client, ends: map[int32]int64{}, time: time.Now().Add(-time.Hour)}
}

// produce takes records as VALUE or KEY|VALUE. An empty value is a tombstone.
func (p *predecessor) produce(partition int32, texts ...string) {
	p.t.Helper()
	var records []*kgo.Record
	for _, text := range texts {
		p.time = p.time.Add(time.Millisecond)
		rec := &kgo.Record{Topic: "orders", Partition: partition, Timestamp: p.time}
		if key, value, hasKey := strings.Cut(text, "|"); hasKey {
			rec.Key, text = []byte(key), value
		}
		if text != "" {
			rec.Value = []byte(text)
		}
		records = append(records, rec)
	}
	must(p.t, p.client.ProduceSync(p.t.Context(), records...).FirstErr())
	p.ends[partition] += int64(len(texts))
}

// commit commits the present ends of the partitions.
func (p *predecessor) commit(metadata string) {
	p.t.Helper()
	topic := kmsg.OffsetCommitRequestTopic{Topic: "orders", TopicID: p.kafka.TopicInfo("orders").TopicID}
	for partition, end := range p.ends {
		topic.Partitions = append(topic.Partitions, kmsg.OffsetCommitRequestTopicPartition{Partition: partition, Offset: end, LeaderEpoch: -1, Metadata: &metadata})
	}
	request := kmsg.NewPtrOffsetCommitRequest()
	request.Group, request.Topics = "connect-orders", []kmsg.OffsetCommitRequestTopic{topic}
	_, err := request.RequestWith(p.t.Context(), p.client)
	must(p.t, err)
}

// consumed produces records to partition 0, and commits their offsets.
func (p *predecessor) consumed(texts ...string) {
	p.t.Helper()
	p.produce(0, texts...)
	p.commit("")
}

func (p *predecessor) write(name string, content []byte) {
	p.t.Helper()
	path := filepath.Join(p.dir, name)
	must(p.t, os.MkdirAll(filepath.Dir(path), 0o750))
	must(p.t, os.WriteFile(path, content, 0o600))
}

const takeover = `node.dataDir = "$DIR/data"
node.http = "127.0.0.1:0"
receiver.kafka = { brokers = ["$KAFKA"], topics = ["orders"], group = "connect-orders" }
[sinks.s]
`

// rehearse returns the findings of the rehearsal for the settings of one sink.
func (p *predecessor) rehearse(strict bool, sink string) string {
	p.t.Helper()
	f, began := p.load(p.t, takeover+sink), time.Now()
	_, plan := validate.Connect(p.t.Context(), f)
	findings, _ := validate.Rehearse(p.t.Context(), f, plan, validate.RehearsalOptions{Strict: strict, Began: began})
	return strings.ReplaceAll(linesOf(findings), " sinks.s: rehearsal:", "")
}

// finds runs a strict rehearsal, which must give one line for each text. The line must contain that text.
func (p *predecessor) finds(sink string, want ...string) {
	p.t.Helper()
	got := p.rehearse(true, sink)
	isWanted := strings.Count(got, "\n") == len(want)
	for _, text := range want {
		isWanted = isWanted && strings.Contains(got, text)
	}
	if !isWanted {
		p.t.Errorf("the rehearsal says:\n%swant:\n%s", got, strings.Join(want, "\n"))
	}
}

func same(records int) string {
	return fmt.Sprintf("ok compared %d record%s with the stored data, and found no difference", records, map[bool]string{true: "s"}[records != 1])
}

func differs(records int) string {
	return fmt.Sprintf("would not store the same for %d of them", records)
}

// numbered returns a text for each number from first to last. The format refers to the number as %[1]d.
func numbered(format string, first, last int) (texts []string) {
	for n := first; n <= last; n++ {
		texts = append(texts, fmt.Sprintf(format, n))
	}
	return texts
}

func execute(t *testing.T, driver, dsn string, statements ...string) {
	t.Helper()
	db, err := sql.Open(driver, dsn)
	must(t, err)
	defer func() { must(t, db.Close()) }()
	for _, statement := range statements {
		_, err := db.ExecContext(context.WithoutCancel(t.Context()), statement)
		must(t, err)
	}
}

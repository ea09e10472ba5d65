package adopt_test

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/gateway"
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/topicinfo"
	"forebay/gateway/internal/node"
	"forebay/gateway/internal/recovery/adopt"
	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/api/apiclient"
	"forebay/internal/base/loopback"
	"forebay/internal/test/await"
	"forebay/internal/test/fakekafka"
	"forebay/receiver"
	"forebay/sinks/kinds"
)

// site is a node in this process, with its Kafka. The sink "files" writes lines, and the sink
// "rows" a table. Record n has the value n.
type site struct {
	t        *testing.T
	dir      string
	brokers  []string
	producer *kgo.Client
	produced int
	http     string
	client   *apiclient.Client
	// lanes is 0 for a node without [cluster]. sinks is TOML.
	lanes int
	sinks string
	stop  func()
	// id names the node. peers is the TOML of cluster.peers, if there are other nodes.
	id, peers string
	receiver  string // its table
}

const (
	filesSink = `
[sinks.files.file]
dir = "DIR/files"
encoding = "utf8"
`
	rowsSink = `
[sinks.rows]
refused = "park"
mapping = { columns = [{ name = "n", value = "int(string(value))" }] }
sqlite = { path = "DIR/rows.db", table = "numbers" }
`
)

func must[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		check(t, err)
		return value
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newSite(t *testing.T, lanes int) *site {
	t.Helper()
	t.Parallel()
	kafka := must(kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(4, "t")))(t)
	t.Cleanup(kafka.Close)
	fakekafka.LimitRebalances(kafka, time.Second)
	s := &site{t: t, id: "n1", receiver: "receiver", dir: t.TempDir(), brokers: kafka.ListenAddrs(), lanes: lanes, sinks: filesSink + rowsSink}
	s.http = must(loopback.Free())(t)
	s.client = apiclient.New(s.http, "")
	s.producer = must(kgo.NewClient(kgo.SeedBrokers(s.brokers...), kgo.DefaultProduceTopic("t"), kgo.RecordPartitioner(kgo.ManualPartitioner())))(t)
	t.Cleanup(s.producer.Close)
	return s
}

func (s *site) path(name string) string { return filepath.Join(s.dir, name) }

// configure writes the configuration, and returns its path.
func (s *site) configure() string {
	text := fmt.Sprintf(`node = { id = %q, dataDir = "DIR/data", http = %q }
wal = { minFree = "64MiB", retention = "1h" }
batch = { interval = "100ms" }
`, s.id, s.http)
	if s.brokers != nil {
		text += fmt.Sprintf("%s.kafka = { brokers = [%q], topics = ['t'], sessionTimeout = '6s' }\n", s.receiver, s.brokers[0])
	}
	if s.peers != "" {
		text += fmt.Sprintf("cluster = { lanes = %d, peers = %s }\n", s.lanes, s.peers)
	} else if s.lanes > 0 {
		text += fmt.Sprintf("cluster = { lanes = %d, peers = { n1 = %q } }\n", s.lanes, must(loopback.Free(s.http))(s.t))
	}
	check(s.t, os.WriteFile(s.path("forebay.toml"), []byte(strings.ReplaceAll(text+s.sinks, "DIR", s.dir)), 0o600))
	return s.path("forebay.toml")
}

// refusesToStart runs a node that must end with these words.
func (s *site) refusesToStart(words string) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), await.Patience)
	defer cancel()
	fails(s.t, gateway.Run(ctx, gateway.Options{ConfigFile: s.configure(), Log: io.Discard}), words)
}

func fails(t *testing.T, err error, words string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), words) {
		t.Fatalf("the error is %v, want %q", err, words)
	}
}

func (s *site) start() {
	ctx, cancel := context.WithCancel(s.t.Context())
	options := gateway.Options{ConfigFile: s.configure(), Log: s.t.Output()}
	var running sync.WaitGroup
	running.Go(func() {
		if err := gateway.Run(ctx, options); err != nil {
			s.t.Error(err)
		}
	})
	s.stop = func() { cancel(); running.Wait() }
	s.t.Cleanup(s.stop)
}

func (s *site) loseDisk() {
	s.stop()
	check(s.t, os.RemoveAll(s.path("data")))
}

// backUp copies a directory. restore puts the copy in its place.
func (s *site) backUp(name string) (restore func()) {
	check(s.t, os.CopyFS(s.path("backup"), os.DirFS(s.path(name))))
	return func() {
		check(s.t, os.RemoveAll(s.path(name)))
		check(s.t, os.Rename(s.path("backup"), s.path(name)))
	}
}

func (s *site) command() *adopt.Command {
	return &adopt.Command{
		File: must(config.Load(s.configure(), config.BuiltIn(kinds.All()...)))(s.t), Step: func(string) {}, Logger: slog.New(slog.DiscardHandler),
		OpenLog: func(dir string, wait time.Duration) (waltool.Log, error) { return node.OpenStoppedLog(dir, wait) },
		Survey: func(ctx context.Context, from config.Source, _ time.Time) (receiver.Survey, error) {
			return receiver.TakeSurvey(ctx, topicinfo.KafkaReader(from))
		},
	}
}

func (s *site) adopt() *adopt.Plan {
	s.t.Helper()
	return must(s.command().Run(s.t.Context()))(s.t)
}

// produce writes 20 further records, and waits until each of the sinks has all records once.
func (s *site) produce(sinks ...string) {
	s.t.Helper()
	var records []*kgo.Record
	for range 20 {
		records = append(records, &kgo.Record{Partition: int32(s.produced % 4), Value: fmt.Append(nil, s.produced)})
		s.produced++
	}
	check(s.t, s.producer.ProduceSync(s.t.Context(), records...).FirstErr())
	for _, sink := range sinks {
		var got []int
		await.That(s.t, sink+" to have all records", func() bool {
			got = s.values(sink)
			return s.t.Failed() || len(slices.Compact(slices.Clone(got))) == s.produced
		}, func() string { return fmt.Sprint(got) })
		if len(got) != s.produced {
			s.t.Fatalf("%s has %v", sink, got)
		}
	}
}

var lineValue = regexp.MustCompile(`"value":"(\d+)"`)

// values returns what a sink has, sorted.
func (s *site) values(sink string) (numbers []int) {
	defer func() { slices.Sort(numbers) }()
	if sink == "rows" {
		db := must(sql.Open("sqlite", "file:"+s.path("rows.db")+"?mode=ro"))(s.t)
		defer db.Close()
		var list string
		if db.QueryRowContext(s.t.Context(), "SELECT json_group_array(n) FROM numbers").Scan(&list) == nil {
			check(s.t, json.Unmarshal([]byte(list), &numbers))
		}
		return numbers
	}
	for _, found := range lineValue.FindAllSubmatch(s.lines(), -1) {
		numbers = append(numbers, must(strconv.Atoi(string(found[1])))(s.t))
	}
	return numbers
}

// lines returns the content of all files.
func (s *site) lines() (all []byte) {
	for _, name := range must(filepath.Glob(s.path("files/batch-*")))(s.t) {
		all = append(all, must(os.ReadFile(name))(s.t)...)
	}
	return all
}

// apart runs the gateway until the table is 20 records behind the files.
func (s *site) apart() {
	s.t.Helper()
	s.start()
	s.produce("files", "rows")
	check(s.t, s.client.PauseSink(s.t.Context(), "rows", true))
	s.produce("files")
}

// goesOn starts the gateway, and checks that both sinks get every record once.
func (s *site) goesOn() {
	s.t.Helper()
	s.start()
	s.produce("files", "rows")
}

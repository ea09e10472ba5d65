package kafka

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/pelletier/go-toml/v2"
	"github.com/twmb/franz-go/pkg/kadm"

	"forebay/internal/base/setting"
	"forebay/internal/record"
	"forebay/internal/test/realkafka"
	"forebay/sinks"
	"forebay/sinks/sinktest"
)

func TestValidate(t *testing.T) {
	for name, tc := range map[string]struct {
		change  func(s *Settings)
		columns []string
		want    []string
	}{
		"valid":      {change: func(*Settings) {}},
		"empty":      {change: func(s *Settings) { *s = *defaults() }, want: []string{"brokers", "topic"}},
		"no port":    {change: func(s *Settings) { s.Brokers = []string{"kafka"} }, want: []string{"brokers"}},
		"expression": {change: func(s *Settings) { s.Topic = `topic + ".clean"` }, want: []string{"topic"}},
		"words": {
			change: func(s *Settings) { s.Partition, s.Compression, s.TransactionTimeout = "random", "brotli", 0 },
			want:   []string{"partition", "compression", "transactionTimeout"},
		},
		"without create": {
			change: func(s *Settings) { s.Partitions, s.Replicas, s.TopicConfig = 3, 3, map[string]string{"a": "b"} },
			want:   []string{"partitions", "replicas", "topicConfig"},
		},
		"like": {change: func(s *Settings) { s.Like = "clicks" }, want: []string{"like", "like"}},
		"security": {
			change: func(s *Settings) {
				s.TLS, s.SASL = &setting.ClientTLS{Cert: "c"}, &setting.SASL{Mechanism: "PLAIN", User: "u"}
			},
			want: []string{"tls", "sasl.password"},
		},
		"loop":               {change: func(s *Settings) { s.Topic = "clicks" }, want: []string{"topic"}},
		"loop by expression": {change: func(*Settings) {}, columns: []string{"topic", "topic"}, want: []string{"topic"}},
		"loop by a constant": {change: func(*Settings) {}, columns: []string{"topic", `"clicks"`}, want: []string{"topic"}},
		"mirror": {
			change:  func(s *Settings) { s.Topic, s.Brokers = "clicks", []string{"localhost:9093"} },
			columns: []string{"topic", "topic"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := defaults()
			s.Brokers, s.Topic = []string{"localhost:9094", "LocalHost:9092"}, "clean"
			tc.change(s)
			var got []string
			setup := sinks.Setup{Brokers: []string{"127.0.0.1:9092"}, Topics: []string{"clicks"}, Mapping: mappingOf(tc.columns...)}
			s.Validate(setup, func(key, _ string, _ ...any) { got = append(got, key) })
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Errorf("the keys with problems (-want +got):\n%s", diff)
			}
		})
	}
}

func TestCheckNamesEveryProblem(t *testing.T) {
	s := defaults()
	s.Brokers, s.Topic, s.TLS = []string{"b:1", "a:1"}, "clean", &setting.ClientTLS{CA: t.TempDir()}
	destination, err := s.Check(t.Context(), compiled(t, mappingOf("page", "key", "partition", "topic", "header.a", "1")))
	var got []string
	sinks.EachSetting(err, func(key string, reason error) { got = append(got, key+" "+reason.Error()) })
	if len(got) != 3 || !strings.Contains(got[0], `"page" is not supported`) || !strings.Contains(got[1], "expected int") || !strings.HasPrefix(got[2], "tls") {
		t.Errorf("the problems are %q", got)
	}
	if want := "kafka://a:1,b:1/forebay-clean"; destination != want {
		t.Errorf("the destination is %q, want %q", destination, want)
	}
}

func TestPreviewShowsWhatTheColumnsDo(t *testing.T) {
	rec := record.Record{
		Topic: "in", Partition: 2, Offset: 9, Timestamp: 5, Key: []byte{0xff}, Value: []byte("<v>"),
		Headers: []record.Header{{Key: []byte("a"), Value: []byte("1")}, {Key: []byte("b")}, {Key: []byte("a"), Value: []byte("2")}},
	}
	for _, tc := range []struct {
		columns []string
		want    string
	}{
		{nil, `{"topic":"out","timestamp":5,"key":{"base64":"/w=="},"value":"<v>","headers":[["a","1"],["b",null],["a","2"]]}`},
		{[]string{"topic", `topic + ".x"`, "partition", "offset", "timestamp", "timestamp + 1"}, `{"topic":"in.x","partition":9,"timestamp":6,`},
		{[]string{"topic", "nil", "partition", "nil"}, `{"topic":"out","timestamp"`},
		{[]string{"key", "nil"}, `"key":null`},
		{[]string{"key", `""`}, `"key":""`},
		{[]string{"key", "offset"}, `"key":"9"`},
		{[]string{"headers", "nil"}, `"value":"<v>"}`},
		{[]string{"header.a", "1.5", "header.b", "nil", "header.c", "true"}, `"headers":[["a","1.5"],["c","true"]]}`},
		{[]string{"headers", `toJSON(filter(headers, #[0] == "b"))`}, `"headers":[["b",null]]}`},
		{[]string{"headers", `toJSON({"y": topic, "x": ""})`}, `"headers":[["x",""],["y","in"]]}`},
		{[]string{"headers", "value"}, `refused: column "headers" returned ‹…›, expected JSON`},
		{[]string{"headers", `"[[\"a\"]]"`}, `refused: column "headers"`},
		{[]string{"topic", "value"}, `refused: column "topic" returned ‹…›`},
		{[]string{"partition", "value"}, `refused: column "partition"`},
		{[]string{"timestamp", "value"}, `refused: column "timestamp"`},
		{[]string{"timestamp", "-2"}, `refused: the record's timestamp ‹…› is outside`},
	} {
		cfg := defaults()
		cfg.Brokers, cfg.Topic = []string{"never-asked:1"}, "out"
		preview, err := made(t, cfg, tc.columns...).Preview(t.Context())
		check(t, err)
		var row sinks.Row
		_, err = sinks.Map(preview.Mapper, &rec, &row)
		check(t, err)
		line, err := preview.Line(nil, &row)
		if err != nil {
			line = []byte("refused: " + record.Redact(err.Error()))
		}
		if !strings.Contains(string(line), tc.want) {
			t.Errorf("%q gives %s, want %s", tc.columns, line, tc.want)
		}
	}
}

func TestTheExampleOfThePage(t *testing.T) {
	page, err := os.ReadFile("../../docs/sinks/kafka.md")
	check(t, err)
	block := regexp.MustCompile("(?s)```toml\n(.*?)```").FindSubmatch(page)[1]
	onBoth(t, func(t *testing.T, c *cluster) {
		table := struct {
			Mapping sinks.Mapping
			Kafka   Settings
		}{Kafka: *defaults()}
		check(t, toml.NewDecoder(strings.NewReader(strings.ReplaceAll(string(block), "[sinks.clean.", "["))).DisallowUnknownFields().Decode(&table))
		cfg := &table.Kafka
		cfg.Brokers, cfg.Topic = c.brokers, newName()
		cfg.Validate(sinks.Setup{Mapping: table.Mapping}, func(key, format string, args ...any) {
			t.Errorf("%s: %s", key, fmt.Sprintf(format, args...))
		})
		s, err := newSink(cfg, compiled(t, table.Mapping))
		check(t, err)
		t.Cleanup(func() { _ = s.Close() })
		refusedAre(t, deliver(t, opened(t, s), 1, []record.Record{
			{Topic: "clicks", Partition: 1, Offset: 7, Value: []byte(`{"page":"/a","ip":"192.0.2.1","clicks":3,"at":"2024-05-01T12:00:00Z"}`)},
			{Topic: "clicks", Offset: 8},
			{Topic: "clicks", Offset: 9, Value: []byte("no JSON")},
		}), map[int64]string{9: "mapping"})
		var got []string
		for _, r := range c.committed(t, cfg.Topic) {
			got = append(got, fmt.Sprintf("%s %s %d %s", r.Key, r.Value, r.Timestamp.UnixMilli(), r.Headers))
		}
		want := []string{`/a {"clicks":3,"page":"/a"} 1714564800000 [{schema v2} {forebay.topic clicks} {forebay.partition 1} {forebay.offset 7}]`}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("the topic holds (-want +got):\n%s", diff)
		}
	})
}

func TestEachCompression(t *testing.T) {
	onBoth(t, func(t *testing.T, c *cluster) {
		for code, name := range []string{"none", "gzip", "snappy", "lz4", "zstd"} {
			cfg, recs := c.settings(c.makeTopic(t, newName(), 1)), large(0, 3)
			cfg.Compression = name
			deliver(t, opened(t, made(t, cfg)), 1, recs)
			c.holds(t, cfg.Topic, recs)
			if got := c.committed(t, cfg.Topic)[0].Attrs.CompressionType(); int(got) != code {
				t.Errorf("%s gives codec %d, want %d", name, got, code)
			}
		}
	})
}

func TestTLSAndSASL(t *testing.T) {
	c := realCluster(t)
	_, err := c.admin.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{
		{User: realkafka.User, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: realkafka.Password},
	})
	check(t, err)
	secured := func(mechanism string) *Settings {
		cfg := c.settings(c.makeTopic(t, newName(), 1)) // by now the broker has the new user
		cfg.Brokers = c.real.Brokers()
		cfg.TLS = &setting.ClientTLS{CA: c.real.CA(), Cert: c.real.ClientCert(), Key: c.real.ClientKey()}
		cfg.SASL = &setting.SASL{Mechanism: mechanism, User: realkafka.User, Password: "outdated-secret"}
		return cfg
	}
	for _, mechanism := range []string{"PLAIN", "SCRAM-SHA-512", "SCRAM-SHA-256"} {
		t.Run(mechanism, func(t *testing.T) {
			cfg, recs := secured(mechanism), sinktest.Records(0, 5)
			s := made(t, cfg)
			var rotated atomic.Bool
			s.env.Reread = func(key string) (setting.Secret, bool) {
				return realkafka.Password, key == "sasl.password" && rotated.Load()
			}
			err := s.Open(t.Context(), sinktest.Identity(1, 1))
			if !sinks.IsPermanent(err) || strings.Contains(err.Error(), "outdated-secret") {
				t.Fatalf("a wrong password gives %v, want a permanent error that does not show it", err)
			}
			rotated.Store(true)
			deliver(t, opened(t, s), 1, recs)
			c.holds(t, cfg.Topic, recs)
		})
	}
	t.Run("another server", func(t *testing.T) {
		cfg := secured("PLAIN")
		cfg.TLS.ServerName = "another"
		if err := made(t, cfg).Open(t.Context(), sinktest.Identity(1, 1)); err == nil || !strings.Contains(err.Error(), "certificate") {
			t.Errorf("got %v, want the certificate to be refused", err)
		}
	})
}

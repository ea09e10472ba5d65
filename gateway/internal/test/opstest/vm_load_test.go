package opstest_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/test/realkafka"
	"forebay/internal/test/testserver"
)

// Each stream sends 25 records a second, which three emulated nodes can deliver to two sinks.
const (
	sendInterval   = 2 * time.Second
	recordsPerSend = 50
)

// stream sends numbered records, and remembers which of them have been acknowledged. It repeats a request
// only until it is acknowledged, so a record that is lost afterward stays lost.
type stream struct {
	t    *testing.T
	name string
	stop func()

	mu           sync.Mutex
	acknowledged int
	longestWait  time.Duration
	lastError    error
}

// newStream starts to send. The values are JSON, and the key identifies a request and its repetitions.
func newStream(t *testing.T, name string, send func(ctx context.Context, key string, values []string) error) *stream {
	s := &stream{t: t, name: name}
	stopping := make(chan struct{})
	var sender sync.WaitGroup
	sender.Go(func() {
		ticker := time.NewTicker(sendInterval)
		defer ticker.Stop()
		for first := 0; ; first += recordsPerSend {
			select {
			case <-stopping:
				return
			case <-ticker.C:
			}
			var values []string
			for i := range recordsPerSend {
				values = append(values, fmt.Sprintf(`{"name":%q}`, s.recordName(first+i)))
			}
			s.repeat(ticker, func(ctx context.Context) error { return send(ctx, s.recordName(first), values) })
		}
	})
	s.stop = sync.OnceFunc(func() {
		close(stopping)
		sender.Wait()
	})
	t.Cleanup(s.stop)
	return s
}

func (s *stream) recordName(number int) string { return fmt.Sprint(s.name, "-", number) }

func (s *stream) repeat(ticker *time.Ticker, send func(context.Context) error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), vmPatience)
	defer cancel()
	began := time.Now()
	for err := send(ctx); err != nil; err = send(ctx) {
		s.mu.Lock()
		s.lastError = err
		s.mu.Unlock()
		select {
		case <-ctx.Done():
			s.t.Errorf("%s: a request was never acknowledged: %v", s.name, err)
			return
		case <-ticker.C:
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.acknowledged += recordsPerSend
	s.longestWait = max(s.longestWait, time.Since(began))
}

// awaitFlow waits for further acknowledgments, and logs the longest wait since its last call.
func (s *stream) awaitFlow() {
	s.t.Helper()
	want := len(s.names()) + 3*recordsPerSend
	eventually(s.t, "acknowledgments", func() error {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.acknowledged < want {
			return fmt.Errorf("%d of %d records, last error: %w", s.acknowledged, want, s.lastError)
		}
		s.t.Logf("%s: the longest wait for an acknowledgment was %.1f s", s.name, s.longestWait.Seconds())
		s.longestWait = 0
		return nil
	})
}

// names lists the acknowledged records.
func (s *stream) names() (names []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.acknowledged {
		names = append(names, s.recordName(i))
	}
	return names
}

// startKafka starts a broker that the machine can reach, and a stream into a new topic.
func startKafka(t *testing.T, topic, sasl string) (broker string, produced *stream) {
	kafka := realkafka.Start(t, realkafka.Options{Host: hostAddress, SASL: sasl})
	client := newTopic(t, kafka.Internal(), topic).client
	_, err := kadm.NewClient(client).CreateTopic(t.Context(), 6, 1, nil, topic)
	must(t, err)
	return kafka.Brokers()[0], newStream(t, "kafka", func(ctx context.Context, _ string, values []string) error {
		var records []*kgo.Record
		for _, value := range values {
			records = append(records, &kgo.Record{Topic: topic, Value: []byte(value)})
		}
		return client.ProduceSync(ctx, records...).FirstErr()
	})
}

// startPosts starts a stream to an HTTP receiver. The token may be empty.
func startPosts(t *testing.T, transport *http.Transport, url, token string) *stream {
	transport.DialContext = (&net.Dialer{Timeout: 2 * time.Second}).DialContext
	client := &http.Client{Transport: transport, Timeout: 30 * time.Second}
	return newStream(t, "http", func(ctx context.Context, key string, values []string) error {
		request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader("["+strings.Join(values, ",")+"]"))
		if err != nil {
			return err
		}
		request.Header.Set("Content-Type", "application/json")
		request.Header.Set("Idempotency-Key", key)
		if token != "" {
			request.Header.Set("Authorization", "Bearer "+token)
		}
		response, err := client.Do(request)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		text, err := io.ReadAll(response.Body)
		if response.StatusCode != http.StatusOK {
			return fmt.Errorf("%s: %s", response.Status, text)
		}
		return err
	})
}

// database is a PostgreSQL server that the machine can reach.
type database struct {
	t    *testing.T
	dsn  string
	conn *pgx.Conn
}

func startDatabase(t *testing.T) database {
	server := testserver.Postgres(t, testserver.Options{Args: []string{"-c", "listen_addresses=*"}})
	write(t, server.Dir+"/data/pg_hba.conf", "local all all trust\nhost all all all trust\n")
	server.Restart()
	conn, err := pgx.Connect(t.Context(), "postgres://postgres@"+server.Addr)
	must(t, err)
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return database{t, "postgres://postgres@" + strings.Replace(server.Addr, "127.0.0.1", hostAddress, 1) + "/postgres", conn}
}

// sink configures the sink "table", which receives every topic.
func (d database) sink() string {
	return fmt.Sprintf("[sinks.table]\nmapping = { fields = \"json\" }\npostgres = { dsn = %q, table = \"records\", addColumns = true }\n", d.dsn)
}

func (d database) names() ([]string, error) {
	rows, err := d.conn.Query(d.t.Context(), "SELECT name FROM records")
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, pgx.RowTo[string])
}

// namesIn reads the records in a directory of the machine as a consumer would, without the hidden files.
func (m *machine) namesIn(dir string) func() ([]string, error) {
	return func() (names []string, _ error) {
		lines, err := m.try("cat "+dir+"/*", "")
		if err != nil {
			return nil, err
		}
		for line := range strings.Lines(lines) {
			var envelope struct{ Value string }
			var record struct{ Name string }
			must(m.t, json.Unmarshal([]byte(line), &envelope))
			must(m.t, json.Unmarshal([]byte(envelope.Value), &record))
			names = append(names, record.Name)
		}
		return names, nil
	}
}

// wantEachOnce stops the streams, and waits until a destination has exactly their acknowledged records.
func wantEachOnce(t *testing.T, destination string, list func() ([]string, error), streams ...*stream) {
	t.Helper()
	var want []string
	for _, s := range streams {
		s.stop()
		want = append(want, s.names()...)
	}
	slices.Sort(want)
	eventually(t, "every acknowledged record in "+destination, func() error {
		got, err := list()
		if err != nil {
			return err
		}
		slices.Sort(got)
		if distinct := len(slices.Compact(slices.Clone(got))); distinct != len(got) {
			t.Fatalf("%d records in %s are duplicates", len(got)-distinct, destination)
		}
		if !slices.Equal(got, want) {
			return fmt.Errorf("it has %d records, which differ from the %d acknowledged ones", len(got), len(want))
		}
		return nil
	})
	t.Logf("all %d acknowledged records are in %s once", len(want), destination)
}

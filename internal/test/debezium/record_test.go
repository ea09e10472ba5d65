package debezium

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"flag"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/test/realkafka"
	"forebay/internal/test/testserver"
)

var update = flag.Bool("update", false, "record the events again")

// The real Debezium writes the recorded events, and its JDBC sink runs.
func TestRecording(t *testing.T) {
	Needed(t)
	server := testserver.Postgres(t, testserver.Options{Args: []string{"-c", "wal_level=logical"}})
	db, err := pgx.Connect(t.Context(), "postgres://postgres@"+server.Addr+"/postgres")
	check(t, err)
	defer func() { _ = db.Close(t.Context()) }()
	run := func(statements string) {
		_, err := db.Exec(t.Context(), statements)
		check(t, err)
	}
	holds := func(query string) func() bool {
		return func() (yes bool) { return db.QueryRow(t.Context(), query).Scan(&yes) == nil && yes }
	}
	run(SQL(t, "whole", Table, First) + SQL(t, "usual", Table, First, "rare") + Publication +
		"ALTER TABLE whole REPLICA IDENTITY FULL; CREATE TABLE last (id int PRIMARY KEY); INSERT INTO last VALUES (1)")
	const all = "skipped.operations=none\ntable.exclude.list=public.copied"
	brokers := realkafka.Start(t, realkafka.Options{}).Brokers()
	w := Start(t, Options{Brokers: brokers, Connectors: []Connector{
		Source("schemas", server.Addr, all),
		Source("bare", server.Addr, all, WithoutSchemas),
		Source("texts", server.Addr, all, "time.precision.mode=isostring", "decimal.handling.mode=string", "interval.handling.mode=string"),
		Source("flat", server.Addr, all, "time.precision.mode=connect", "hstore.handling.mode=map", "transforms=flat",
			"transforms.flat.type=io.debezium.transforms.ExtractNewRecordState", "transforms.flat.replace.null.with.default=false"),
		Sink("copied", server.Addr, "flat.public.last", "consumer.override.metadata.max.age.ms=1000"),
	}})
	w.Await("the snapshots", holds("SELECT count(*) = 4 FROM pg_stat_replication WHERE state = 'streaming'"))
	run(SQL(t, "whole", Changes) + SQL(t, "usual", Changes) + "TRUNCATE rare; INSERT INTO last VALUES (2)")
	w.Await("the JDBC sink", holds("SELECT count(*) = 2 FROM copied"))

	events := consume(t, w, brokers)
	if *update {
		var text bytes.Buffer
		for _, e := range events {
			check(t, json.NewEncoder(&text).Encode(e))
		}
		save(t, recording, text.Bytes())
		return
	}
	events = slices.DeleteFunc(events, func(e event) bool { return e.Topic != "schemas.public.usual" })
	for i, want := range Recorded(t, "schemas", "usual") {
		rows, _, _ := bytes.Cut(want.Value, []byte(`"source":`)) // the rest has the time
		if !bytes.Equal(events[i].Key, want.Key) || !bytes.HasPrefix(events[i].Value, rows) {
			t.Errorf("event %d differs from the recording: run with -update", i)
		}
	}
}

// consume returns the events of all recorded tables, by topic.
func consume(t *testing.T, w *Worker, brokers []string) (events []event) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumeRegex(), kgo.ConsumeTopics(`\.(whole|usual|rare)$`),
		kgo.MetadataMinAge(time.Second), kgo.MetadataMaxAge(time.Second))
	check(t, err)
	defer client.Close()
	const enveloped, flat = 2*13 + 2, 2*11 + 1
	w.Await("all events", func() bool {
		for _, r := range client.PollFetches(nil).Records() { //nolint:staticcheck // nil does not wait
			events = append(events, event{r.Topic, r.Key, r.Value})
		}
		return len(events) >= 3*enveloped+flat
	})
	slices.SortStableFunc(events, func(a, b event) int { return strings.Compare(a.Topic, b.Topic) })
	return events
}

// It converts the embedded recording. So after a change of that, run it once more with -update.
func TestAvroRecording(t *testing.T) {
	Needed(t)
	jars := workerJars(t) + "/lib/*:" + fetch(t, "", "io.apicurio:apicurio-registry-utils-converter:2.6.13.Final") + "/lib/*"
	for _, table := range []string{"usual", "rare"} {
		var parts [][]byte
		for _, rec := range Recorded(t, "schemas", table) {
			parts = append(parts, rec.Key, rec.Value)
		}
		java := exec.CommandContext(t.Context(), "java", "-XX:TieredStopAtLevel=1", "-cp", jars, "testdata/ToAvro.java")
		parts = slices.DeleteFunc(parts, func(part []byte) bool { return part == nil })
		java.Stdin, java.Stderr = bytes.NewReader(bytes.Join(parts, []byte("\n"))), t.Output()
		text, err := java.Output()
		check(t, err)
		if *update {
			save(t, avroRecording(table), text)
			continue
		}
		recorded := open(t, avroRecording(table))
		for line := range bytes.Lines(text) {
			var want json.RawMessage
			check(t, recorded.Decode(&want))
			if !bytes.Equal(bytes.TrimSpace(line), want) {
				t.Fatalf("%s differs from the recording: run with -update", table)
			}
		}
	}
}

func save(t *testing.T, path string, text []byte) {
	t.Helper()
	var file bytes.Buffer
	w := gzip.NewWriter(&file)
	_, err := w.Write(text)
	check(t, err)
	check(t, w.Close())
	check(t, os.WriteFile(path, file.Bytes(), 0o644))
}

package e2e_test

import (
	"database/sql"
	"fmt"
	"io"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/test/await"
	"forebay/internal/test/realkafka"
	"forebay/internal/test/testserver"
	"forebay/sinks/format/formattest"
)

// quickRetries lets a sink go on soon after its server is back.
const quickRetries = `backoff = { initial = "50ms", max = "500ms" }`

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func postgresStore(t *testing.T) store {
	server := testserver.Postgres(t, testserver.Options{})
	dsn := "postgres://postgres@" + server.Addr + "/postgres"
	st := sqlStore(t, "postgres", server, "pgx", dsn)
	st.deleteRow = func() string {
		_, err := openPostgres(t, dsn).ExecContext(t.Context(), "DELETE FROM views WHERE ctid = (SELECT ctid FROM views ORDER BY o DESC LIMIT 1)")
		must(t, err)
		return "postgres-rows"
	}
	return st
}

// postgresUpsertStore has a third sink, which keeps the last record of every 50 offsets.
func postgresUpsertStore(t *testing.T) store {
	server := testserver.Postgres(t, testserver.Options{})
	dsn := "postgres://postgres@" + server.Addr + "/postgres"
	st := sqlStore(t, "postgres", server, "pgx", dsn)
	st.sinks += fmt.Sprintf(`
[sinks.postgres-last]
%s
mapping.columns = [
  { name = "p", value = "partition" }, { name = "slot", value = "offset - offset %% 50" },
  { name = "o", value = "offset" }, { name = "v", value = "string(value)" },
]
postgres = { dsn = %q, table = "lasts", mode = "upsert", key = ["p", "slot"] }
`, quickRetries, dsn)
	const differing = `SELECT count(*) FROM lasts FULL JOIN (
		SELECT DISTINCT ON (p, o / 50) p, o, v FROM views ORDER BY p, o / 50, o DESC) want USING (p, o)
		WHERE lasts.v IS DISTINCT FROM want.v`
	readRows := st.read
	st.read = func() ledger {
		db, err := sql.Open("pgx", dsn)
		must(t, err)
		defer db.Close()
		var rows int
		must(t, db.QueryRowContext(t.Context(), differing).Scan(&rows))
		if rows > 0 {
			t.Errorf("%d rows of the upserts are wrong or missing", rows)
		}
		return readRows()
	}
	return st
}

func mysqlStore(t *testing.T) store {
	server := testserver.MySQL(t, testserver.Options{})
	dsn := "root@tcp(" + server.Addr + ")/"
	db, err := sql.Open("mysql", dsn)
	must(t, err)
	defer db.Close()
	_, err = db.ExecContext(t.Context(), "CREATE DATABASE shop")
	must(t, err)
	return sqlStore(t, "mysql", server, "mysql", dsn+"shop")
}

// sqliteStore has no server to kill. All nodes share its file.
func sqliteStore(t *testing.T) store {
	st := sqlStore(t, "sqlite", nil, "sqlite", filepath.Join(t.TempDir(), "shop.db"))
	st.sinks = strings.NewReplacer("concurrency = 3", "", "\ndsn ", "\nshared = true\npath").Replace(st.sinks)
	return st
}

// sqlStore has two sinks. One inserts each record, several batches at a time. The other counts
// the records of each key, so all lanes update the same rows.
func sqlStore(t *testing.T, kind string, server *testserver.Server, driver, dsn string) store {
	sinks := fmt.Sprintf(`
[sinks.%[1]s-rows]
concurrency = 3
%[3]s
[sinks.%[1]s-rows.mapping]
columns = [
  { name = "t", value = "topic" }, { name = "p", value = "partition" },
  { name = "o", value = "offset" }, { name = "ms", value = "timestamp" },
  { name = "k", value = "string(key)" }, { name = "v", value = "string(value)" },
]
[sinks.%[1]s-rows.%[1]s]
dsn   = %[2]q
table = "views"

[sinks.%[1]s-counts]
%[3]s
[sinks.%[1]s-counts.mapping]
columns = [{ name = "k", value = "string(key)" }, { name = "n", value = "1" }]
[sinks.%[1]s-counts.%[1]s]
dsn    = %[2]q
table  = "counts"
mode   = "accumulate"
key    = ["k"]
update = { n = "n + excluded.n" }
`, kind, dsn, quickRetries)
	read := func() ledger {
		db, err := sql.Open(driver, dsn)
		must(t, err)
		defer db.Close()
		rows, err := db.QueryContext(t.Context(), "SELECT t, p, o, ms, k, v FROM views")
		must(t, err)
		defer rows.Close()
		got, h, counts := ledger{}, newHasher(), map[string]int{}
		for rows.Next() {
			var r kgo.Record
			var ms int64
			must(t, rows.Scan(&r.Topic, &r.Partition, &r.Offset, &ms, &r.Key, &r.Value))
			r.Timestamp = millis(ms)
			got.add(partitionID{r.Topic, r.Partition}, entry{r.Offset, h.record(&r)})
			counts[string(r.Key)]++
		}
		must(t, rows.Err())
		for key, want := range counts {
			var n int
			query := fmt.Sprintf("SELECT n FROM counts WHERE k = '%s'", key)
			if err := db.QueryRowContext(t.Context(), query).Scan(&n); err != nil || n != want {
				t.Errorf("%s counts %d records of %s, want %d (%v)", kind, n, key, want, err)
			}
		}
		return got
	}
	return store{name: kind, sinks: sinks, kill: server.Kill9, boot: server.Boot, read: read}
}

// kafkaStore is a second cluster, so that its death does not stop the intake.
func kafkaStore(t *testing.T) store {
	// After each boot, the optimizing compiler would take CPU time from the sinks for minutes.
	server := realkafka.Start(t, realkafka.Options{Java: []string{"-XX:TieredStopAtLevel=1"}})
	sinks := fmt.Sprintf(`
[sinks.kafka]
%s
[sinks.kafka.kafka]
brokers       = %s
topic         = "copy"
create        = true
partitions    = 3
originHeaders = true
`, quickRetries, list(server.Brokers()))
	return store{
		name: "kafka", sinks: sinks, kill: func() { server.Kill9(0) }, boot: func() { server.Boot(0) },
		read: func() ledger {
			view := newBroker(t, server).view("copy")
			view.rewrite = func(r *kgo.Record) { asAtOrigin(t, r) }
			view.update()
			return view.got
		},
	}
}

// asAtOrigin turns a copy back into the record that its origin headers name.
func asAtOrigin(t *testing.T, r *kgo.Record) {
	if len(r.Headers) != 3 {
		t.Fatalf("offset %d has the headers %q", r.Offset, r.Headers)
	}
	partition, err := strconv.ParseInt(string(r.Headers[1].Value), 10, 32)
	must(t, err)
	r.Offset, err = strconv.ParseInt(string(r.Headers[2].Value), 10, 64)
	must(t, err)
	r.Topic, r.Partition, r.Headers = string(r.Headers[0].Value), int32(partition), nil
}

// addFile adds the records of a store's file, which have no headers.
func (l ledger) addFile(t *testing.T, name string, content []byte) {
	h := newHasher()
	for _, r := range formattest.Records(t, name, content) {
		sum := h.record(&kgo.Record{Key: r.Key, Value: r.Value, Timestamp: millis(r.Timestamp)})
		l.add(partitionID{r.Topic, r.Partition}, entry{r.Offset, sum})
	}
}

// s3Store gets Parquet files. Each batch has two, and several batches go at a time.
func s3Store(t *testing.T) store {
	server := testserver.MinIO(t, testserver.Options{})
	client, err := minio.New(server.Addr, &minio.Options{
		Creds: credentials.NewStaticV4(testserver.AccessKey, testserver.SecretKey, ""),
	})
	must(t, err)
	await.That(t, "a bucket", func() bool {
		return client.MakeBucket(t.Context(), "lake", minio.MakeBucketOptions{}) == nil
	})
	sinks := fmt.Sprintf(`
[sinks.s3]
concurrency = 3
speculation = { enabled = true, quantile = 0.1 }
%s
[sinks.s3.s3]
endpoint  = "http://%s"
bucket    = "lake"
prefix    = "views"
accessKey = %q
secretKey = %q
format    = "parquet"
path      = "p={partition}"
`, quickRetries, server.Addr, testserver.AccessKey, testserver.SecretKey)
	read := func() ledger {
		got := ledger{}
		all := minio.ListObjectsOptions{Prefix: "views/p=", Recursive: true}
		for info := range client.ListObjectsIter(t.Context(), "lake", all) {
			must(t, info.Err)
			object, err := client.GetObject(t.Context(), "lake", info.Key, minio.GetObjectOptions{})
			must(t, err)
			content, err := io.ReadAll(object)
			must(t, err)
			must(t, object.Close())
			got.addFile(t, info.Key, content)
		}
		return got
	}
	return store{name: "s3", sinks: sinks, kill: server.Kill9, boot: server.Boot, read: read}
}

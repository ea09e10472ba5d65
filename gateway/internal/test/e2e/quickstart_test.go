package e2e_test

import (
	"database/sql"
	"fmt"
	"math/rand/v2"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/api/apiclient"
	"forebay/internal/record"
	"forebay/internal/test/await"
	"forebay/internal/test/debezium"
	"forebay/internal/test/realkafka"
	"forebay/internal/test/testserver"
	rt "forebay/sinks/registry/registrytest"
)

// newcomer types commands in an empty folder. It moves each node's page to a free port.
type newcomer struct {
	t     *testing.T
	b     *broker
	dir   string
	nodes []*gateway
}

func newNewcomer(t *testing.T) *newcomer {
	return &newcomer{t: t, b: newBroker(t, sharedKafka(t)), dir: t.TempDir()}
}

// types runs a command that must succeed, and returns its output.
func (n *newcomer) types(line string) string {
	n.t.Helper()
	cmd := exec.CommandContext(n.t.Context(), program(n.t), strings.Fields(line)[1:]...)
	cmd.Dir = n.dir
	if len(n.nodes) > 0 {
		cmd.Env = append(os.Environ(), "FOREBAY_ADDR="+n.nodes[0].http)
	}
	out, err := cmd.CombinedOutput()
	n.t.Logf("$ %s\n%s", line, out)
	must(n.t, err)
	return string(out)
}

// initialize types forebay init, and returns what it has printed.
func (n *newcomer) initialize(line string) string {
	n.t.Helper()
	out := n.types(line)
	folders, _ := filepath.Glob(filepath.Join(n.dir, "n?"))
	if len(folders) == 0 {
		folders = []string{n.dir}
	}
	for _, dir := range folders {
		g := &gateway{t: n.t, dir: dir, http: fmt.Sprint("127.0.0.1:", realkafka.FreePort(n.t))}
		g.client = apiclient.New(g.http, "")
		n.t.Cleanup(g.cleanup)
		n.nodes = append(n.nodes, g)
	}
	n.edit(`(?m)^http +=.*\n`, "")
	for _, g := range n.nodes {
		n.editNode(g, `\[node\]\n`, fmt.Sprintf("[node]\nhttp = %q\n", g.http))
	}
	return out
}

func (n *newcomer) edit(pattern, with string) {
	for _, g := range n.nodes {
		n.editNode(g, pattern, with)
	}
}

func (n *newcomer) editNode(g *gateway, pattern, with string) {
	path := g.path("forebay.toml")
	must(n.t, os.WriteFile(path, []byte(regexp.MustCompile(pattern).ReplaceAllString(read(n.t, path), with)), 0o600))
}

// run starts the nodes, and waits until the log has all records of a topic.
func (n *newcomer) run(topic string) {
	n.t.Helper()
	for _, g := range n.nodes {
		g.start()
	}
	for _, g := range n.nodes {
		g.ready(await.Patience)
	}
	group := regexp.MustCompile(`group += "(.*)"`).FindStringSubmatch(read(n.t, n.nodes[0].path("forebay.toml")))[1]
	await.That(n.t, "the log to have the topic", func() bool {
		committed := n.b.committed(group)
		for partition, end := range n.b.ends(topic) {
			if committed[partition] < end {
				return false
			}
		}
		return true
	}, n.nodes[0].show)
}

func (n *newcomer) orders(count int) (topic string) {
	topic, id := n.b.topic("orders", 3), 0
	n.b.producer(topic, 1).send(n.t.Context(), count, func(*rand.Rand) *kgo.Record {
		id++
		return &kgo.Record{Key: fmt.Append(nil, id), Value: fmt.Appendf(nil, `{"id":%d,"total":%[1]d.25,"city":"Köln"}`, id)}
	})
	return topic
}

func openPostgres(t *testing.T, dsn string) *sql.DB {
	t.Helper()
	db, err := sql.Open("pgx", dsn)
	must(t, err)
	t.Cleanup(func() { _ = db.Close() })
	return db
}

// typeQuickstart types docs/quickstart.md, with further flags for init. It calls whileRunning after the
// start, and returns the database and the name of the table.
func (n *newcomer) typeQuickstart(topic, flags string, whileRunning func(shop *sql.DB, table string)) (shop *sql.DB, table string) {
	t, server := n.t, testserver.Postgres(n.t, testserver.Options{}).Addr
	here := strings.NewReplacer("localhost:9092", n.b.settings().brokers[0], "localhost:5432", server, "--topic orders", "--topic "+topic)
	page := here.Replace(documented(t, "docs/quickstart.md"))
	admin := openPostgres(t, "postgres://postgres@"+server+"/postgres")
	for statement := range strings.Lines(fenced(page, "sql")[0]) {
		_, err := admin.ExecContext(t.Context(), statement)
		must(t, err)
	}
	shop = openPostgres(t, "postgres://forebay:secret@"+server+"/shop")
	var last string
	for line := range strings.Lines(strings.Join(fenced(page, "sh"), "")) {
		switch line = strings.TrimSpace(line); {
		case strings.HasPrefix(line, "forebay init "):
			table = regexp.MustCompile(`to table (\w+)`).FindStringSubmatch(n.initialize(line + " " + flags))[1]
		case line == "forebay run":
			n.run(topic)
			whileRunning(shop, table)
		default:
			last = n.types(line)
		}
	}
	if !strings.Contains(last, "Verified for these batches: topic "+topic+", sink "+table+".") {
		t.Error("the page does not end with a proof")
	}
	return shop, table
}

func TestQuickstart(t *testing.T) {
	n := newNewcomer(t)
	shop, table := n.typeQuickstart(n.orders(500), "", func(*sql.DB, string) {})
	var rows string
	must(t, shop.QueryRowContext(t.Context(), "SELECT concat_ws(' ', count(*), count(DISTINCT id), sum(total), min(city)) FROM "+table).Scan(&rows))
	if rows != "500 500 125375.00 Köln" || strings.Contains(read(t, n.nodes[0].path("forebay.toml")), "secret") {
		t.Errorf("the table has %s, or the file has the password", rows)
	}
}

// While the gateway runs, the producer adds, drops, widens and renames a field. A producer with the old
// schema then writes again.
func TestQuickstartThroughASchemaChange(t *testing.T) {
	registry := "http://" + testserver.Registry(t).Addr + testserver.RegistryPath
	for _, format := range []string{"avro", "protobuf"} {
		t.Run(format, func(t *testing.T) {
			n := newNewcomer(t)
			topic := n.b.topic("orders", 3)
			produce := func(version, firstID string) {
				cmd := exec.CommandContext(t.Context(), "python3", "testdata/produce_orders.py", n.b.settings().brokers[0], registry, topic, format, version, firstID)
				cmd.Env = append(os.Environ(), "PYTHONPATH="+testserver.Installed("serializers"), "PYTHONUTF8=1")
				if out, err := cmd.CombinedOutput(); err != nil {
					t.Fatalf("the producer, which needs .ci/install-serializers: %v\n%s", err, out)
				}
			}
			produce("1", "1")
			shop, table := n.typeQuickstart(topic, "--registry "+registry, func(shop *sql.DB, table string) {
				n.awaitRows(shop, table, 100)
				produce("2", "101")
				produce("1", "201")
				n.awaitRows(shop, table, 300)
			})
			var columns, rows string
			must(t, shop.QueryRowContext(t.Context(), fmt.Sprintf(`SELECT
				(SELECT string_agg(attname || ' ' || format_type(atttypid, atttypmod), ', ' ORDER BY attname)
					FROM pg_attribute WHERE attrelid = '%[1]s'::regclass AND attnum > 0),
				(SELECT string_agg(line, E'\n' ORDER BY line) FROM (
					SELECT format('%%s of %%s-%%s: %%s|%%s|%%s|%%s|%%s', count(DISTINCT id), min(id), max(id), quantity, city, fax, coupon, _rest) AS line
					FROM %[1]s GROUP BY quantity, city, fax, coupon, _rest) AS groups)`, table)).Scan(&columns, &rows))
			sameText(t, "_offset bigint, _partition integer, _rest jsonb, _topic text, city text, coupon text, fax text, id bigint, quantity bigint", columns)
			sameText(t, "100 of 101-200: 3000000000|Oslo||SPRING|\n200 of 1-300: 2|Köln|0221||", rows)
		})
	}
}

func (n *newcomer) awaitRows(db *sql.DB, table string, want int) {
	n.t.Helper()
	await.That(n.t, fmt.Sprint(want, " rows"), func() bool {
		var count int
		return db.QueryRowContext(n.t.Context(), "SELECT count(*) FROM "+table).Scan(&count) == nil && count == want
	}, n.nodes[0].show)
}

// TestInitWritesWhatWorks runs each configuration until a strict audit passes.
func TestInitWritesWhatWorks(t *testing.T) {
	prove := func(n *newcomer, topic, flags string) {
		n.t.Helper()
		steps := n.initialize(fmt.Sprintf("forebay init --brokers %s --topic %s %s", n.b.settings().brokers[0], topic, flags))
		n.edit(`time = "5m"`, `time = "1s"`)
		n.types(regexp.MustCompile(`forebay validate.*`).FindString(steps))
		n.run(topic)
		n.types(regexp.MustCompile(`forebay audit[^#]*`).FindString(steps))
	}
	put := func(n *newcomer, records []record.Record) (topic string) {
		topic = n.b.topic("events", 1)
		n.b.putRecords(topic, records)
		return topic
	}
	t.Run("Debezium into PostgreSQL", func(t *testing.T) {
		n, dsn := newNewcomer(t), "postgres://postgres@"+testserver.Postgres(t, testserver.Options{}).Addr+"/postgres"
		topic := put(n, debezium.Recorded(t, "schemas", "whole"))
		n.initialize(fmt.Sprintf("forebay init --brokers %s --topic %s --table copied --to %s", n.b.settings().brokers[0], topic, dsn))
		n.run(topic)
		n.types("forebay audit --strict")
		db := openPostgres(t, dsn)
		_, err := db.ExecContext(t.Context(), debezium.SQL(t, "source", debezium.Table, debezium.First, debezium.Changes))
		must(t, err)
		// A new table has the origin columns, jsonb for json, and text for a time with a zone.
		_, err = db.ExecContext(t.Context(), `ALTER TABLE copied DROP _topic, DROP _partition, DROP _offset, ALTER zoned TYPE timetz USING zoned::timetz;
			ALTER TABLE source ALTER doc TYPE jsonb`)
		must(t, err)
		var differences string
		must(t, db.QueryRowContext(t.Context(), debezium.Differences("source", "copied")).Scan(&differences))
		if differences != "" {
			t.Error(differences)
		}
	})
	t.Run("dotted topics", func(t *testing.T) {
		n, dsn := newNewcomer(t), "postgres://postgres@"+testserver.Postgres(t, testserver.Options{}).Addr+"/postgres"
		topic := n.b.topic("db.shop.orders", 1)
		n.b.putRecords(topic, []record.Record{{Value: []byte(`{"id":1}`)}})
		n.initialize(fmt.Sprintf("forebay init --brokers %s --topic-pattern %s-db.shop.+ --to %s", n.b.settings().brokers[0], n.b.prefix, dsn))
		n.run(topic)
		n.types("forebay audit --strict")
		var table string
		must(t, openPostgres(t, dsn).QueryRowContext(t.Context(), "SELECT relname FROM pg_stat_user_tables WHERE schemaname = 'public' AND relname LIKE '%orders'").Scan(&table))
		if table != topic {
			t.Errorf("the table is %s, want %s", table, topic)
		}
	})
	t.Run("JSON into MariaDB", func(t *testing.T) {
		n, server := newNewcomer(t), testserver.MariaDB(t, testserver.Options{}).Addr
		db, err := sql.Open("mysql", "root@tcp("+server+")/")
		must(t, err)
		defer db.Close()
		_, err = db.ExecContext(t.Context(), "CREATE DATABASE shop")
		must(t, err)
		prove(n, n.orders(100), "--to mysql://root@"+server+"/shop")
	})
	t.Run("JSON into S3", func(t *testing.T) {
		n := newNewcomer(t)
		server, _ := newLakeBucket(t)
		prove(n, n.orders(100), "--to s3://lake/orders?endpoint=http://"+server)
	})
	for _, format := range []string{"parquet", "jsonl"} {
		t.Run("Avro into "+format, func(t *testing.T) {
			n, registry := newNewcomer(t), new(rt.Registry)
			server := httptest.NewServer(registry)
			t.Cleanup(server.Close)
			shop := rt.NewShop(t, registry.Add)
			topic := put(n, []record.Record{{Key: shop.Key, Value: shop.OrderV1}, {Key: shop.Key, Value: shop.OrderV2}})
			prove(n, topic, "--to out --format "+format+" --registry "+server.URL)
		})
	}
	t.Run("bytes into SQLite", func(t *testing.T) {
		n := newNewcomer(t)
		prove(n, put(n, []record.Record{{Key: []byte{0xff}, Value: []byte{0xfe, 0}}, {Key: []byte("gone")}}), "--to sqlite:shop.db")
	})
	t.Run("three nodes into a directory", func(t *testing.T) {
		n := newNewcomer(t)
		var hosts []string
		for _, port := range realkafka.FreePorts(t, nodes) {
			hosts = append(hosts, fmt.Sprint("127.0.0.1:", port))
		}
		prove(n, n.orders(100), "--to out --nodes "+strings.Join(hosts, ","))
	})
}

// newLakeBucket starts MinIO with the bucket "lake", and puts its credentials into the environment.
func newLakeBucket(t *testing.T) (address string, _ *minio.Client) {
	t.Helper()
	address = testserver.MinIO(t, testserver.Options{}).Addr
	client, err := minio.New(address, &minio.Options{Creds: credentials.NewStaticV4(testserver.AccessKey, testserver.SecretKey, "")})
	must(t, err)
	await.That(t, "a bucket", func() bool { return client.MakeBucket(t.Context(), "lake", minio.MakeBucketOptions{}) == nil })
	t.Setenv("AWS_ACCESS_KEY_ID", testserver.AccessKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", testserver.SecretKey)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	return address, client
}

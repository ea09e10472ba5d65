package e2e_test

import (
	"bytes"
	"database/sql"
	_ "embed"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/test/await"
	"forebay/internal/test/pyspark"
	"forebay/internal/test/testserver"
)

// erasedEmail belongs to user 42. It is the lowest of the addresses, so it also appears in statistics.
const erasedEmail = "ada@example.com"

// erasing follows one section of docs/erasing.md, on a node that delivers a topic of users.
type erasing struct {
	t       *testing.T
	b       *broker
	g       *gateway
	topic   string
	section string
}

// newErasing starts a node, and delivers users 1, 42, 2 and 42 in one batch.
func newErasing(t *testing.T, heading, sinks string) *erasing {
	b := newBroker(t, sharedKafka(t))
	e := &erasing{t: t, b: b, topic: b.topic("t", 1)}
	e.turnTo(heading)
	s := b.settings(e.topic)
	s.sinks = sinks
	e.g = newNode(t, s)
	e.g.up()
	e.deliver(1, 42, 2, 42)
	return e
}

func (e *erasing) turnTo(heading string) {
	_, e.section, _ = strings.Cut(documented(e.t, "docs/erasing.md"), "# "+heading+"\n")
	e.section, _, _ = strings.Cut(e.section, "\n##")
}

// accept follows the section on accepting the deletion. Each sink must then pass a strict audit.
func (e *erasing) accept(sinks ...string) {
	e.t.Helper()
	defer func(section string) { e.section = section }(e.section)
	e.turnTo("Accept the deletion")
	edits := []string{"--sink events --sink users", "--sink " + strings.Join(sinks, " --sink ")}
	e.t.Log(e.shell(e.block("sh", "--sink users\n", edits...) + e.block("sh", "--apply", edits...)))
	for _, sink := range sinks {
		e.g.auditsWith("--from-kafka", sink, "equal")
	}
}

// redeliver rewinds a sink whose destination replaces the copies, or keeps them.
func (e *erasing) redeliver(sink string) {
	e.t.Helper()
	e.shell("forebay sinks rewind " + sink + " --to oldest; forebay sinks resume " + sink + " --accept-repeats")
	e.g.awaitDeliveryOf(e.b.ends(e.topic))
}

// deliver sends a record for each user, or a tombstone for a negative ID.
func (e *erasing) deliver(users ...int) {
	e.t.Helper()
	var records []*kgo.Record
	for _, id := range users {
		email := fmt.Sprintf("user%d@example.com", id)
		if id == 42 {
			email = erasedEmail
		}
		rec := &kgo.Record{Topic: e.topic, Key: fmt.Append(nil, max(id, -id))}
		if id > 0 {
			rec.Value = fmt.Appendf(nil, `{"user_id":%d,"email":%q,"n":1}`, id, email)
		}
		records = append(records, rec)
	}
	must(e.t, e.b.client.ProduceSync(e.t.Context(), records...).FirstErr())
	e.g.awaitDeliveryOf(e.b.ends(e.topic))
}

// continues delivers user 1 again, and user 3 after a restart.
func (e *erasing) continues() {
	e.t.Helper()
	e.deliver(1)
	e.g.stop()
	e.g.up()
	e.deliver(3)
}

// block returns the section's code that contains some words. edits are pairs of old and new text.
func (e *erasing) block(language, words string, edits ...string) string {
	e.t.Helper()
	for _, block := range fenced(e.section, language) {
		if strings.Contains(block, words) {
			return strings.NewReplacer(edits...).Replace(block)
		}
	}
	e.t.Fatalf("the section has no block of %s with %q", language, words)
	return ""
}

func (e *erasing) statements(words string, edits ...string) []string {
	return strings.Split(strings.TrimSuffix(e.block("sql", words, edits...), ";\n"), ";\n")
}

func (e *erasing) shell(script string) string {
	e.t.Helper()
	cmd := exec.CommandContext(e.t.Context(), "bash", "-e", "-o", "pipefail", "-c", script)
	cmd.Dir = e.g.dir
	path := []string{filepath.Dir(program(e.t)), filepath.Dir(testserver.Python(e.t)), os.Getenv("PATH")}
	cmd.Env = append(os.Environ(), "PATH="+strings.Join(path, ":"), "FOREBAY_ADDR="+e.g.http,
		"PYTHONPATH="+testserver.Installed("python"), "AWS_EC2_METADATA_DISABLED=true",
		"AWS_ACCESS_KEY_ID="+testserver.AccessKey, "AWS_SECRET_ACCESS_KEY="+testserver.SecretKey)
	var said bytes.Buffer
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err != nil {
		e.t.Fatalf("%s: %v\n%s%s", script, err, out, &said)
	}
	return string(out)
}

func (e *erasing) want(what, got, want string) {
	e.t.Helper()
	if got = strings.Join(strings.Fields(got), " "); got != want {
		e.t.Errorf("%s has %q, want %q", what, got, want)
	}
}

// filesWithEmail lists the files that contain the erased address.
func filesWithEmail(t *testing.T, dir string) (found []string) {
	must(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			if content, _ := os.ReadFile(path); bytes.Contains(content, []byte(erasedEmail)) { // a server may have removed the file
				found = append(found, path)
			}
		}
		return nil
	}))
	return found
}

const erasedTables = `
[sinks.events]
mapping = { fields = "json", when = "value != nil" }
%[1]s = { %[2]s, table = "events", addColumns = true }
[sinks.users]
mapping = { fields = "json", columns = [{ name = "user_id", value = "int(string(key))" }] }
%[1]s = { %[2]s, table = "users", addColumns = true, mode = "upsert", key = ["user_id"], absent = "keep", deleteOnNil = true, softDelete = "gone" }
[sinks.visits]
mapping = { fields = "json", when = "value != nil" }
%[1]s = { %[2]s, table = "visits", addColumns = true, mode = "accumulate", key = ["user_id"], update = { n = "n + excluded.n" } }
`

func TestErasingInSQL(t *testing.T) {
	sharedKafka(t)
	for product, rewrite := range map[string]string{"postgres": "FULL", "mysql": "OPTIMIZE", "mariadb": "OPTIMIZE", "sqlite": "wal_checkpoint"} {
		t.Run(product, func(t *testing.T) {
			db, sinks := openErasedDatabase(t, product)
			e := newErasing(t, "SQL tables", sinks)
			e.deliver(-42)
			e.want("users", db.column("SELECT email FROM users WHERE gone"), erasedEmail)
			if len(db.filesWithEmail()) == 0 {
				t.Fatal("the search of the files finds nothing before the deletion")
			}
			for _, statement := range append(e.statements("DELETE"), e.statements(rewrite)...) {
				await.That(t, statement, func() bool { return db.column(statement) != "1" }) // SQLite was busy
			}
			e.want("the disk", strings.Join(db.filesWithEmail(), " "), "")
			e.accept("events", "users", "visits")
			e.shell("for sink in events users visits; do forebay sinks rewind $sink --to oldest --apply; forebay sinks backfill $sink --from oldest --apply; done")
			e.continues()
			e.want("events", db.column("SELECT user_id FROM events ORDER BY 1"), "1 1 2 3")
			e.want("users", db.column("SELECT user_id FROM users ORDER BY 1"), "1 2 3")
			e.want("visits", db.column("SELECT user_id * 100 + n FROM visits ORDER BY 1"), "102 201 301")
			e.deliver(42)
			e.want("the new rows", db.column("SELECT visits.n FROM visits JOIN users USING (user_id) WHERE user_id = 42 AND NOT gone"), "1")
		})
	}
}

// erasedDatabase has the tables of erasedTables. The files in dir store them.
type erasedDatabase struct {
	t   *testing.T
	db  *sql.DB
	dir string
	// flush lists the statements that write all tables to those files.
	flush []string
}

func openErasedDatabase(t *testing.T, product string) (d *erasedDatabase, sinks string) {
	d = &erasedDatabase{t: t, dir: t.TempDir()}
	if product == "sqlite" {
		path := filepath.Join(d.dir, "shop.db")
		db, err := sql.Open("sqlite", "file:"+path+"?_pragma=busy_timeout(60000)")
		must(t, err)
		t.Cleanup(func() { db.Close() })
		d.db = db
		return d, fmt.Sprintf(erasedTables, product, fmt.Sprintf("path = %q", path))
	}
	kind, dsn, db := openSQL(t, product)
	d.db = db
	db.SetMaxOpenConns(1)
	if kind == "postgres" {
		d.dir, d.flush = d.column("SHOW data_directory")+"/base", []string{"CHECKPOINT"}
	} else {
		d.dir, d.flush = d.column("SELECT @@datadir")+"/shop", []string{"FLUSH TABLES events, users, visits FOR EXPORT", "UNLOCK TABLES"}
	}
	return d, fmt.Sprintf(erasedTables, kind, fmt.Sprintf("dsn = %q", dsn))
}

func (d *erasedDatabase) filesWithEmail() []string {
	for _, statement := range d.flush {
		d.column(statement)
	}
	return filesWithEmail(d.t, d.dir)
}

// column returns the first value of each row.
func (d *erasedDatabase) column(query string) string {
	d.t.Helper()
	rows, err := d.db.QueryContext(d.t.Context(), query)
	must(d.t, err)
	defer rows.Close()
	names, err := rows.Columns()
	must(d.t, err)
	var all []string
	for rows.Next() {
		values := make([]any, len(names))
		for i := range values {
			values[i] = new(sql.NullString)
		}
		must(d.t, rows.Scan(values...))
		all = append(all, values[0].(*sql.NullString).String)
	}
	must(d.t, rows.Err())
	return strings.Join(all, " ")
}

func TestBulkErasingInClickHouse(t *testing.T) {
	sharedKafka(t)
	server := testserver.ChDB(t)
	query := func(text string) string { return string(server.Call(t, http.MethodPost, "/", text)) }
	query("CREATE TABLE events (user_id UInt64, email String, n Int64, _topic String, _partition Int32, _offset Int64) " +
		"ENGINE = MergeTree ORDER BY _offset SETTINGS non_replicated_deduplication_window = 1000")
	e := newErasing(t, "ClickHouse", fmt.Sprintf("[sinks.events]\nmapping.fields = 'json'\nclickhouse = { url = 'http://%s', table = 'events' }", server.Addr))
	query(e.statements("ALTER")[0])
	e.accept("events")
	e.continues()
	e.want("the table", query("SELECT user_id FROM events ORDER BY 1 SETTINGS apply_deleted_mask = 0 FORMAT TSV"), "1 1 2 3")
	e.redeliver("events")
	e.want("the table after a rewind", query("SELECT user_id FROM events ORDER BY 1 FORMAT TSV"), "1 1 1 1 2 2 3 3")
}

func TestBulkErasingInOpenSearch(t *testing.T) {
	sharedKafka(t)
	server := testserver.OpenSearch(t)
	e := newErasing(t, "OpenSearch and Elasticsearch", fmt.Sprintf(`
[sinks.all]
mapping.when = "value != nil"
opensearch   = { url = "http://%[1]s", index = "events-all", ids = "origin" }
[sinks.last]
mapping    = { fields = "json", columns = [{ name = "user_id", value = "int(string(key))" }] }
opensearch = { url = "http://%[1]s", index = "events-last", key = ["user_id"], absent = "keep", deleteOnNil = true, softDelete = "gone" }
`, server.Addr))
	users := func(index string) string {
		server.Call(t, http.MethodPost, "/"+index+"/_refresh", "")
		found := server.Call(t, http.MethodGet, "/"+index+"/_search?sort=user_id&filter_path=hits.hits.sort", "")
		return strings.Join(strings.FieldsFunc(string(found), func(r rune) bool { return r < '0' || r > '9' }), " ")
	}
	e.deliver(-42)
	e.want("the index with soft deletes", users("events-last"), "1 2 42")
	e.shell(e.block("sh", "_delete_by_query", "localhost:9200", server.Addr))
	var merged string
	await.That(t, "the merge to drop the documents", func() bool {
		merged = e.shell(e.block("sh", "_forcemerge", "localhost:9200", server.Addr))
		return strings.Count(merged, " 0\n") == 2
	}, func() string { return merged })
	e.accept("all", "last")
	e.redeliver("all")
	e.redeliver("last")
	e.continues()
	e.want("the index of all records", users("events-all"), "1 1 2 3")
	e.want("the index by key", users("events-last"), "1 2 3")
	e.deliver(42)
	e.want("the index by key", users("events-last"), "1 2 3 42")
}

func TestErasingInFiles(t *testing.T) {
	sharedKafka(t)
	server, lines, parquet := testserver.MinIO(t, testserver.Options{}), t.TempDir(), t.TempDir()
	client, err := minio.New(server.Addr, &minio.Options{Creds: credentials.NewStaticV4(testserver.AccessKey, testserver.SecretKey, "")})
	must(t, err)
	await.That(t, "a bucket", func() bool { return client.MakeBucket(t.Context(), "lake", minio.MakeBucketOptions{}) == nil })
	const columns = `mapping = { fields = "json", columns = [{ name = "user_id", type = "int" }, { name = "email", type = "string" }] }`
	e := newErasing(t, "Files and objects", fmt.Sprintf(`
[sinks.lines]
file = { dir = %q, encoding = "utf8" }
[sinks.parquet]
%[6]s
file = { dir = %[2]q, format = "parquet", path = "dt={day}", hideState = true }
[sinks.objects]
%[6]s
s3 = { endpoint = "http://%[3]s", bucket = "lake", prefix = "events", accessKey = %[4]q, secretKey = %[5]q, format = "parquet" }
`, lines, parquet, server.Addr, testserver.AccessKey, testserver.SecretKey, columns))
	e.deliver(42) // this file becomes empty

	e.shell(e.block("sh", "grep", "/var/lib/forebay-out/files", lines))
	must(t, os.WriteFile(e.g.path("erase.py"), []byte(e.block("python", "pyarrow")), 0o600))
	places := []string{parquet, "'s3://lake/events?region=us-east-1&scheme=http&endpoint_override=" + server.Addr + "'"}
	for _, place := range places {
		e.shell(e.block("sh", "erase.py", "s3://lake/events", place))
	}
	e.continues()
	e.want("the directory", strings.Join(filesWithEmail(t, lines), " "), "")
	e.want("the lines", e.shell("cat "+lines+`/batch-* | grep -o '"key":"[0-9]*"' | tr -dc '0-9\n'`), "1 2 1 3")
	for _, place := range places {
		const list = `import sys, pyarrow.dataset as ds; print(*sorted(ds.dataset(sys.argv[1]).to_table()["user_id"].to_pylist()))`
		e.want(place, e.shell("python3 -c '"+list+"' "+place), "1 1 2 3")
	}
	for _, sink := range []string{"lines", "parquet", "objects"} {
		e.g.auditsWith("--from-kafka=false", sink, "3 absent")
	}
	e.accept("lines", "parquet", "objects")
}

func TestErasingInTheLog(t *testing.T) {
	sharedKafka(t)
	e := newErasing(t, "Discard the parked records", fmt.Sprintf("[sinks.picky]\nrefused = 'park'\nfile.dir = %q\n", t.TempDir())+
		`mapping.value = 'json(value).n == 1 ? "ok" : refuse("unwanted")'`)
	for _, email := range []string{erasedEmail, "user2@example.com"} {
		must(t, e.b.client.ProduceSync(t.Context(), &kgo.Record{Topic: e.topic, Value: fmt.Appendf(nil, `{"email":%q}`, email)}).FirstErr())
	}
	parked := func() string { return e.shell(`forebay parked list -o json | jq '.[].offset'`) }
	await.That(t, "the parked records", func() bool { return parked() == "4\n5\n" }, parked)
	e.shell(e.block("sh", "discard"))
	e.want("the parked records", parked(), "5")

	e.turnTo("Wait for the log")
	search := e.block("sh", "wal cat")
	if e.shell(search) == "" {
		t.Fatal("the search finds nothing before the retention has passed")
	}
	e.g.settings.wal = strings.TrimPrefix(e.block("toml", "retention"), "[wal]\n")
	e.g.configure()
	e.shell("forebay config reload")
	await.That(t, "the log to forget the person", func() bool {
		return e.shell("("+search+") || test $? = 1") == "" && len(filesWithEmail(t, e.g.path("data"))) == 0
	})
	e.want("the other parked record", e.shell(`forebay parked show "$(forebay parked list -o json | jq '.[0].id')" | grep -o 'user2@example.com' | uniq`), "user2@example.com")
}

func TestErasingInKafka(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	users, events := b.topic("users", 3, "cleanup.policy=compact"), b.topic("events", 1)
	brokers := b.cluster.Brokers()
	e := newErasing(t, "Kafka topics", fmt.Sprintf("[sinks.users]\nkafka = { brokers = %s, topic = %q }\n[sinks.events]\nkafka = { brokers = %[1]s, topic = %[3]q }\n",
		list(brokers), users, events))
	var tools string
	for name, class := range map[string]string{
		"console-producer": "org.apache.kafka.tools.ConsoleProducer",
		"configs":          "org.apache.kafka.tools.ConfigCommand", "delete-records": "org.apache.kafka.tools.DeleteRecordsCommand",
	} {
		tools += fmt.Sprintf("kafka-%s.sh() { java '%s' \"$@\"; }\n", name, strings.Join(b.cluster.ToolOptions(class), "' '"))
	}
	end := b.ends(events)[partitionID{events, 0}]
	edits := []string{"localhost:9092", brokers[0], "users-clean", users, "events-clean", events, "86400000", "100", "1000", fmt.Sprint(end)}
	e.shell(tools + e.block("sh", "null.marker", edits...) + e.block("sh", "delete.json", edits...))
	e.continues()
	e.want("the topic of events", keysWithValues(b, events), "1 3")
	await.That(t, "the compaction", func() bool {
		e.deliver(4, 5, 6, 7, 8, 9) // each partition closes its newest segment
		return !strings.Contains(keysWithValues(b, users), "42")
	})
}

// keysWithValues lists the keys of a topic's records, except for its tombstones.
func keysWithValues(b *broker, topic string) string {
	var keys []string
	view := b.view(topic)
	view.rewrite = func(r *kgo.Record) {
		if r.Value != nil {
			keys = append(keys, string(r.Key))
		}
	}
	view.update()
	return strings.Join(keys, " ")
}

//go:embed testdata/erasing.py
var erasingScript string

func TestLakeErasing(t *testing.T) {
	sharedKafka(t)
	server := testserver.Iceberg(t, testserver.Options{})
	catalog := "http://" + server.Addr
	spark := pyspark.Start(t, pyspark.Options{Catalog: catalog, Functions: erasingScript})
	withEmail := func() (kinds string) {
		spark.Ask("files_with "+erasedEmail+" "+server.Dir+"/warehouse", &kinds)
		return kinds
	}
	start := func(t *testing.T, setting, keys string) *erasing {
		e := newErasing(t, "Iceberg", fmt.Sprintf("[sinks.lake]\nmapping.fields = 'json'\ngather.time = '200ms'\n"+
			"iceberg = { catalog = %q, table = 'db.%s', addColumns = true, %s }", catalog, setting, keys))
		e.deliver(42, 100, 101, 102, 103, 104) // an upsert hides this version with a delete file
		e.deliver(42)
		e.want("the warehouse", withEmail(), ".avro,.parquet")
		return e
	}
	const upserts = `mode = "upsert", key = ["user_id"], absent = "keep"`
	for _, c := range []struct{ table, setting, keys, deletes, want string }{
		{"appends", "appends", "compact = true", "copy-on-write", "1 1 2 3"},
		{"upserts", "upserts", upserts, "copy-on-write", "1 2 3"},
		{"member_0", "member_{partition}", upserts, "merge-on-read", "1 2 3"},
	} {
		t.Run(c.table, func(t *testing.T) {
			table := "db." + c.table
			e := start(t, c.setting, c.keys)
			spark.SQL("ALTER TABLE " + table + " SET TBLPROPERTIES ('write.delete.mode' = '" + c.deletes + "')")
			e.shell(e.block("sh", "pause"))
			for _, statement := range e.statements("DELETE", "db.users", table) {
				now := time.Now().UTC()
				spark.SQL(strings.NewReplacer("2026-03-10 12:00:00", now.Format("2006-01-02 15:04:05.000"),
					"2026-03-09 12:00:00", now.AddDate(0, 0, -1).Format(time.DateTime)).Replace(statement))
			}
			e.want("the manifests", fmt.Sprint(spark.SQL(e.statements("entries", "db.users", table)[0])), "0")
			e.shell(e.block("sh", "resume"))
			e.want("the warehouse", withEmail(), "none")
			e.accept("lake")
			if c.keys == upserts {
				e.shell("forebay sinks rewind lake --to oldest --apply")
			}
			e.continues()
			users := spark.SQL("SELECT int(concat_ws('', sort_array(collect_list(user_id)))) FROM " + table + " WHERE user_id < 100")
			e.want("the table", strings.Join(strings.Split(fmt.Sprint(users), ""), " "), c.want)

			compactions := func() int64 {
				return spark.SQL("SELECT count(*) FROM " + table + ".snapshots WHERE operation = 'replace'")
			}
			before, next := compactions(), 1000
			await.That(t, "a compaction by the sink", func() bool {
				for range 4 {
					next++
					e.deliver(next)
				}
				return compactions() > before
			}, e.g.show)
			e.want("the warehouse", withEmail(), "none")
			e.want("the later rows", fmt.Sprint(spark.SQL("SELECT count(*) FROM "+table+" WHERE user_id >= 100")), fmt.Sprint(5+next-1000))
		})
	}
	t.Run("keepSnapshots", func(t *testing.T) {
		e := start(t, "expiring", upserts+`, keepSnapshots = "1s"`)
		for _, statement := range e.statements("DELETE", "db.users", "db.expiring")[:3] {
			spark.SQL(statement)
		}
		await.That(t, "the sink to delete the files", func() bool {
			e.deliver(1)
			return withEmail() == "none"
		}, withEmail)
	})
}

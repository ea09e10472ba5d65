package e2e_test

import (
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/test/await"
	"forebay/internal/test/realkafka"
	"forebay/internal/test/testserver"
)

// mistake replaces one text of a good configuration. want is a pattern for the start of a line.
type mistake struct{ from, to, want string }

// connects runs `validate --connect` on the node's file with a mistake, which may be zero. It
// expects the exit code 1 just if a failure is wanted.
func (g *gateway) connects(m mistake) {
	g.t.Helper()
	good, err := os.ReadFile(g.path("forebay.toml"))
	must(g.t, err)
	if !strings.Contains(string(good), m.from) {
		g.t.Fatalf("the configuration lacks %q:\n%s", m.from, good)
	}
	must(g.t, os.WriteFile(g.path("tried.toml"), []byte(strings.Replace(string(good), m.from, m.to, 1)), 0o600))
	out, said, code := g.command("validate", "--connect", "-c", g.path("tried.toml"))
	line := regexp.MustCompile("(?m)^" + m.want + ".*").FindString(out)
	if line == "" || code > 1 || (code == 1) != strings.HasPrefix(m.want, "FAILED") {
		g.t.Errorf("with %q: the exit code is %d, and a line should begin with %s:\n%s%s", m.to, code, m.want, out, said)
	}
	if m.from == "" && testing.Verbose() {
		line = out
	}
	g.t.Log(line)
}

func execAll(t *testing.T, db *sql.DB, statements ...string) {
	t.Helper()
	for _, statement := range statements {
		_, err := db.ExecContext(t.Context(), statement)
		must(t, err)
	}
}

func openDatabase(t *testing.T, driver, dsn string) *sql.DB {
	t.Helper()
	db, err := sql.Open(driver, dsn)
	must(t, err)
	t.Cleanup(func() { _ = db.Close() })
	return db
}

func countOf(t *testing.T, db *sql.DB, query string) (n int) {
	t.Helper()
	must(t, db.QueryRowContext(t.Context(), "SELECT count(*) FROM "+query).Scan(&n))
	return n
}

// ordersSink writes the table orders of a server.
func ordersSink(kind, keys string) string {
	return fmt.Sprintf(`
[sinks.db]
mapping.columns = [{ name = "id", value = "json(value).id" }, { name = "country", value = "json(value).country" }]
[sinks.db.%s]
%s
database = "shop"
user     = "shopper"
password = "db-password"
table    = "orders"
`, kind, keys)
}

func hostAndPort(server *testserver.Server) string {
	host, port, _ := strings.Cut(server.Addr, ":")
	return fmt.Sprintf("host = %q\nport = %s", host, port)
}

func (b *broker) sendOrders(topic string) {
	for id := range 5 {
		order := &kgo.Record{Topic: topic, Value: fmt.Appendf(nil, `{"id":%d,"country":"DE"}`, id)}
		must(b.t, b.client.ProduceSync(b.t.Context(), order).FirstErr())
	}
}

// shopOnPostgres asks the user shopper for a password.
func shopOnPostgres(t *testing.T) (*testserver.Server, *sql.DB) {
	server := testserver.Postgres(t, testserver.Options{Args: []string{"-c", "fsync=off"}})
	rules := "host all postgres 127.0.0.1/32 trust\nhost all all 127.0.0.1/32 scram-sha-256\n"
	must(t, os.WriteFile(filepath.Join(server.Dir, "data", "pg_hba.conf"), []byte(rules), 0o600))
	execAll(t, openDatabase(t, "pgx", "postgres://postgres@"+server.Addr+"/postgres"),
		"SELECT pg_reload_conf()", "CREATE DATABASE shop", "CREATE USER shopper PASSWORD 'db-password'")
	db := openDatabase(t, "pgx", "postgres://postgres@"+server.Addr+"/shop")
	execAll(t, db, "GRANT CREATE ON SCHEMA public TO shopper", "CREATE SCHEMA closed", "GRANT USAGE ON SCHEMA closed TO shopper",
		"CREATE TABLE watched (id bigint, country text)", "GRANT SELECT ON watched TO shopper",
		"CREATE TABLE narrow (id bigint)", "CREATE TABLE numbers (id bigint, country integer)",
		"CREATE TABLE keyed (id serial PRIMARY KEY, country text)", "GRANT ALL ON narrow, numbers, keyed TO shopper")
	return server, db
}

func TestValidateConnectNamesEachMistake(t *testing.T) {
	cluster := realkafka.Start(t, realkafka.Options{SASL: "PLAIN", Set: append(realkafka.Authorizer(), "auto.create.topics.enable=true")})
	server, db := shopOnPostgres(t)
	b := newBroker(t, cluster)
	topic := b.topic("orders", 1)
	b.topic("secret", 1)
	b.sendOrders(topic)
	topics, groups := (*kadm.ACLBuilder).Topics, (*kadm.ACLBuilder).Groups
	b.allow([]acl{
		{topics, "-orders", kadm.OpRead},
		{topics, "-ordres", kadm.OpAll},
		{topics, "-secret", kadm.OpDescribe},
		{groups, "", kadm.OpRead},
		{groups, "-seen", kadm.OpDescribe},
	})
	s := b.settings(topic)
	s.kafka = fmt.Sprintf(`sasl = { mechanism = "PLAIN", user = %q, password = %q }`, realkafka.User, realkafka.Password)
	s.sinks = ordersSink("postgres", hostAndPort(server)) + "[sinks.files.file]\ndir = \"" + t.TempDir() + "/out\"\n"
	g := newNode(t, s)
	g.configure()
	group, table := fmt.Sprintf("%q", s.group), `table    = "orders"`
	fieldsInto := "[sinks.db]\nmapping.fields = 'json'\n[sinks.db.postgres]\ndsn = 'postgres://shopper:db-password@" + server.Addr + "/shop'\n"

	for _, m := range []mistake{
		{want: `ok +sinks.db: table "orders": does not exist yet; the user has permission to create it`},
		{s.brokers[0], fmt.Sprint("127.0.0.1:", realkafka.FreePort(t)), `FAILED +receiver.kafka: broker .*cannot connect.*correct the address in brokers`},
		{fmt.Sprintf("password = %q", realkafka.Password), `password = "wrong"`, `FAILED +receiver.kafka: broker .*authentication failed.*sasl.password`},
		{s.kafka, "", `FAILED +receiver.kafka: broker .*add a sasl or tls table`},
		{"-orders", "-ordres", `FAILED +receiver.kafka: topic .*does not exist: did you mean "` + topic},
		{"-orders", "-secret", `FAILED +receiver.kafka: topic .*grant the user Read on the topic`},
		{group, `"other"`, `FAILED +receiver.kafka: group "other": .*grant the user Read on the group`},
		{`"shop"`, `"shpo"`, `FAILED +sinks.db: database "shpo" .*does not exist`},
		{`"shopper"`, `"shoper"`, `FAILED +sinks.db: database "shop" .*"shoper"`},
		{"db-password", "wrong", `FAILED +sinks.db: database "shop" .*password`},
		{table, `table = "watched"`, `FAILED +sinks.db: table "watched": missing privileges: the user needs INSERT; .*forebay sinks ddl db`},
		{table, table + "\nschema = 'closed'", `FAILED +sinks.db: table "orders": does not exist, and the user is missing privileges \(CREATE`},
		{table, `table = "narrow"`, `FAILED +sinks.db: table "narrow": .*no column named country`},
		{table, `table = "numbers"`, `FAILED +sinks.db: mapping: refuses 5 of the newest 5 records.*country`},
		{s.sinks, fieldsInto + "table = 'numbers'", `FAILED +sinks.db: mapping: refuses 5 of the newest 5 records.*country`},
		{s.sinks, fieldsInto + "table = 'narrow'\nmode = 'upsert'", `FAILED +sinks.db: table "narrow": is incompatible with the sink.*primary key`},
		{s.sinks, fieldsInto + "table = 'keyed'\nmode = 'upsert'", `ok +sinks.db: mapping: accepts the newest 5 records \(checked against the table's column types`},
		{s.sinks, fieldsInto + "table = 'keyed'\naddColumns = true", `warning +sinks.db: table "keyed": the user has no permission to alter the table`},
		{s.sinks, fieldsInto + "table = 'keyed'", `warning +sinks.db: table "keyed": missing USAGE privilege on sequence keyed_id_seq`},
		{"json(value).country", "value.country", `FAILED +sinks.db: mapping: refuses 5 of the newest 5 records.*json\(value\)`},
		{`dir = "`, `dir = "` + g.path("forebay.toml"), `FAILED +sinks.files: directory .*is a file, not a directory`},
	} {
		g.connects(m)
	}
	known, err := b.admin.ListTopicsWithInternal(t.Context())
	must(t, err)
	if _, err := os.Stat(g.dataDir()); err == nil || len(known) != 2 || countOf(t, db, "pg_tables WHERE schemaname IN ('public', 'closed')") != 4 {
		t.Errorf("the checks have made the data directory, a table or one of the topics %v", known.Names())
	}

	g.up()
	g.awaitDeliveryOf(b.ends(topic))
	g.connects(mistake{want: `ok +receiver.kafka: group .*the user has the Read permission`})
	g.connects(mistake{group, fmt.Sprintf("%q", s.group+"-seen"), `FAILED +receiver.kafka: group .*grant the user Read on the group`})
	b.sendOrders(topic)
	await.That(t, "the node to go on", func() bool { return countOf(t, db, "orders") == 10 }, g.show)
	g.stop()
	must(t, os.RemoveAll(g.dataDir()))
	g.connects(mistake{want: `FAILED +sinks.db.*: start: the node would fail to start: .*operator adopt`})
}

func TestValidateConnectAsksMySQLForRights(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	topic := b.topic("orders", 1)
	b.sendOrders(topic)
	for name, start := range map[string]func(testing.TB, testserver.Options) *testserver.Server{"MySQL": testserver.MySQL, "MariaDB": testserver.MariaDB} {
		t.Run(name, func(t *testing.T) {
			server := start(t, testserver.Options{})
			db := openDatabase(t, "mysql", "root@tcp("+server.Addr+")/")
			const user = " TO shopper@'127.0.0.1'"
			execAll(t, db, "CREATE DATABASE shop", "CREATE USER shopper@'127.0.0.1' IDENTIFIED BY 'db-password'",
				"CREATE TABLE shop.watched (id BIGINT PRIMARY KEY, country TEXT)", "GRANT SELECT, INSERT ON shop.watched"+user,
				"CREATE TABLE shop.kept (id BIGINT PRIMARY KEY, country TEXT)", "GRANT ALL ON shop.kept"+user)
			for _, made := range []string{"orders", "forebay_sinks", "forebay_lanes", "forebay_ledger", "forebay_locks", "forebay_positions"} {
				execAll(t, db, "GRANT CREATE, SELECT, INSERT, UPDATE, DELETE ON shop."+made+user)
			}
			s := b.settings(topic)
			s.sinks = ordersSink("mysql", hostAndPort(server))
			g, table, upsert := newNode(t, s), `table    = "orders"`, "\nmode = 'upsert'\nkey = ['id']\ndeleteOnNil = true"
			g.configure()
			for _, m := range []mistake{
				{want: `ok +sinks.db: table "orders": does not exist yet; the user has permission to create it`},
				{"db-password", "wrong", `FAILED +sinks.db: database "shop" .*Access denied`},
				{`"shop"`, `"shpo"`, `FAILED +sinks.db: database "shpo"`},
				{table, `table = "other"`, `FAILED +sinks.db: table "other": missing privileges: the user needs SELECT, INSERT and CREATE`},
				{table, `table = "watched"` + upsert, `FAILED +sinks.db: table "watched": missing privileges: the user needs UPDATE and DELETE`},
				{table, "table = 'watched'\naddColumns = true", `unchecked +sinks.db: table "watched": .*ALTER`},
				{table, "table = 'kept'\naddColumns = true" + upsert, `ok +sinks.db: table "kept": the user has SELECT, INSERT, UPDATE and DELETE`},
			} {
				g.connects(m)
			}
			if n := countOf(t, db, "information_schema.TABLES WHERE table_schema = 'shop'") + countOf(t, db, "shop.kept"); n != 2 {
				t.Errorf("the checks have made a table or a row")
			}
		})
	}
}

// connectsAround checks some sinks with each mistake, and then beside the node that fills them.
func connectsAround(t *testing.T, sinks string, mistakes ...mistake) {
	b := newBroker(t, sharedKafka(t))
	topic := b.topic("t", 1)
	b.producer(topic, 10).send(t.Context(), 10, pageView)
	s := b.settings(topic)
	s.sinks = sinks
	g, passes := newNode(t, s), mistake{want: `ok +sinks.*: accepts the newest 10 records`}
	g.configure()
	for _, m := range append(mistakes, passes) {
		g.connects(m)
	}
	g.up()
	g.awaitDeliveryOf(b.ends(topic))
	g.connects(passes)
	g.stop()
}

func TestValidateConnectTriesABucket(t *testing.T) {
	connectsAround(t, s3Store(t).sinks,
		mistake{`"lake"`, `"laek"`, `FAILED +sinks.s3: .*the bucket does not exist`},
		mistake{fmt.Sprintf("secretKey = %q", testserver.SecretKey), `secretKey = "wrong"`, `FAILED +sinks.s3: .*rejected the credentials`},
		mistake{want: `unchecked +sinks.s3: .*cannot be checked without writing`})
}

func TestLakeIsTriedByValidateConnect(t *testing.T) {
	connectsAround(t, hdfsStore(t, testserver.Hadoop(t)).sinks+icebergStore(t).sinks,
		mistake{want: `ok +sinks.hdfs: directory /data/views: does not exist yet`},
		mistake{`"db.views"`, "'db.views'\ncreate = false", `FAILED +sinks.iceberg: table db.views: does not exist, and create = false`})
}

func TestLakeEmulatorsAreTriedByValidateConnect(t *testing.T) {
	sinks := fmt.Sprintf(`
[sinks.gcs]
gather.time = "1s"
gcs = { endpoint = "http://%s", anonymous = true, bucket = "lake", prefix = "views" }
[sinks.azure]
gather.time = "1s"
azure = { endpoint = "http://%s/%s", account = %[3]q, accountKey = %q, container = "lake", prefix = "views" }
`, testserver.FakeGCS(t).Addr, testserver.Azurite(t).Addr, testserver.AzureAccount, testserver.AzureKey)
	connectsAround(t, sinks,
		mistake{`bucket = "lake"`, `bucket = "laek"`, `FAILED +sinks.gcs: .*the bucket does not exist`},
		mistake{`container = "lake"`, `container = "laek"`, `FAILED +sinks.azure: .*the container does not exist`},
		mistake{testserver.AzureKey, "d3JvbmcK", `FAILED +sinks.azure: .*cannot be listed`})
}

func TestBulkIsTriedByValidateConnect(t *testing.T) {
	sinks := openSearchStore(t, testserver.OpenSearch(t), "pages").sinks + clickHouseStore(t, testserver.ChDB(t), "views").sinks
	connectsAround(t, sinks,
		mistake{want: `unchecked +sinks.opensearch: index "pages": does not exist yet`},
		mistake{`views"`, `veiws"`, `FAILED +sinks.clickhouse: table .*does not exist`})
}

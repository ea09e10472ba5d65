package e2e_test

import (
	"database/sql"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"forebay/internal/test/pyspark"
	"forebay/internal/test/testserver"
)

// openSQL starts a server, and returns the kind and the DSN of a sink that writes to it.
func openSQL(t *testing.T, product string) (kind, dsn string, db *sql.DB) {
	t.Helper()
	kind, driver := "mysql", "mysql"
	switch product {
	case "postgres":
		kind, driver = product, "pgx"
		dsn = "postgres://postgres@" + testserver.Postgres(t, testserver.Options{}).Addr + "/postgres"
	case "mysql":
		dsn = "root@tcp(" + testserver.MySQL(t, testserver.Options{}).Addr + ")/"
	default:
		dsn = "root@tcp(" + testserver.MariaDB(t, testserver.Options{}).Addr + ")/"
	}
	if kind == "mysql" {
		server, err := sql.Open(driver, dsn)
		must(t, err)
		defer server.Close()
		_, err = server.ExecContext(t.Context(), "CREATE DATABASE shop")
		must(t, err)
		dsn += "shop"
	}
	db, err := sql.Open(driver, dsn)
	must(t, err)
	t.Cleanup(func() { db.Close() })
	return kind, dsn, db
}

func TestPrintedStatementsRemoveExcludedFields(t *testing.T) {
	sharedKafka(t)
	for _, product := range []string{"postgres", "mysql", "mariadb"} {
		t.Run(product, func(t *testing.T) {
			kind, dsn, db := openSQL(t, product)
			execute := func(statement string) {
				_, err := db.ExecContext(t.Context(), statement)
				must(t, err)
			}
			execute("CREATE TABLE users (id bigint PRIMARY KEY, pin varchar(20) NOT NULL DEFAULT '-', home json, cards text, more json, note text)")
			execute(`INSERT INTO users VALUES (0, 'secret', '{"zip":"secret","town":"Bari"}', '[{"cvc":"secret"}]', '{"tax":"secret"}', 'called')`)
			execute("INSERT INTO users (id, cards) VALUES (-1, 'none')")
			sink := fmt.Sprintf(`%s = { dsn = %q, table = "users", mode = "upsert", absent = "keep", addColumns = false }`, kind, dsn)
			excludeLater(t, `rest = "more", exclude = ["nothing"]`, sink, func() {}, execute)
			var secrets, others int
			must(t, db.QueryRowContext(t.Context(), `SELECT count(CASE WHEN concat_ws('', pin, home, cards, more) LIKE '%secret%' THEN 1 END),
				count(CASE WHEN concat_ws('', home, note) LIKE '%Bari%called' THEN 1 END) FROM users`).Scan(&secrets, &others))
			if secrets != 0 || others != 1 {
				t.Errorf("%d rows have a secret, and %d older rows have their other values", secrets, others)
			}
		})
	}
}

func TestLakePrintedStatementsRemoveExcludedFields(t *testing.T) {
	sharedKafka(t)
	catalog := "http://" + testserver.Iceberg(t, testserver.Options{}).Addr
	spark := pyspark.Start(t, pyspark.Options{Catalog: catalog})
	execute := func(statement string) { spark.SQL(statement) }
	execute("CREATE NAMESPACE db")
	for name, setting := range map[string]string{"db.users": "db.users", "db.users_0": "db.users_{partition}"} {
		t.Run(name, func(t *testing.T) {
			execute("CREATE TABLE " + name + " (id bigint NOT NULL, pin string, tax string, note string, " +
				"home struct<zip: string, town: string>, cards array<struct<cvc: string, n: bigint>>) USING iceberg")
			sink := fmt.Sprintf(`gather.time = "200ms"`+"\n"+`iceberg = { catalog = %q, table = %q, mode = "upsert", key = ["id"], absent = "keep" }`, catalog, setting)
			addOlder := func() {
				execute("INSERT INTO " + name + " (id, pin, tax, note, home, cards) VALUES (0, 'secret', NULL, 'called', " +
					"named_struct('zip', 'secret', 'town', 'Bari'), array(named_struct('cvc', 'secret', 'n', 2)))")
			}
			excludeLater(t, `exclude = ["nothing"]`, sink, addOlder, execute)
			secrets := spark.SQL("SELECT count(*) FROM " + name + " WHERE to_json(struct(*)) LIKE '%secret%'")
			others := spark.SQL("SELECT count(*) FROM " + name + " WHERE home.town = 'Bari' AND note = 'called' AND cards[0].n = 2")
			if secrets != 0 || others != 1 {
				t.Errorf("%d rows have a secret, and %d older rows have their other values", secrets, others)
			}
		})
	}
}

// excludeLater delivers a user, excludes the secret fields, and follows the advice of a repair.
func excludeLater(t *testing.T, mapping, destination string, afterDelivery func(), execute func(statement string)) {
	b := newBroker(t, sharedKafka(t))
	topic := b.topic("t", 1)
	s := b.settings(topic)
	s.sinks = fmt.Sprintf("[sinks.users]\nmapping = { fields = \"json\", %s }\n%s\n", mapping, destination)
	g := newNode(t, s)
	g.up()
	b.sendText(topic, "1", `{"id":1,"pin":"secret","tax":"secret","home":{"zip":"secret","town":"Moss"},"cards":[{"cvc":"secret","n":1}]}`)
	g.awaitDeliveryOf(b.ends(topic))
	afterDelivery()
	g.settings.sinks = strings.Replace(s.sinks, `"nothing"`, `"pin", "tax", "home.zip", "cards.cvc"`, 1)
	g.configure()

	repair := strings.Fields("sinks rewind users --to oldest --apply")
	_, said, code := g.command(repair...)
	t.Log(said)
	if code != 1 {
		t.Fatalf("the repair exits with %d", code)
	}
	for _, match := range regexp.MustCompile(`(?m)^ +((?:UPDATE|ALTER) .*);$`).FindAllStringSubmatch(said, -1) {
		execute(match[1])
	}
	if out, said, code := g.command(repair...); code != 0 {
		t.Fatalf("after the statements, the repair exits with %d:\n%s%s", code, out, said)
	}
}

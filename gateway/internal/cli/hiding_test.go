package cli

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"database/sql"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/api"
	"forebay/internal/notice"
	"forebay/internal/test/await"
	"forebay/internal/test/icebergrows"
	"forebay/internal/test/pyspark"
	"forebay/internal/test/testserver"
)

const oldSecret, newSecret = "the-first-long-secret", "the-second-long-secret"

func hashOf(key, value string) string {
	mac := hmac.New(sha256.New, []byte(key))
	mac.Write([]byte(value))
	return fmt.Sprintf("%x", mac.Sum(nil))
}

func hashing(key string) string { return fmt.Sprintf(`hash = ["email"], hashKey = %q`, key) }

// keyedTable is an existing table "users" with the key email, and the columns plan (text) and age (integer).
type keyedTable struct {
	// settings is the table of the sink's kind.
	settings string
	run      func(statement string)
	// rows returns "email plan" for each row, or nothing while the table cannot be read.
	rows func() []string
}

func sqlTable(t *testing.T, driver, source, create, settings string) keyedTable {
	db, err := sql.Open(driver, source)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	table := keyedTable{settings: settings, run: func(statement string) {
		if _, err := db.ExecContext(t.Context(), statement); err != nil {
			t.Fatalf("%s: %v", statement, err)
		}
	}}
	table.rows = func() (all []string) {
		found, err := db.QueryContext(t.Context(), "SELECT email, plan FROM users")
		if err != nil {
			return nil
		}
		defer found.Close()
		for found.Next() {
			var email, plan string
			_ = found.Scan(&email, &plan)
			all = append(all, email+" "+plan)
		}
		if found.Err() != nil {
			return nil
		}
		return all
	}
	table.run(create)
	return table
}

const createUsers = "CREATE TABLE users (email varchar(100) PRIMARY KEY, plan varchar(20), age integer)"

func sqliteUsers(t *testing.T, settings string) keyedTable {
	path := filepath.Join(t.TempDir(), "users.db")
	return sqlTable(t, "sqlite", "file:"+path+"?_pragma=busy_timeout(60000)", "CREATE TABLE users (email TEXT PRIMARY KEY, plan TEXT, age INTEGER) STRICT",
		fmt.Sprintf(`sqlite = { path = %q, shared = true, %s }`, path, settings))
}

func keyedTables() map[string]func(*testing.T) keyedTable {
	return map[string]func(*testing.T) keyedTable{
		"SQLite": func(t *testing.T) keyedTable { return sqliteUsers(t, `table = "users", mode = "upsert"`) },
		"Postgres": func(t *testing.T) keyedTable {
			dsn := "postgres://postgres@" + testserver.Postgres(t, testserver.Options{}).Addr + "/postgres"
			return sqlTable(t, "pgx", dsn, createUsers, fmt.Sprintf(`postgres = { dsn = %q, table = "users", mode = "upsert" }`, dsn))
		},
		"MariaDB": func(t *testing.T) keyedTable {
			dsn := "root@tcp(" + testserver.MariaDB(t, testserver.Options{}).Addr + ")/mysql"
			return sqlTable(t, "mysql", dsn, createUsers+" COLLATE utf8mb4_nopad_bin", fmt.Sprintf(`mysql = { dsn = %q, table = "users", mode = "upsert" }`, dsn))
		},
		"ClickHouse": clickHouseUsers, "OpenSearch": openSearchUsers,
		"Iceberg":        func(t *testing.T) keyedTable { return icebergUsers(t, "db.users") },
		"IcebergPattern": func(t *testing.T) keyedTable { return icebergUsers(t, `db.{replace(topic, "clicks", "users")}`) },
	}
}

func clickHouseUsers(t *testing.T) keyedTable {
	server := testserver.ChDB(t)
	ask := func(statement string) string { return string(server.Call(t, http.MethodPost, "/", statement)) }
	ask("CREATE TABLE users (email String, plan Nullable(String), age Nullable(Int32), _version UInt64, is_deleted UInt8) " +
		"ENGINE = ReplacingMergeTree(_version, is_deleted) ORDER BY email SETTINGS non_replicated_deduplication_window = 1000")
	return keyedTable{
		settings: fmt.Sprintf(`clickhouse = { url = "http://%s", table = "users" }`, server.Addr),
		run:      func(statement string) { ask(statement) },
		rows: func() []string {
			return strings.FieldsFunc(ask("SELECT concat(email, ' ', plan) FROM users FINAL FORMAT TSV"), func(r rune) bool { return r == '\n' })
		},
	}
}

func openSearchUsers(t *testing.T) keyedTable {
	server := testserver.OpenSearch(t)
	server.Call(t, http.MethodPut, "/users", `{"settings": {"gc_deletes": "0s"}, "mappings": {"properties": {"age": {"type": "integer"}}}}`)
	rows := func() (all []string) {
		server.Call(t, http.MethodPost, "/users/_refresh", "")
		var found struct {
			Hits struct {
				Hits []struct {
					ID     string                `json:"_id"`
					Source struct{ Plan string } `json:"_source"`
				}
			}
		}
		_ = json.Unmarshal(server.Call(t, http.MethodGet, "/users/_search", ""), &found)
		for _, hit := range found.Hits.Hits {
			all = append(all, hit.ID+" "+hit.Source.Plan)
		}
		return all
	}
	// The test server lacks the module that deletes by a query.
	deleteByQuery := func(request string) {
		wantWords(t, request, true, "POST /users/_delete_by_query")
		for _, row := range rows() {
			server.Call(t, http.MethodDelete, "/users/_doc/"+strings.Fields(row)[0], "")
		}
	}
	return keyedTable{fmt.Sprintf(`opensearch = { url = "http://%s", index = "users", key = ["email"] }`, server.Addr), deleteByQuery, rows}
}

func icebergUsers(t *testing.T, table string) keyedTable {
	catalog := "http://" + testserver.Iceberg(t, testserver.Options{}).Addr
	spark := pyspark.Start(t, pyspark.Options{Catalog: catalog})
	spark.SQL("CREATE NAMESPACE db")
	spark.SQL("CREATE TABLE db.users (email string, plan string, age int) USING iceberg")
	return keyedTable{
		settings: fmt.Sprintf("gather.time = '100ms'\n"+`iceberg = { catalog = %q, table = %q, mode = "upsert", key = ["email"] }`, catalog, table),
		run:      func(statement string) { spark.SQL(statement) },
		rows: func() (all []string) {
			for row := range icebergrows.Load(t, catalog, "db.users").Rows(t) {
				all = append(all, row.Get("email").String()+" "+row.Get("plan").String())
			}
			return all
		},
	}
}

func (k keyedTable) await(t *testing.T, want ...string) {
	t.Helper()
	slices.Sort(want)
	await.That(t, fmt.Sprint("the rows ", want), func() bool { return slices.Equal(slices.Sorted(slices.Values(k.rows())), want) },
		func() string { return fmt.Sprint(k.rows()) })
}

// findings returns the texts of the status's findings that have a code.
func findings(t *testing.T, address string, code notice.Code) (text string) {
	var out bytes.Buffer
	var status api.Status
	await.That(t, "the status", func() bool {
		out.Reset()
		return (&program{out: &out, err: io.Discard}).run(t.Context(), []string{"status", "--addr", address, "-o", "json"}) == 0
	})
	if err := json.Unmarshal(out.Bytes(), &status); err != nil {
		t.Fatal(err)
	}
	for _, f := range status.Problems {
		if f.Code == code {
			text += f.Text + " " + f.Help + "\n"
		}
	}
	return text
}

func awaitFinding(t *testing.T, address string, code notice.Code, words string) (text string) {
	t.Helper()
	await.That(t, fmt.Sprintf("%s with %q", code, words), func() bool {
		text = findings(t, address, code)
		return (text == "") == (words == "") && strings.Contains(text, words)
	}, func() string { return text })
	return text
}

// rebuild follows the steps of a warning: each text in backquotes is a command or a statement.
func (k keyedTable) rebuild(t *testing.T, address, warning string) {
	t.Helper()
	for _, step := range regexp.MustCompile("`([^`]+(?:`users`)?)`").FindAllStringSubmatch(warning, -1) {
		switch {
		case !strings.HasPrefix(step[1], "forebay "):
			k.run(step[1])
		case strings.Contains(step[1], "--addr"):
			wants(t, exitOK, step[1])
		default:
			wants(t, exitOK, step[1]+" --addr "+address)
		}
	}
}

// users is a node whose sink "users" copies change events.
type users struct {
	*harness
	keyedTable
	events int
}

func (u *users) setRules(rules string) {
	u.configure(fmt.Sprintf("[sinks.users]\nmapping = { %s }\n%s\n", strings.TrimSuffix(`unwrap = "debezium", `+rules, ", "), u.settings))
}

func (u *users) succeeds(line string) string {
	u.t.Helper()
	out, errs, code := u.command(line)
	if code != exitOK {
		u.t.Fatalf("%s: exit code %d\n%s%s", line, code, out, errs)
	}
	return strings.Join(strings.Fields(out+errs), " ")
}

func (u *users) reload(rules string) string {
	u.t.Helper()
	u.setRules(rules)
	return u.succeeds("config reload")
}

func (u *users) validate() string {
	out, errs, _ := u.command("validate --connect -c " + u.path("forebay.toml"))
	return strings.Join(strings.Fields(out+errs), " ")
}

// change produces an event. An empty plan deletes the user.
func (u *users) change(email, plan string) {
	u.events++
	op, image := "u", "after"
	if plan == "" {
		op, image = "d", "before"
	}
	value := fmt.Sprintf(`{"op":%q,%q:{"email":%q,"plan":%q,"age":40},"source":{"connector":"postgresql","lsn":%d}}`, op, image, email, plan, u.events)
	rec := &kgo.Record{Topic: "clicks", Key: fmt.Appendf(nil, `{"email":%q}`, email), Value: []byte(value)}
	if err := u.cl.ProduceSync(u.t.Context(), rec).FirstErr(); err != nil {
		u.t.Fatal(err)
	}
}

func wantWords(t *testing.T, text string, isWanted bool, words ...string) {
	t.Helper()
	for _, word := range words {
		if strings.Contains(text, word) != isWanted {
			t.Errorf("%q is wanted: %t, in: %s", word, isWanted, text)
		}
	}
}

func TestARotatedHashKeyIsReportedUntilTheTableIsRebuilt(t *testing.T) {
	t.Parallel()
	for name, create := range keyedTables() {
		t.Run(name, func(t *testing.T) {
			const rotated, unfit = "is now hashed with another hashKey", `cannot store the mask of field "age"`
			table := create(t)
			u := &users{harness: newHarness(t), keyedTable: table}
			u.setRules(hashing(oldSecret))
			stop := u.start()
			u.change("ada@example.com", "free")
			u.change("bob@example.com", "free")
			oldRows := []string{hashOf(oldSecret, "ada@example.com") + " free", hashOf(oldSecret, "bob@example.com") + " free"}
			table.await(t, oldRows...)
			wantWords(t, u.validate(), false, "hidden fields")

			u.setRules(hashing(newSecret) + `, mask = { age = "***", plan = "***" }`)
			wantWords(t, u.validate(), true, rotated, unfit, "forebay sinks backfill users --from oldest")
			wantWords(t, u.succeeds("config reload"), true, rotated, unfit)
			awaitFinding(t, u.address, notice.KeyRuleChanged, rotated)
			wantWords(t, awaitFinding(t, u.address, notice.MaskUnfit, unfit), false, "plan")
			wantWords(t, u.reload(hashing(oldSecret)), false, rotated, unfit)
			awaitFinding(t, u.address, notice.KeyRuleChanged, "")
			awaitFinding(t, u.address, notice.MaskUnfit, "")

			u.reload(hashing(newSecret))
			u.change("bob@example.com", "")
			u.change("ada@example.com", "paid")
			newRow := hashOf(newSecret, "ada@example.com") + " paid"
			table.await(t, append(oldRows, newRow)...)
			wantWords(t, u.reload(hashing(oldSecret)), true, rotated) // it is too late for that
			stop()
			u.setRules(hashing(newSecret))
			u.start()
			table.rebuild(t, u.address, awaitFinding(t, u.address, notice.KeyRuleChanged, rotated))
			table.await(t, newRow)
			awaitFinding(t, u.address, notice.KeyRuleChanged, "")
			wantWords(t, u.validate(), false, rotated)
			wantNoSecretIn(t, u.path("data"))
		})
	}
}

func wantNoSecretIn(t *testing.T, dir string) {
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			if content, _ := os.ReadFile(path); bytes.Contains(content, []byte("long-secret")) {
				t.Errorf("%s contains a hashKey", path)
			}
		}
		return nil //nolint:nilerr // the running node may remove a file
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestOnlyRulesOfTheKeyAreReportedAndARewindAloneEndsNothing(t *testing.T) {
	t.Parallel()
	const changed = "was not hidden and is now hashed"
	table := sqliteUsers(t, `table = "users", mode = "upsert"`)
	u := &users{harness: newHarness(t), keyedTable: table}
	u.setRules("")
	u.start()
	u.change("ada@example.com", "free")
	table.await(t, "ada@example.com free")
	wantWords(t, u.reload(`hash = ["plan"], hashKey = "`+oldSecret+`"`), false, "hidden fields")
	wantWords(t, u.reload(`mask = { email = "***" }`), true, "was not hidden and is now masked")
	wantWords(t, u.reload(hashing(oldSecret)), true, changed)

	u.succeeds("sinks rewind users --to oldest --apply")
	table.await(t, "ada@example.com free", hashOf(oldSecret, "ada@example.com")+" free")
	awaitFinding(t, u.address, notice.KeyRuleChanged, changed)

	table.run("DELETE FROM users WHERE email LIKE '%@%'")
	u.succeeds("sinks dismiss users --code keyRuleChanged")
	u.change("ada@example.com", "paid") // which opens the sink again
	table.await(t, hashOf(oldSecret, "ada@example.com")+" paid")
	wantWords(t, findings(t, u.address, notice.KeyRuleChanged)+u.validate(), false, changed)
	wantWords(t, u.reload(""), true, "was hashed and is now not hidden")
}

func TestAHashedKeyIsComparedWithTheRowsOfAnEarlierProgram(t *testing.T) {
	t.Parallel()
	const changed = "was not hidden and is now hashed"
	table := sqliteUsers(t, `table = "users", mode = "upsert"`)
	table.run("INSERT INTO users VALUES ('ada@example.com', 'free', 40)")
	u := &users{harness: newHarness(t), keyedTable: table}
	u.setRules(hashing(oldSecret))
	wantWords(t, u.validate(), true, changed)
	u.start()
	awaitFinding(t, u.address, notice.KeyRuleChanged, changed)
}

func TestAnAdoptionDoesNotHideARotatedHashKey(t *testing.T) {
	t.Parallel()
	const advice, uncertain = "cannot determine which hashKey", "no record of how"
	table := sqliteUsers(t, `table = "users", mode = "upsert"`)
	u := &users{harness: newHarness(t), keyedTable: table}
	command := "operator adopt --accept-repeats -c " + u.path("forebay.toml")
	adopt := func(key string) string {
		u.setRules(hashing(key))
		return u.succeeds(command)
	}
	loseDisk := func() {
		if err := os.RemoveAll(u.path("data")); err != nil {
			t.Fatal(err)
		}
	}
	u.setRules(hashing(oldSecret))
	stop := u.start()
	u.change("ada@example.com", "free")
	table.await(t, hashOf(oldSecret, "ada@example.com")+" free")
	stop()

	wantWords(t, adopt(oldSecret), false, advice)
	wantWords(t, u.validate(), false, "hidden fields")
	wantWords(t, adopt(newSecret), false, advice)
	stop = u.start()
	awaitFinding(t, u.address, notice.KeyRuleChanged, "another hashKey")
	stop()

	loseDisk()
	u.setRules("")
	u.succeeds(command)
	wantWords(t, u.validate(), true, uncertain)

	loseDisk()
	wantWords(t, adopt(newSecret), true, advice)
	wantWords(t, u.validate(), true, uncertain)
	u.start()
	wantWords(t, awaitFinding(t, u.address, notice.KeyRuleChanged, uncertain), true, "forebay sinks dismiss users --code keyRuleChanged")
	u.succeeds("sinks dismiss users --code keyRuleChanged")
	awaitFinding(t, u.address, notice.KeyRuleChanged, "")
	wantWords(t, u.validate(), false, "hidden fields")
}

func TestATableOfAPatternIsComparedToo(t *testing.T) {
	t.Parallel()
	table := sqliteUsers(t, `table = '{replace(topic, "clicks", "users")}', mode = "upsert"`)
	u := &users{harness: newHarness(t), keyedTable: table}
	u.setRules("")
	u.start()
	u.change("ada@example.com", "free")
	table.await(t, "ada@example.com free")
	u.reload(hashing(oldSecret))
	table.rebuild(t, u.address, awaitFinding(t, u.address, notice.KeyRuleChanged, `table "users"`))
	table.await(t, hashOf(oldSecret, "ada@example.com")+" free")
	awaitFinding(t, u.address, notice.KeyRuleChanged, "")
}

func TestTotalsAreRebuiltByOneCommand(t *testing.T) {
	t.Parallel()
	table := sqliteUsers(t, `table = "users", mode = "accumulate", key = ["email"], update = { plan = "plan || excluded.plan" }`)
	u := &users{harness: newHarness(t), keyedTable: table}
	configure := func(key string) {
		u.configure(fmt.Sprintf("[sinks.users]\nmapping = { fields = 'json', %s }\n%s\n", hashing(key), u.settings))
	}
	configure(oldSecret)
	u.start()
	u.produce(0, `{"email":"ada@example.com","plan":"a"}`)
	table.await(t, hashOf(oldSecret, "ada@example.com")+" a")
	configure(newSecret)
	u.succeeds("config reload")
	u.produce(0, `{"email":"ada@example.com","plan":"b"}`)
	table.await(t, hashOf(oldSecret, "ada@example.com")+" a", hashOf(newSecret, "ada@example.com")+" b")
	table.rebuild(t, u.address, awaitFinding(t, u.address, notice.KeyRuleChanged, "--apply"))
	table.await(t, hashOf(newSecret, "ada@example.com")+" ab")
	awaitFinding(t, u.address, notice.KeyRuleChanged, "")
}

func TestNodesWithDifferentHashKeysDoNotBothDeliver(t *testing.T) {
	t.Parallel()
	table := sqliteUsers(t, `table = "users", mode = "upsert"`)
	g := newPostGateway(t, 3, fmt.Sprintf("[sinks.users]\nmapping = { fields = 'json', %s }\n%s\n", hashing(oldSecret), table.settings))
	for _, n := range g.nodes {
		n.start()
	}
	first, second, third := g.nodes[0], g.nodes[1], g.nodes[2]
	var emails []string
	postToAllLanes := func() {
		for lanes := map[int32]bool{}; len(lanes) < len(g.nodes); {
			email := fmt.Sprint(len(emails), "@example.com")
			emails = append(emails, email)
			lanes[second.post(email, fmt.Sprintf(`{"email":%q,"plan":"free"}`, email)).Partition] = true
		}
	}
	rowsOf := func(key string) (rows []string) {
		for _, email := range emails {
			rows = append(rows, hashOf(key, email)+" free")
		}
		return rows
	}
	rotate := func(n *postNode) {
		n.stop()
		n.edit(oldSecret, newSecret)
		n.start()
		n.awaitReady()
	}
	postToAllLanes()
	table.await(t, rowsOf(oldSecret)...)

	rotate(first)
	first.awaitWarnings(true, "mapping.hashKey on n1 differs from the one on n2, n3")
	postToAllLanes()
	first.kill() // the other nodes take over its lane, and deliver what it has held back
	table.await(t, rowsOf(oldSecret)...)

	first.start()
	first.awaitReady()
	rotate(second)
	rotate(third)
	awaitFinding(t, second.admin, notice.KeyRuleChanged, "another hashKey")
	first.kill()
	postToAllLanes()
	g.await("the last record", func() bool { return slices.Contains(table.rows(), rowsOf(newSecret)[len(emails)-1]) })
	table.rebuild(t, second.admin, awaitFinding(t, second.admin, notice.KeyRuleChanged, "forebay sinks rewind users --to oldest"))
	table.await(t, rowsOf(newSecret)...)
	awaitFinding(t, second.admin, notice.KeyRuleChanged, "")
}

func TestAHiddenValueInTheKeyIsReportedWhereSamplesAreExamined(t *testing.T) {
	t.Parallel()
	const email, warning = "ada@example.com", "a sampled record has the same value in its key"
	u := &users{harness: newHarness(t)}
	u.configure(fmt.Sprintf("[sinks.users]\nmapping = { %s }\nfile.dir = %q\n", hashing(oldSecret), u.path("files")))
	rec := &kgo.Record{Topic: "clicks", Key: []byte(email), Value: []byte(`{"email":"` + email + `"}`)}
	if err := u.cl.ProduceSync(t.Context(), rec).FirstErr(); err != nil {
		t.Fatal(err)
	}
	_, _, ofTest := forebay(t, string(rec.Value), "mapping", "test", "-c", u.path("forebay.toml"), "--sink", "users", "--key", email)
	ofValidate := u.validate()
	u.start()
	for _, text := range []string{ofTest, ofValidate, awaitFinding(t, u.address, notice.HiddenValueStored, warning)} {
		wantWords(t, text, true, warning)
		wantWords(t, text, false, email)
	}
}

func TestMasksAreComparedWithTheirColumnsBeforeTheFirstEvent(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"Postgres", "MariaDB"} {
		t.Run(name, func(t *testing.T) {
			table := keyedTables()[name](t)
			table.run("ALTER TABLE users ADD born date, ADD device uuid, ADD phone varchar(20), ADD joined date, ADD code varchar(2)")
			u := &users{harness: newHarness(t), keyedTable: table}
			u.setRules(`hash = ["email", "device", "phone"], hashKey = "k", mask = { age = "0", born = "***", joined = "1970-01-01", code = "***" }`)
			ofValidate := u.validate()
			u.start()
			for _, text := range []string{ofValidate, awaitFinding(t, u.address, notice.MaskUnfit, "born")} {
				wantWords(t, text, true, `field "born"`, `field "device"`, `field "phone"`, `field "code"`)
				wantWords(t, text, false, `field "email"`, `field "age"`, `field "joined"`)
			}
		})
	}
}

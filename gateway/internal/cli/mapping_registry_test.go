package cli

import (
	"database/sql"
	"encoding/base64"
	"fmt"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	rt "forebay/sinks/registry/registrytest"
)

func TestInferReadsTheRecordsOfARegistry(t *testing.T) {
	t.Parallel()
	registry := new(rt.Registry)
	server := httptest.NewServer(registry)
	defer server.Close()
	order := base64.StdEncoding.EncodeToString(rt.NewShop(t, registry.Add).OrderV2)
	const unset = `{"type":"record","name":"R","fields":[{"name":"day","type":["null",{"type":"int","logicalType":"date"}]}]}`
	null := base64.StdEncoding.EncodeToString(rt.Frame(registry.Add("unset", rt.Schema{Text: unset}), 0))
	for _, c := range []struct {
		stdin, flags string
		code         int
		want         string
	}{
		{order, "--registry URL", exitOK, `fields = "registry"`},
		{order, "--registry URL", exitOK, `{ name = "price", type = "decimal(22,2)" }`},
		{order, "--registry URL --each [row.address]", exitOK, `{ name = "city", type = "string" }`},
		{order, "--registry URL --unwrap connect", exitOK, `{ name = "due", type = "date" }`},
		{order, "--registry URL --dialect clickhouse --sql", exitOK, "`price` Nullable(Decimal(22, 2))"},
		{null, "--registry URL", exitOK, `{ name = "day", type = "date" }`},
		{order, "", exitFailure, "pass --registry URL"},
		{order, "--registry me:hunter2@registry", exitUsage, "invalid --registry: expected http://"},
		{order, "--registry URL --sink s", exitUsage, "cannot be used with --sink"},
	} {
		args := strings.Fields("mapping infer --base64 " + strings.ReplaceAll(c.flags, "URL", server.URL))
		if code, out, errs := forebay(t, c.stdin, args...); code != c.code || !strings.Contains(out+errs, c.want) || strings.Contains(errs, "hunter2") {
			t.Errorf("%s: exit code %d, want %d and %s:\n%s%s", c.flags, code, c.code, c.want, out, errs)
		}
	}
}

const (
	userSchema = `{"type":"record","name":"User","fields":[{"name":"id","type":"int"},{"name":"ssn","type":"string"},{"name":"email","type":"string"}]}`
	hiddenSSN  = "078-05-1120"
	usersKey   = "the-first-hash-key"
	// usersSink at first stores the field ssn.
	usersSink = `
[sinks.users]
mapping = { fields = "registry", rest = "_rest", hash = ["email"], hashKey = "` + usersKey + `" }
sqlite  = { path = "DIR/out.db", table = "users", addColumns = true }
`
)

// usersHarness has a topic of Avro records. registries is the configuration of their registry.
type usersHarness struct {
	auditHarness
	registries string
	schemaID   int
}

// newUsersHarness produces three records.
func newUsersHarness(t *testing.T) usersHarness {
	t.Helper()
	registry := new(rt.Registry)
	server := httptest.NewServer(registry)
	t.Cleanup(server.Close)
	d := usersHarness{
		auditHarness: auditHarness{newHarness(t)},
		registries:   fmt.Sprintf("[registries.main]\nurls = [%q]\n", server.URL),
		schemaID:     registry.Add("User", rt.Schema{Text: userSchema}),
	}
	for id := range 3 {
		d.produceUser(id)
	}
	return d
}

func (d usersHarness) produceUser(id int) {
	d.t.Helper()
	d.produce(0, string(rt.Avro(d.t, d.schemaID, map[string]any{"id": id, "ssn": hiddenSSN, "email": "ada@example.com"}, userSchema)))
}

// tailedRow produces records until the command tail has printed one row of the sink users.
func (d usersHarness) tailedRow() string {
	d.t.Helper()
	printed := make(chan string, 1)
	go func() {
		out, errs, _ := d.command("tail --sink users -n 1")
		printed <- out + errs
	}()
	d.await("a row from tail", func() bool {
		d.produceUser(9)
		return len(printed) > 0
	})
	return <-printed
}

// prints runs a command that must succeed and print all the words.
func (d usersHarness) prints(line string, words ...string) string {
	d.t.Helper()
	out, errs, code := d.command(line)
	for _, word := range words {
		if code != exitOK || !strings.Contains(out+errs, word) {
			d.t.Errorf("%s: exit code %d, want %q:\n%s%s", line, code, word, out, errs)
		}
	}
	return out + errs
}

func (d usersHarness) wantRows(file, query, want string) {
	d.t.Helper()
	db, err := sql.Open("sqlite", d.path(file)+"?_pragma=busy_timeout(30000)")
	d.must(err)
	defer db.Close()
	var got string
	d.must(db.QueryRowContext(d.t.Context(), query).Scan(&got))
	if got != want {
		d.t.Errorf("%s gives %s, want %s", query, got, want)
	}
}

func TestARewindAndABackfillHideAField(t *testing.T) {
	t.Parallel()
	d := newUsersHarness(t)
	d.run(d.registries + d.inDir(usersSink))
	d.says(exitOK, "", "users: equal, 3 ")
	const summary = "SELECT count(*) || ' rows, ' || count(ssn) || ' with ssn, ' || count(_rest) || ' with rest, hash of ' || min(length(email)) FROM users"
	d.wantRows("out.db", summary, "3 rows, 3 with ssn, 0 with rest, hash of 64")

	hiding := strings.Replace(usersSink, "hash =", `exclude = ["ssn"], hash =`, 1)
	late := strings.NewReplacer("[sinks.users]", "[sinks.late]\nbackfill = 'oldest'", "out.db", "late.db").Replace(hiding)
	d.configure(d.registries + d.inDir(hiding+late))
	d.order("config reload")
	d.order("sinks rewind users --to oldest --apply")
	d.proves("--sink users", "users: equal, 3 ")
	d.wantRows("out.db", summary, "3 rows, 0 with ssn, 0 with rest, hash of 64")

	d.says(exitOK, fromKafka+"--sink late", "late: equal, 3 ")
	d.exec("UPDATE users SET ssn = 'left over'")
	d.order("sinks backfill users --from 2023-01-01T00:00:01Z --apply")
	d.proves(fromKafka, "users: equal, 3 ", "late: equal, 3 ")
	d.wantRows("out.db", summary, "3 rows, 0 with ssn, 0 with rest, hash of 64")
	d.wantRows("late.db", "SELECT group_concat(name, ' ' ORDER BY name) FROM pragma_table_info('users')", "_offset _partition _rest _topic email id")
}

func TestCommandsShowTransformsButNotTheHashKey(t *testing.T) {
	t.Parallel()
	d := newUsersHarness(t)
	d.must(os.WriteFile(d.path("user.avsc"), []byte(userSchema), 0o600))
	sinks := d.registries + d.inDir(strings.Replace(usersSink, "hash =", `mask = { ssn = "***" }, hash =`, 1)+`
[sinks.built]
mapping = { when = 'offset > 0', value = 'toJSON(decode(value))', exclude = ["ssn"] }
file.dir = "DIR/built"
[sinks.bare]
mapping = { when = 'false', fields = "avro", schemaFile = "user.avsc" }
file.dir = "DIR/bare"
`)
	stop := d.run(sinks)
	d.says(exitOK, "", "users: equal, 3 ", "built: equal, 2 ")
	if trace := d.prints("trace clicks 0 1 -o json", "The current mapping keeps the record"); strings.Contains(trace, "mapping fails") {
		t.Errorf("trace prints %s", trace)
	}
	if row := d.tailedRow(); !strings.Contains(row, `"ssn":"***"`) || strings.Contains(row, hiddenSSN) {
		t.Errorf("tail prints %s", row)
	}

	config := d.path("forebay.toml")
	shown := bundle(t, "", "-c", config)
	shown["page"], shown["show"] = d.get("/api/v1/page/sinks/users"), d.prints("config show")
	shown["bare"] = d.get("/api/v1/page/sinks/bare")
	const secondKey = "the-second-hash-key"
	d.configure(strings.Replace(sinks, usersKey, secondKey, 1))
	shown["reload"], shown["history"] = d.prints("config reload"), d.prints("config history -o json")
	stop()
	wantIn(t, shown, map[string]string{
		"nodes/n1/config.toml": "hashKey = '[redacted]'", "disk/config.toml": "schemaFile = 'user.avsc'",
		"page": "mask.ssn", "bare": "user.avsc", "show": "hashKey = '[redacted]'", "reload": "hashKey", "history": "hashKey",
	})
	for name, text := range shown {
		if strings.Contains(text, usersKey) || strings.Contains(text, secondKey) || strings.Contains(text, hiddenSSN) {
			t.Errorf("%s shows a hash key or a hidden value:\n%.2000s", name, text)
		}
	}

	// A node is often down because a file is missing.
	d.must(os.Remove(d.path("user.avsc")))
	wantIn(t, bundle(t, "", "-c", config), map[string]string{"manifest.json": "is invalid", "disk/files.txt": "node.json"})
}

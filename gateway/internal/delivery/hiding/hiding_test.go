package hiding

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"forebay/gateway/internal/config"
	"forebay/internal/base/preflight"
	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/sinks/file"
	"forebay/sinks/kafka"
	"forebay/sinks/sqlite"
)

func load(t *testing.T, mapping, kind string) Comparison {
	t.Helper()
	dir := t.TempDir()
	text := fmt.Sprintf("node.dataDir = 'DIR/data'\n[receiver.kafka]\nbrokers = ['127.0.0.1:1']\ntopics = ['t']\n[sinks.s]\nmapping = { %s }\n%s\n", mapping, kind)
	text = strings.NewReplacer("DIR", dir, "KEY", "hashKey = 'one'").Replace(text)
	path := filepath.Join(dir, "forebay.toml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := config.Load(path, config.BuiltIn(file.Kind(), kafka.Kind(), sqlite.Kind()))
	if err != nil {
		t.Fatal(err)
	}
	return Comparison{File: &f.Config, Sink: "s", Settings: new(f.Sinks["s"])}
}

func TestChangesOfAKeyColumn(t *testing.T) {
	t.Parallel()
	many := "exclude = ['x'"
	for i := range 3000 {
		many += fmt.Sprintf(", 'field%d'", i)
	}
	many += "]"
	for name, c := range map[string]struct{ key, was, now, want string }{
		"another spelling":    {"user_id", "", "hash = ['userId'], KEY", "was not hidden and is now hashed"},
		"another column":      {"id", "hash = ['email'], KEY", "hash = ['email'], hashKey = 'two'", ""},
		"renamed":             {"who", "rename.email = 'who'", "rename.email = 'who', hash = ['email'], KEY", "is now hashed"},
		"flattened":           {"u_id", "flatten = '_'", "flatten = '_', rename.user = 'u', hash = ['user.id'], KEY", "is now hashed"},
		"not flattened":       {"user_id", "", "hash = ['user.id'], KEY", ""},
		"an element":          {"id", "", "each = 'json(value).items', hash = ['items.id'], KEY", "is now hashed"},
		"beside the elements": {"id", "", "each = 'json(value).items', hash = ['id'], KEY", ""},
		"an expression":       {"id", "", "hash = ['id'], KEY, columns = [{ name = 'id', value = 'json(value).id' }]", ""},
		"sha256":              {"id", "", "columns = [{ name = 'id', value = 'sha256(key)' }]", "is now computed with sha256"},
		"no longer included":  {"id", "include = ['id']", "include = ['name']", "is now excluded"},
		"the topic":           {"_topic", "", "include = ['name']", ""},
		"all was refused":     {"id", "mask.id = '*'", "", ""},
		"too many rules":      {"id", many, many + ", hash = ['id'], KEY", "may be hidden differently"},
	} {
		withFields := func(rules string) string { return strings.TrimSuffix("fields = 'json', "+rules, ", ") }
		const kind = "sqlite = { path = 'DIR/db', table = 't', mode = 'upsert' }"
		comparison := load(t, withFields(c.now), kind)
		comparison.Written = []Rules{RulesOf(load(t, withFields(c.was), kind).Settings.Mapping)}
		table := preflight.Outline{Name: "t", Key: []string{c.key}, RefusesHiddenKey: true, HasRows: true}
		got := strings.Join(notice.Texts(comparison.With([]preflight.Outline{table}).Splits), "\n")
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		if size := len(comparison.Written[0].encoded()); size > maxRules {
			t.Errorf("%s: the rules take %d bytes", name, size)
		}
	}
}

func TestLeaks(t *testing.T) {
	t.Parallel()
	const (
		email  = "ada@example.com"
		value  = `{"id":42,"copy":"a public text","note":"a public text","user":{"email":"` + email + `"}}`
		hashed = "hash = ['user.email'], KEY"
		files  = "file = { dir = 'DIR/files' }"
		topic  = "kafka = { brokers = ['127.0.0.1:2'], topic = 'out' }"
		table  = "sqlite = { path = 'DIR/db', table = 't' }"
	)
	for name, c := range map[string]struct{ mapping, kind, key, header, want string }{
		"lines in base64":        {hashed, files, email, "", "key user.email"},
		"within a header":        {hashed, files, "", "from " + email, "headers user.email"},
		"not included":           {"include = ['id']", files, `{"who":"` + email + `"}`, "", "key user.email"},
		"a short value":          {"exclude = ['id']", files, `{"id":42}`, "", "key id"},
		"a short coincidence":    {"exclude = ['id']", files, "order-1423", "42", ""},
		"stored anyway":          {"exclude = ['copy']", files, "a public text", "", ""},
		"Parquet":                {hashed, "file = { dir = 'DIR/files', format = 'parquet' }", email, email, "headers user.email, key user.email"},
		"columns only":           {hashed + ", fields = 'json'", table, email, email, ""},
		"a column for the key":   {hashed + ", fields = 'json', columns = [{ name = 'k', value = 'key' }]", table, email, "", "key user.email"},
		"a table of raw records": {hashed, table, email, "", "key user.email"},
		"a folder":               {hashed + ", fields = 'json', columns = [{ name = 'id' }]", "file = { dir = 'DIR/f', format = 'csv', path = '{key}' }", email, "", "key user.email"},
		"Kafka":                  {hashed, topic, email, "", "key user.email"},
		"Kafka with a new key":   {hashed + ", columns = [{ name = 'key', value = 'sha256(key)' }]", topic, email, "", ""},
		"a key of a change":      {"unwrap = 'connect', " + hashed, table, `{"user":{"email":"` + email + `"}}`, "", ""},
	} {
		rec := record.Record{Topic: "t", Key: []byte(c.key), Value: []byte(value), Headers: []record.Header{{Key: []byte("h"), Value: []byte(c.header)}}}
		var found notice.Set
		FindLeaks(t.Context(), load(t, c.mapping, c.kind).Settings, []record.Record{rec}, &found)
		var got []string
		for _, n := range found.Lasting() {
			got = append(got, n.Subject.Column+" "+n.Subject.Field)
		}
		if strings.Join(got, ", ") != c.want || strings.Contains(fmt.Sprint(found.List()), email) {
			t.Errorf("%s: got %q, want %q: %v", name, got, c.want, found.List())
		}
	}
}

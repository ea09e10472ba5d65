package reload

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/gateway/internal/config"
	"forebay/internal/api"
	"forebay/sinks/kinds"
)

// builtInKinds returns all kinds of sink that are part of Forebay.
func builtInKinds() config.Kinds { return config.BuiltIn(kinds.All()...) }

const base = `
[node]
dataDir = "/var/lib/forebay"
token = "hunter2"
[receiver]
[receiver.kafka]
brokers = ["127.0.0.1:1"]
topics = ["clicks"]
sasl = { mechanism = "PLAIN", user = "gateway", password = "${file:password}" }
tls = { ca = "ca.pem" }
[sinks."a.b"]
[sinks."a.b".file]
dir = "/srv/out"
[sinks.rows.mapping]
value = "${env:RELOAD_TEST_VALUE}"
[sinks.rows.stdout]
`

// files is a directory with all the files that the configuration base names.
type files struct {
	t   *testing.T
	dir string
}

func newFiles(t *testing.T) files {
	t.Helper()
	t.Setenv("RELOAD_TEST_VALUE", `"hunter2"`)
	f := files{t, t.TempDir()}
	f.write("password", "hunter2")
	f.write("ca.pem", "one")
	return f
}

func (f files) write(name, text string) {
	f.t.Helper()
	if err := os.WriteFile(filepath.Join(f.dir, name), []byte(text), 0o600); err != nil {
		f.t.Fatal(err)
	}
}

// snapshot reads base. edits are pairs of an old text and a new one.
func (f files) snapshot(edits ...string) *Snapshot {
	f.t.Helper()
	file, err := config.Parse(filepath.Join(f.dir, "forebay.toml"), []byte(strings.NewReplacer(edits...).Replace(base)), builtInKinds())
	if err != nil {
		f.t.Fatal(err)
	}
	return NewSnapshot(file)
}

func TestCompare(t *testing.T) {
	type change = api.KeyChange
	for name, c := range map[string]struct {
		old, new string
		want     Plan
		refusal  string
		shared   bool
	}{
		"a default that is written out": {old: "[receiver]", new: "[receiver] # quiet\nblockBytes = \"256KiB\""},
		"a rate": {
			old: "[receiver]", new: "[receiver]\nmaxRate = 5", shared: true,
			want: Plan{Changes: []change{{Key: "receiver.maxRate", Old: "0", New: "5"}}},
		},
		"a token": {
			old: `"hunter2"`, new: `"hunter3"`,
			want: Plan{Changes: []change{{Key: "node.token", Old: `"[redacted]"`, New: `"[redacted]"`, Renewed: true}}},
		},
		"Kafka's user": {
			old: `"gateway"`, new: `"other"`,
			want: Plan{Changes: []change{{Key: "receiver.kafka.sasl.user", Old: `"gateway"`, New: `"other"`}}, Reconnects: true},
		},
		"topics": {
			old: `"clicks"`, new: `"orders"`, shared: true,
			want: Plan{Changes: []change{{Key: "receiver.kafka.topics", Old: `["clicks"]`, New: `["orders"]`}}, Reconnects: true, Topics: true},
		},
		"a directory that each node has for itself": {
			old: "/srv/out", new: "/srv/other",
			want: Plan{Changes: []change{{Key: "sinks.a.b.file.dir", Old: `"/srv/out"`, New: `"/srv/other"`}}, Sinks: []string{"a.b"}},
		},
		"a new name": {
			old: `"a.b"`, new: "a", shared: true,
			want: Plan{Changes: []change{{Key: "sinks.a", New: "a file sink"}, {Key: "sinks.a.b", Old: "a file sink"}}, Sinks: []string{"a"}},
		},
		"a sink that now gets only dead letters": {
			old: `[sinks."a.b"]`, new: "[sinks.\"a.b\"]\nrefused = \"sink:rows\"", shared: true,
			want: Plan{Changes: []change{{Key: "sinks.a.b.refused", Old: `"block"`, New: `"sink:rows"`}}, Sinks: []string{"a.b", "rows"}},
		},
		"TLS for the API": {
			old: "[node]", new: "[node]\ntls = { cert = \"a\", key = \"b\" }", refusal: "node.tls cannot be changed while the node is running: " + whyListener,
			want: Plan{Changes: []change{{Key: "node.tls", New: "{…}"}}},
		},
		"a receiver": {
			old: "[node]", new: "[receivers.web.http]\nlisten = \"127.0.0.1:1\"\n[node]", shared: true,
			refusal: "receivers.web cannot be changed while the node is running: " + whyReceiver,
			want:    Plan{Changes: []change{{Key: "receivers.web", New: "{…}"}}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFiles(t)
			from, to := f.snapshot(), f.snapshot(c.old, c.new)
			got, refusal := Compare(from, to), ""
			if got.Refusal != nil {
				refusal, got.Refusal = got.Refusal.Error(), nil
			}
			if diff := cmp.Diff(c.want, got) + cmp.Diff(c.refusal, refusal); diff != "" {
				t.Error(diff)
			}
			if differs := from.Fingerprint != to.Fingerprint; differs != c.shared {
				t.Errorf("the fingerprint differs: %t", differs)
			}
		})
	}
}

func TestARegistryChangesTheSinksThatDecode(t *testing.T) {
	f := newFiles(t)
	t.Setenv("RELOAD_TEST_VALUE", "toJSON(avro(value))")
	with := func(token string) *Snapshot {
		return f.snapshot("[node]", fmt.Sprintf("[registries.main]\nurls = [\"http://127.0.0.1:1\"]\ntoken = %q\n[node]", token))
	}
	if plan := Compare(with("one"), with("two")); !slices.Equal(plan.Sinks, []string{"rows"}) || plan.Refusal != nil {
		t.Errorf("the plan is %+v", plan)
	}
}

// A reload applies a changed value behind a reference. The value appears in neither the
// fingerprint nor the history.
func TestSecretsStayOnTheirNode(t *testing.T) {
	f := newFiles(t)
	from := f.snapshot()
	f.write("password", "hunter3")
	f.write("ca.pem", "two")
	t.Setenv("RELOAD_TEST_VALUE", `"hunter3"`)
	to := f.snapshot()
	plan := Compare(from, to)
	if len(plan.Changes) != 3 || !plan.Reconnects || !slices.Equal(plan.Sinks, []string{"rows"}) || plan.Refusal != nil {
		t.Errorf("the plan is %+v", plan)
	}
	if said := fmt.Sprint(plan, to.shared()); strings.Contains(said, "hunter") || from.Fingerprint != to.Fingerprint {
		t.Errorf("fingerprints %s and %s; %s", from.Fingerprint, to.Fingerprint, said)
	}
}

func TestAKeyThatIsNotListedNeedsARestart(t *testing.T) {
	for _, key := range []string{"new.table", "node.new", "wal.new", "batch.new", "receiver.new", "receiver.kafka.new", "receivers.a.http.new"} {
		if r := ruleOf(key, ""); r.effect != needsRestart || (r.reason() != whyDefault && key != "wal.new") {
			t.Errorf("%s has the rule %+v", key, r)
		}
	}
}

// A rule without a key has a misspelled pattern, or has outlived its key.
func TestEveryRuleHasAKey(t *testing.T) {
	used := map[string]bool{}
	for _, k := range config.Keys(builtInKinds()) {
		sink := ""
		if strings.HasPrefix(k.Name, "sinks.NAME.") {
			sink = "NAME"
		}
		used[ruleOf(k.Name+".x", sink).pattern] = true // the entries of a table of strings
		for name := k.Name; ; name = name[:strings.LastIndex(name, ".")] {
			used[ruleOf(name, sink).pattern] = true
			if name == "sinks.NAME" || !strings.Contains(name, ".") {
				break
			}
		}
	}
	for _, r := range rules {
		if !used[r.pattern] {
			t.Errorf("no key matches %s", r.pattern)
		}
	}
}

func TestTheShortFormNeitherComesNorGoes(t *testing.T) {
	f := newFiles(t)
	const web = "[receivers.web.http]\nlisten = \"127.0.0.1:1\"\n[node]"
	short := base[strings.Index(base, "[receiver.kafka]"):strings.Index(base, "[sinks.")]
	with, without := f.snapshot("[node]", web), f.snapshot("[node]", web, short, "")
	for _, p := range []Plan{Compare(with, without), Compare(without, with)} {
		if p.Refusal == nil || !strings.Contains(p.Refusal.Error(), "receiver.kafka cannot be changed while the node is running: "+whyReceiver) {
			t.Errorf("the refusal is %v", p.Refusal)
		}
	}
}

package config_test

import (
	"strings"
	"testing"

	"forebay/gateway/internal/config"
)

func TestOtherFormatsLeadOn(t *testing.T) {
	for _, c := range []struct{ name, text, words string }{
		{"a.properties", "# client\nbootstrap.servers=localhost:9092\n", "looks like a .properties file"},
		{"a.toml", "sasl.password=hunter2\n", "looks like a .properties file"},
		{"a.toml", "node:\n  dataDir: data\n", "looks like YAML"},
		{"a.yml", "---\nkafka: {}\n", "looks like YAML"},
		{"a.toml", "\ufeff{\n\"node\": {}}", "looks like JSON"},
		{"a.toml", "<?xml version=\"1.0\"?>", "looks like XML"},
		{"a.toml", "[\x00n\x00", "save it as UTF-8"},
		{"a.toml", least + "# gr\xfcn\n", "save it as UTF-8"},
		{"a.toml", least + "group = hunter2", "sizes and durations in quotes"},
		{"a.toml", least + "sessionTimeout = 30s", "sizes and durations in quotes"},
		{"a.toml", least + "group: hunter2", "use an equals sign"},
		{"a.toml", least + "group = “a”", "straight quotes"},
		{"a.toml", least + "group\u00a0= 'a'", "invisible character"},
		{"a.toml", least + "maxRatePerPartition = ${env:RATE}", "a reference must be quoted"},
		{"a.toml", least + `tls.ca = "C:\certs\ca.pem"`, "single quotes"},
		{"a.toml", "```toml\n" + least + "```", "Markdown code fence"},
		{"a.toml", least + "// note", "comments start with #"},
		{"a.toml", strings.ReplaceAll(least, "\n", "\r"), "LF or CRLF"},
	} {
		_, err := config.Parse(c.name, []byte(c.text), builtInKinds())
		wantWords(t, err, c.words)
		if err != nil && strings.Contains(err.Error(), "hunter2") {
			t.Errorf("a value is quoted in %v", err)
		}
	}
}

func TestTheSmallestConfigurationWorksAsTold(t *testing.T) {
	_, err := config.Parse("a.json", []byte("{}"), builtInKinds())
	if err == nil {
		t.Fatal("JSON was taken")
	}
	_, lines, _ := strings.Cut(err.Error(), "has the lines ")
	if _, err := config.Parse("a.toml", []byte(strings.NewReplacer(", ", "\n", " and ", "\n").Replace(lines)), builtInKinds()); err != nil {
		t.Error(err)
	}
}

func TestWordsOfOtherToolsLeadOn(t *testing.T) {
	const brokers = `set brokers = ["host:9092"] in [receiver.kafka]`
	for line, words := range map[string]string{
		`bootstrap_servers = "a:1"`:          brokers,
		`bootstrap.servers = "a:1"`:          brokers,
		`"bootstrap.servers" = "a:1"`:        brokers,
		`group.id = "a"`:                     `set group = "name"`,
		`group_id = "a"`:                     `set group = "name"`,
		`client.id = "a"`:                    "set clientID in [receiver.kafka]",
		`auto.offset.reset = "earliest"`:     "set startFrom",
		`security.protocol = "SSL"`:          "add [receiver.kafka.tls]",
		`sasl.jaas.config = "a"`:             "set mechanism, user and password",
		`isolation_level = "a"`:              "did you mean isolationLevel?",
		`topic = "a"`:                        "did you mean topics?",
		`retention = "1h"`:                   "set retention in [wal]",
		"[kafka]\nx = 1":                     "the source of the records in [receiver.kafka]",
		"[sinks.a.elasticsearch]":            "did you mean [sinks.a.opensearch]?",
		"[output.file]":                      "[sinks.NAME.file]",
		"[sinks.a]\ntype = \"file\"":         "replace this line with [sinks.a.file]",
		"[sinks.a]\ntype = \"snowflake\"":    "this version supports [sinks.a.file], ",
		"[sinks.a]\ndir = \"out\"":           "set dir in [sinks.a.file]",
		"[sinks.a.file]\npath = \"out\"":     "did you mean dir?",
		"[sinks.a]\ntopics = \"a\"":          "enclose the values in brackets",
		"[sinks.a.file]\nrefused = \"park\"": "set refused in [sinks.a]",
	} {
		_, err := config.Parse("a.toml", []byte(least+line), builtInKinds())
		wantWords(t, err, words)
	}
	_, err := config.Parse("a.toml", []byte("[[sinks]]\ntype = \"file\""), builtInKinds())
	wantWords(t, err, "instead of [[sinks]]")
}

func TestSecretsInClearText(t *testing.T) {
	const open = "node.http = \"0.0.0.0:8420\"\nnode.insecure = true\n"
	for text, want := range map[string]string{
		withPassword("p"):              "receiver.kafka.sasl",
		withPassword("p") + "tls = {}": "",
		strings.Replace(withPassword("p"), "PLAIN", "SCRAM-SHA-256", 1): "",
		open + "node.token = \"t\"\n" + least:                           "node.token",
		open + least:                                                    "",
		"node.token = \"t\"\n" + least:                                  "",
	} {
		f, err := config.Parse("a.toml", []byte(text), builtInKinds())
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, warning := range f.Warnings() {
			got += warning.Key
		}
		if got != want {
			t.Errorf("a warning about %q, want %q, for:\n%s", got, want, text)
		}
	}
}

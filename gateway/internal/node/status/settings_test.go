package status

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/gateway/internal/config"
	"forebay/internal/api"
	"forebay/sinks/kinds"
)

func parse(t *testing.T, text string) *config.File {
	t.Helper()
	file, err := config.Parse("forebay.toml", []byte("node.dataDir = '/data'\n[receiver.kafka]\nbrokers = ['127.0.0.1:1']\ntopics = ['t']\n"+text), config.BuiltIn(kinds.All()...))
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func TestWhichSinksKeepRowsByKey(t *testing.T) {
	const (
		fields   = "mapping.fields = 'json'\n"
		events   = "mapping.unwrap = 'debezium'\n"
		server   = "url = 'http://127.0.0.1:1'"
		postgres = "postgres = { dsn = 'postgres://127.0.0.1:1/db', table = 't'"
		iceberg  = "iceberg = { catalog = 'http://127.0.0.1:1'"
	)
	for sink, want := range map[string]api.Keying{
		events + "file.dir = '/out'":              "",
		events + postgres + " }":                  "",
		events + postgres + ", mode = 'upsert' }": api.KeyedUpsert,
		events + "mysql = { dsn = 'mysql://u@127.0.0.1:1/db', table = 't', mode = 'upsert' }":  api.KeyedUpsert,
		events + "sqlite = { path = '/t.db', table = 't', mode = 'upsert' }":                   api.KeyedUpsert,
		fields + postgres + ", mode = 'accumulate', key = ['k'], update.n = 'old.n + new.n' }": api.KeyedAccumulate,
		fields + iceberg + ", table = 'n.t' }":                                                 "",
		events + iceberg + ", table = 'n.t', mode = 'upsert', key = ['k'] }":                   api.KeyedUpsert,
		events + iceberg + ", table = 'n.{topic}', mode = 'upsert' }":                          api.KeyedUpsert,
		fields + "opensearch = { " + server + ", index = 'i' }":                                "",
		fields + "opensearch = { " + server + ", index = 'i', key = ['k'] }":                   api.KeyedUpsert,
		fields + "clickhouse = { " + server + ", table = 't' }":                                "",
		events + "clickhouse = { " + server + ", table = 't' }":                                api.KeyedMerge,
		fields + "http = { " + server + " }":                                                   "",
		events + "http = { " + server + ", deleteURL = 'http://127.0.0.1:1/{key}' }":           api.KeyedUpsert,
	} {
		t.Run("", func(t *testing.T) {
			settings := parse(t, "[sinks.s]\n"+sink).Sinks["s"]
			if got := KeyingOf(&settings); got != want {
				t.Errorf("got %q, want %q for:\n%s", got, want, sink)
			}
		})
	}
}

func TestAllCertificateFilesOfAConfigurationAreFound(t *testing.T) {
	file := parse(t, `
tls = { ca = "/ca", cert = "/client", key = "/client.key" }
[node.tls]
cert = "/api"
key = "/api.key"
[receivers.web.http]
listen = "127.0.0.1:1"
tls = { cert = "/api", key = "/api.key" }
[registries.r]
urls = ["https://127.0.0.1:1"]
tls.ca = "/ca"
[sinks.hook]
http = { url = "https://127.0.0.1:1", tls.ca = "/ca" }
[sinks.db]
mapping.fields = "json"
postgres = { dsn = "postgres://127.0.0.1:1/db", table = "t", sslrootcert = "/ca", sslcert = "/client", sslkey = "/client.key" }
`)
	want := certificateTables{
		{Cert: "/api", Key: "/api.key"}: {"node.tls", "receivers.web.http.tls"},
		{CA: "/ca"}:                     {"registries.r.tls", "sinks.hook.http.tls"},
		{Cert: "/client", Key: "/client.key", CA: "/ca"}: {"receiver.kafka.tls", "sinks.db.postgres"},
	}
	if diff := cmp.Diff(want, certificateTablesOf(&file.Config)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

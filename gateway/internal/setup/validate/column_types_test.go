package validate_test

import (
	"testing"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/sinks/kinds"
)

func TestOnlyTheMappingsOwnColumnsGetAWarningAboutTheirType(t *testing.T) {
	const start = `node.dataDir = "/data"
receiver.kafka = { brokers = ["127.0.0.1:1"], topics = ["t"] }
registries.r.urls = ["http://127.0.0.1:1"]
[sinks.s]
mapping = { schema = { subject = "t-value", version = 1 }, columns = [{ name = "own", value = "json(key)" }] }
`
	for _, kind := range []string{
		`postgres = { dsn = "postgres://127.0.0.1:1/db", table = "t", mode = "upsert", key = ["id"] }`,
		`iceberg = { catalog = "http://127.0.0.1:1", table = "n.t", mode = "upsert", key = ["id"] }`,
		`file = { dir = "/out", format = "parquet" }`,
	} {
		file, err := config.Parse("forebay.toml", []byte(start+kind), config.BuiltIn(kinds.All()...))
		if err != nil {
			t.Fatal(err)
		}
		if warnings := sinkbuild.Warnings(file); len(warnings) != 1 {
			t.Errorf("%s has the warnings %q", kind, warnings)
		}
	}
}

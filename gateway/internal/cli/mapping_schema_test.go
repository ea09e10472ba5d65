package cli

import (
	"encoding/base64"
	"fmt"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	rt "forebay/sinks/registry/registrytest"
)

// Each kind of sink that has columns takes them from a schema, with values that fit its types.
func TestMappingTestAsksTheRegistry(t *testing.T) {
	registry, dir := new(rt.Registry), t.TempDir()
	server := httptest.NewServer(registry)
	defer server.Close()
	shop := rt.NewShop(t, registry.Add)
	for _, c := range []struct {
		table string
		value []byte
		want  string
	}{
		{`sqlite = { path = "a.db", table = "t", mode = "upsert", key = ["id"] }`, shop.OrderV1, `{"id":1,"price":"-0.05","at":"2024-02-29T12:00:00.000001Z","note":"old"`},
		{`mysql = { dsn = "u@tcp(127.0.0.1:1)/d", table = "t" }`, shop.OrderV2, `"at":"1969-12-31T23:59:59.999999Z"`},
		{`file = { dir = "out", format = "parquet", path = "day={column.due}" }`, shop.OrderV2, `price=12345678901234567890.10 at=1969-12-31T23:59:59.999999Z`},
		{`file = { dir = "out", format = "csv" }`, shop.OrderV1, "id,price,at,note,address,due,token,seal"},
		{`file = { dir = "out", format = "csv" }`, rt.Frame(99), "line 1: the sink would be unable to continue: schema registry r does not have schema ID 99"},
		{`sqlite = { path = "a.db", table = "t", mode = "upsert", key = ["di"] }`, nil, `the sink's settings do not match the columns of the schema`},
		{`kafka = { brokers = ["127.0.0.1:1"], topic = "u" }`, nil, `"mapping.schema"`},
	} {
		text := fmt.Sprintf(`node.dataDir = "data"
receiver.kafka = { brokers = ["127.0.0.1:1"], topics = ["t"] }
registries.r.urls = [%q]
[sinks.s]
mapping.schema = { subject = "orders", version = 2 }
%s`, server.URL, c.table)
		if err := os.WriteFile(filepath.Join(dir, "a.toml"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		cmd := exec.CommandContext(t.Context(), "forebay", "mapping", "test", "-c", "a.toml", "--sink", "s", "--base64")
		cmd.Dir, cmd.Stdin = dir, strings.NewReader(base64.StdEncoding.EncodeToString(c.value)+"\n")
		if out, err := cmd.CombinedOutput(); !strings.Contains(string(out), c.want) {
			t.Errorf("%s: %v\n%s\nwant %s", c.table, err, out, c.want)
		}
	}
}

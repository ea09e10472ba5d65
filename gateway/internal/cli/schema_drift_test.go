package cli

import (
	"encoding/base64"
	"fmt"
	"maps"
	"net/http/httptest"
	"strings"
	"testing"

	rt "forebay/sinks/registry/registrytest"
)

// Each sink has the columns of version 1, and receives a record of version 2.
func TestAFieldThatThePinnedVersionLacksIsKeptOrReported(t *testing.T) {
	t.Parallel()
	d, registry := auditHarness{newHarness(t)}, new(rt.Registry)
	shop := rt.NewShop(t, registry.Add)
	server := httptest.NewServer(registry)
	t.Cleanup(server.Close)
	const upsert = `mode = "upsert", key = ["k"], deleteOnNil = true`
	text := fmt.Sprintf("[registries.r]\nurls = [%q]\n", server.URL)
	for name, rest := range map[string]string{"lost": "", "kept": `mapping.rest = "_rest"`} {
		for kind, table := range map[string]string{
			"Rows":    `sqlite = { path = "DIR/out.db", table = "NAME", ` + upsert + ` }`,
			"Parquet": `file = { dir = "DIR/NAME", format = "parquet" }`,
			"CSV":     `file = { dir = "DIR/NAME", format = "csv" }`,
		} {
			if strings.HasPrefix(table, "file") {
				table = "mapping.when = 'value != nil'\n" + table
			}
			text += strings.ReplaceAll(`[sinks.NAME]
mapping.schema = { subject = "orders", version = 1 }
mapping.columns = [{ name = "k", value = "key" }, { name = "id", type = "int" }]
`+rest+"\n"+table+"\n", "NAME", name+kind)
		}
	}
	text = d.inDir(text)
	stop := d.run(text)
	v1, v2 := string(shop.OrderV1), string(shop.OrderV2)
	d.keyed("old", v1, "new", v1, "new", v2, "gone", v2, "gone", "")
	d.says(0, "", `clicks: equal, 5 `)
	for _, kind := range []string{"Rows", "Parquet", "CSV"} {
		d.proves("--sink kept" + kind)
		d.says(exitUnproved, "--strict --wait 2m --sink lost"+kind, `\["due" "seal" "token"\]`, `\(fields that are not stored\)`)
	}
	want := map[string]string{"old": "none", "new": `{"due":"2024-03-01","token":"123e4567-e89b-12d3-a456-426614174000","seal":"AAE="}`}
	if got := d.table(d.path("out.db"), "SELECT k, coalesce(_rest, 'none') FROM keptRows"); !maps.Equal(got, want) {
		t.Errorf("the table has %v", got)
	}

	stop()
	d.move()
	d.run(text)
	awaitWarnings := func(want int) {
		t.Helper()
		d.await(fmt.Sprint(want, " warnings"), func() bool {
			out, _, _ := d.command("status")
			return strings.Count(out, `unstored field "due"`) == want
		})
	}
	awaitWarnings(3)
	d.await("the metric", func() bool {
		return strings.Contains(d.get("/metrics"), `forebay_sink_unstored_fields{lane="0",sink="lostCSV"} 3`)
	})
	d.configure(strings.ReplaceAll(text, "[sinks.lostCSV]", "[sinks.lostCSV]\nmapping.rest = '_rest'"))
	d.order("config reload")
	awaitWarnings(2)
}

func TestAPreviewShowsTheRestOfASchema(t *testing.T) {
	e, registry := newExtended(t), new(rt.Registry)
	shop := rt.NewShop(t, registry.Add)
	server := httptest.NewServer(registry)
	t.Cleanup(server.Close)
	for _, table := range []string{
		`sqlite = { path = "DIR/out.db", table = "t", types = { _rest = "TEXT" } }`,
		`file = { dir = "DIR/out", format = "parquet" }`,
		`file = { dir = "DIR/out", format = "csv" }`,
		`iceberg = { catalog = "http://127.0.0.1:1", table = "a.t" }`,
		`clickhouse = { url = "http://127.0.0.1:1", table = "t" }`,
		`opensearch = { url = "http://127.0.0.1:1", index = "t" }`,
	} {
		e.configure(fmt.Sprintf("registries.r.urls = [%q]\n", server.URL) + sinkWithSchema("a", `mapping.rest = "_rest"
mapping.columns = [{ name = "id", type = "int" }]
`+strings.ReplaceAll(table, "DIR", t.TempDir())))
		code, out, said := forebay(t, base64.StdEncoding.EncodeToString(shop.OrderV2)+"\n", "mapping", "test", "--base64", "--sink", "a", "-c", e.file)
		if code != exitOK || strings.Count(out, "123e4567") != 1 || !strings.Contains(out, "_rest") {
			t.Errorf("%s ended with %d:\n%s%s", table, code, out, said)
		}
	}
}

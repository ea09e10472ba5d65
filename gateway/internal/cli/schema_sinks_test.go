package cli

import (
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"forebay/sinks"
	rt "forebay/sinks/registry/registrytest"
)

// shopRegistry starts a schema registry, and returns its line of a configuration.
func shopRegistry(t *testing.T) string {
	t.Helper()
	registry := new(rt.Registry)
	rt.NewShop(t, registry.Add)
	server := httptest.NewServer(registry)
	t.Cleanup(server.Close)
	return fmt.Sprintf("registries.r.urls = [%q]\n", server.URL)
}

func sinkWithSchema(name, more string) string {
	return fmt.Sprintf("[sinks.%s]\nmapping.schema = { subject = \"orders\", version = 1 }\n%s\n", name, more)
}

func TestASinkWithASchemaWarnsOfItsOwnColumnsOnly(t *testing.T) {
	e, registry := newExtended(t), shopRegistry(t)
	for _, table := range []string{
		fmt.Sprintf(`file = { dir = %q, format = "parquet", path = "by_id={column.id}" }`, t.TempDir()),
		`postgres = { dsn = "postgres://u@127.0.0.1:1/d", table = "t", mode = "upsert", key = ["id"] }`,
	} {
		e.configure(registry + sinkWithSchema("a", table+`
mapping.columns = [{ name = "sure", value = "offset" }, { name = "vague", value = "decode(value).id" }]`))
		if said := e.says("validate -c FILE", exitOK, `column "vague"`); strings.Count(said, "warning:") != 1 {
			t.Errorf("want one warning:\n%s", said)
		}
		if _, said := e.command("mapping test -c FILE --sink a"); strings.Count(said, "warning:") != 1 {
			t.Errorf("want one warning:\n%s", said)
		}
	}
}

func TestASinkWithASchemaIsInspected(t *testing.T) {
	e, dir := newExtended(t), t.TempDir()
	e.configure(shopRegistry(t) + sinkWithSchema("a", fmt.Sprintf(`file = { dir = %q, format = "csv" }`, dir)))
	e.says("validate -c FILE", exitOK, "is valid")
	if err := os.WriteFile(filepath.Join(dir, "batch-0-00000000000000000007.csv"), []byte("id\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	e.says("validate -c FILE", exitBadConfig, sinks.ErrForeign.Error())
}

// Neither a start nor a reload opens the stand-in. The real sink learns what the gateway reads.
func TestASinkWithASchemaIsOpenedWithItsColumnsAndItsGuard(t *testing.T) {
	e := newExtended(t)
	text := shopRegistry(t) + sinkWithSchema("a", `spy.box = "a"`)
	e.configure(text)
	e.start()
	e.awaitOpened("a")
	e.configure(text + sinkWithSchema("b", `spy.box = "b"`))
	e.says("config reload -c FILE", exitOK, "sinks.b")
	e.awaitOpened("b")
	for opening := range e.opened.Range {
		if o := opening.(spyOpening); o.columns != "id price at remark address" || !o.guarded {
			t.Errorf("opened: %+v", o)
		}
	}
}

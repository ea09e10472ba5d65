package cli

import (
	"bytes"
	"strings"
	"testing"
)

func TestValidateWarnsOfMergedTables(t *testing.T) {
	t.Parallel()
	h := newCopyHarness(t, postgresSource(t), "items", "carts")
	h.configureCopy("", "")
	h.edit("{source.table}", "items")
	h.must(h.update("items", 1, 0))
	h.must(h.update("carts", 1, 0))
	h.await("the warning", func() bool {
		var out bytes.Buffer
		(&program{out: &out, err: &out}).run(t.Context(), []string{"validate", "--connect", "-c", h.path("forebay.toml")})
		return strings.Contains(out.String(), `table "items": receives the change events of two source tables`)
	})
}

package internal_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// maxOptionalParts must not rise. A new part of the sink contract replaces an old one.
const maxOptionalParts = 32

// adaptedParts are released interfaces that an adapter turns into a part which has replaced them.
var adaptedParts = []string{"sinks.Notifier", "sinks.UnstoredCounter"}

var partRow = regexp.MustCompile("(?m)^\\| (?:delivery|ownership|repair|read-back|diagnostics) \\| `([\\w.]+)` \\|")

func TestOptionalPartsAreListedAndDoNotGrow(t *testing.T) {
	design, err := os.ReadFile("../sinks/DESIGN.md")
	if err != nil {
		t.Fatal(err)
	}
	var listed []string
	for _, row := range partRow.FindAllStringSubmatch(string(design), -1) {
		listed = append(listed, row[1])
	}
	slices.Sort(listed)

	asserted := assertedParts(t)
	if diff := cmp.Diff(listed, asserted); diff != "" {
		t.Errorf("sinks/DESIGN.md (-) and the gateway (+) have different optional parts:\n%s", diff)
	}
	if len(asserted) > maxOptionalParts {
		t.Errorf("the sink contract has %d optional parts, and the limit is %d: extend or replace an existing part", len(asserted), maxOptionalParts)
	}
}

// assertedParts lists the types that the gateway asserts of a sink or of its settings, in order.
func assertedParts(t *testing.T) []string {
	t.Helper()
	parts := map[string]bool{}
	err := filepath.WalkDir("../gateway", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for node := range ast.Preorder(file) {
			assertion, ok := node.(*ast.TypeAssertExpr)
			if !ok || assertion.Type == nil {
				continue
			}
			operand, part := types.ExprString(assertion.X), types.ExprString(assertion.Type)
			if operand != "sink" && !strings.HasSuffix(operand, ".Settings()") {
				continue
			}
			if !strings.Contains(part, ".") {
				part = file.Name.Name + "." + part
			}
			if !slices.Contains(adaptedParts, part) {
				parts[part] = true
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return slices.Sorted(maps.Keys(parts))
}

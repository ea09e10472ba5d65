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
const maxOptionalParts = 34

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

// assertedParts lists the optional parts that product code looks for with a type assertion, in order.
func assertedParts(t *testing.T) []string {
	t.Helper()
	parts := map[string]bool{}
	err := filepath.WalkDir("..", func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && path != ".." && hasNoProductCode(entry.Name()) {
			return fs.SkipDir
		}
		if filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
			return nil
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
			part := types.ExprString(assertion.Type)
			if !strings.Contains(part, ".") {
				part = file.Name.Name + "." + part
			}
			if isOptionalPart(path, types.ExprString(assertion.X), part) {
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

// hasNoProductCode reports whether a directory is hidden or only supports tests, as sinktest does.
func hasNoProductCode(dir string) bool {
	return strings.HasPrefix(dir, ".") || strings.HasSuffix(dir, "test") || dir == "testdata"
}

// isOptionalPart reports whether an assertion in a file counts toward the limit. An interface of
// package readback counts wherever it is asserted. Any other type counts if the gateway asserts it
// of a sink or of its settings.
func isOptionalPart(path, operand, part string) bool {
	if strings.HasPrefix(part, "readback.") {
		return true
	}
	if !strings.HasPrefix(filepath.ToSlash(path), "../gateway/") || slices.Contains(adaptedParts, part) {
		return false
	}
	return operand == "sink" || strings.HasSuffix(operand, ".Settings()")
}

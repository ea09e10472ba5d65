package internal_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestMixedConditionsHaveParentheses checks every Go file of the project, including tests and files
// for other platforms. None of golangci-lint's linters has this rule.
func TestMixedConditionsHaveParentheses(t *testing.T) {
	positions := token.NewFileSet()
	err := filepath.WalkDir("..", func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if hidden := path != ".." && strings.HasPrefix(entry.Name(), "."); hidden && entry.IsDir() {
			return filepath.SkipDir
		}
		if entry.IsDir() || filepath.Ext(path) != ".go" {
			return nil
		}
		file, err := parser.ParseFile(positions, path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for _, at := range bareConjunctions(file) {
			t.Errorf("%s mixes && and ||: add parentheses, or give this part a name", positions.Position(at))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestBareConjunctionsAreFound(t *testing.T) {
	const source = `package p
		var _ = a && b || c
		var _ = a || b && c
		var _ = a || (b && c)
		var _ = (a || b) && c
		var _ = a || f(b && c)
		var _ = a && (b || c && d)`
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, "", source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	var lines []int
	for _, at := range bareConjunctions(file) {
		lines = append(lines, positions.Position(at).Line)
	}
	if want := []int{2, 3, 7}; !slices.Equal(lines, want) {
		t.Errorf("found the lines %v, want %v", lines, want)
	}
}

// bareConjunctions returns the position of each && expression that is an operand of || and has no
// parentheses.
func bareConjunctions(file *ast.File) (found []token.Pos) {
	for node := range ast.Preorder(file) {
		or, ok := node.(*ast.BinaryExpr)
		if !ok || or.Op != token.LOR {
			continue
		}
		for _, operand := range []ast.Expr{or.X, or.Y} {
			if and, ok := operand.(*ast.BinaryExpr); ok && and.Op == token.LAND {
				found = append(found, and.Pos())
			}
		}
	}
	return found
}

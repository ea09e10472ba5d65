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

// releasedKinds lists the constants of package sinks that name a kind of column.
var releasedKinds = []string{
	"KindClock", "KindDate", "KindDecimal", "KindInterval", "KindLocal", "KindMicros", "KindMillis",
	"KindUint", "KindUUID",
}

// The linter reports a missing kind only in a switch or a map over colkind.Kind. A choice between
// the names of kinds would bypass it, and would silently mishandle a new kind.
func TestNoSwitchOrMapChoosesBetweenNamesOfKinds(t *testing.T) {
	positions := token.NewFileSet()
	err := filepath.WalkDir("..", func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if hidden := path != ".." && strings.HasPrefix(entry.Name(), "."); hidden && entry.IsDir() {
			return filepath.SkipDir
		}
		isProduct := filepath.Ext(path) == ".go" && !strings.HasSuffix(path, "_test.go")
		if entry.IsDir() || !isProduct {
			return nil
		}
		file, err := parser.ParseFile(positions, path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for _, at := range choicesByKindName(file) {
			t.Errorf("%s uses the name of a kind as a case or a key: choose by colkind.Of(name) instead",
				positions.Position(at))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestChoicesByKindNameAreFound(t *testing.T) {
	const source = `package sinks
		func f() {
			switch kind {
			case "int", sinks.KindUint:
			case KindDate:
			case colkind.Int32.Name():
			case typed.KindList, other.KindDate, colkind.Date, file.Name():
				return sinks.KindMicros
			}
			switch {
			case kind == sinks.KindMillis:
			}
			_ = map[string]int{sinks.KindUUID: 1}
			_ = map[int]string{1: sinks.KindUUID}
		}`
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, "", source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	var lines []int
	for _, at := range choicesByKindName(file) {
		lines = append(lines, positions.Position(at).Line)
	}
	if want := []int{4, 5, 6, 13}; !slices.Equal(lines, want) {
		t.Errorf("found the lines %v, want %v", lines, want)
	}
}

// choicesByKindName returns the position of each name of a kind that is the value of a case or a key
// in a literal.
func choicesByKindName(file *ast.File) (found []token.Pos) {
	for node := range ast.Preorder(file) {
		var choices []ast.Expr
		switch node := node.(type) {
		case *ast.CaseClause:
			choices = node.List
		case *ast.KeyValueExpr:
			choices = []ast.Expr{node.Key}
		}
		for _, choice := range choices {
			if isKindName(choice, file.Name.Name) {
				found = append(found, choice.Pos())
			}
		}
	}
	return found
}

// isKindName reports whether an expression in package pkg is one of the releasedKinds, or a call
// such as colkind.Int.Name().
func isKindName(e ast.Expr, pkg string) bool {
	switch e := e.(type) {
	case *ast.Ident:
		return pkg == "sinks" && slices.Contains(releasedKinds, e.Name)
	case *ast.SelectorExpr:
		return isMemberOf(e, "sinks") && slices.Contains(releasedKinds, e.Sel.Name)
	case *ast.CallExpr:
		method, ok := e.Fun.(*ast.SelectorExpr)
		return ok && method.Sel.Name == "Name" && isMemberOf(method.X, "colkind")
	}
	return false
}

// isMemberOf reports whether an expression has the form pkg.Name.
func isMemberOf(e ast.Expr, pkg string) bool {
	member, ok := e.(*ast.SelectorExpr)
	if !ok {
		return false
	}
	qualifier, ok := member.X.(*ast.Ident)
	return ok && qualifier.Name == pkg
}

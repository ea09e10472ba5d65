package internal_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
)

// A package or a type under sinks/ that exceeds one of these limits has more than one job.
const (
	maxLinesOfASinkPackage = 6000
	maxMethodsOfASinkType  = 80
)

// The test reads the source files, so it also covers those for other platforms.
func TestSinkPackagesAndTypesStaySmall(t *testing.T) {
	positions := token.NewFileSet()
	packages := map[string][]*ast.File{}
	err := filepath.WalkDir("../sinks", func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && entry.Name() == "testdata" {
			return filepath.SkipDir
		}
		if filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
			return nil
		}
		file, err := parser.ParseFile(positions, path, nil, parser.SkipObjectResolution)
		dir := strings.TrimPrefix(filepath.Dir(path), "../")
		packages[dir] = append(packages[dir], file)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for dir, files := range packages {
		lines := 0
		for _, file := range files {
			lines += positions.File(file.Pos()).LineCount()
		}
		if lines > maxLinesOfASinkPackage {
			t.Errorf("%s has %d lines, and the limit is %d: move a part into an internal package",
				dir, lines, maxLinesOfASinkPackage)
		}
		for name, methods := range countMethods(files) {
			if methods > maxMethodsOfASinkType {
				t.Errorf("%s.%s has %d methods, and the limit is %d: split the type", dir, name, methods, maxMethodsOfASinkType)
			}
		}
	}
}

// countMethods counts the methods that the files of one package declare, by the name of their type.
func countMethods(files []*ast.File) map[string]int {
	counts := map[string]int{}
	for _, file := range files {
		for _, declaration := range file.Decls {
			if function, ok := declaration.(*ast.FuncDecl); ok && function.Recv != nil {
				counts[localTypeName(function.Recv.List[0].Type)]++
			}
		}
	}
	return counts
}

// localTypeName returns the name of a type without its pointer and type arguments.
func localTypeName(t ast.Expr) string {
	switch t := t.(type) {
	case *ast.Ident:
		return t.Name
	case *ast.StarExpr:
		return localTypeName(t.X)
	case *ast.IndexExpr:
		return localTypeName(t.X)
	case *ast.IndexListExpr:
		return localTypeName(t.X)
	}
	return ""
}

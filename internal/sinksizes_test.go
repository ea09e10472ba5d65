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
		declared := indexTypes(files)
		for name := range declared.specs {
			if methods := declared.countMethods(name); methods > maxMethodsOfASinkType {
				t.Errorf("%s.%s has %d methods including promoted ones, and the limit is %d: split the type",
					dir, name, methods, maxMethodsOfASinkType)
			}
		}
	}
}

func TestPromotedMethodsAreCounted(t *testing.T) {
	const source = `package p
		type outer struct { *inner[int]; named other; io.Closer }
		type inner[T any] struct { alias; *outer }
		type alias = part
		type part interface { c(); base }
		type base interface { d() }
		type other struct{}
		func (*outer) a() {}
		func (inner[T]) a() {}
		func (*inner[T]) b() {}
		func (other) e() {}`
	file, err := parser.ParseFile(token.NewFileSet(), "", source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	declared := indexTypes([]*ast.File{file})
	for name, want := range map[string]int{"outer": 4, "part": 2, "other": 1} {
		if got := declared.countMethods(name); got != want {
			t.Errorf("%s has %d methods, want %d", name, got, want)
		}
	}
}

// typeIndex holds the types of one package and the methods that are declared on them, by type name.
type typeIndex struct {
	specs   map[string]*ast.TypeSpec
	methods map[string][]string
}

func indexTypes(files []*ast.File) typeIndex {
	index := typeIndex{specs: map[string]*ast.TypeSpec{}, methods: map[string][]string{}}
	for _, file := range files {
		ast.Inspect(file, func(node ast.Node) bool {
			if spec, ok := node.(*ast.TypeSpec); ok {
				index.specs[spec.Name.Name] = spec
			}
			function, isFunction := node.(*ast.FuncDecl)
			if isFunction && function.Recv != nil {
				receiver := localTypeName(function.Recv.List[0].Type)
				index.methods[receiver] = append(index.methods[receiver], function.Name.Name)
			}
			return !isFunction // a type that is local to a function cannot declare methods
		})
	}
	return index
}

// countMethods counts the methods of a type, including those that are promoted from embedded types of
// the same package. A method that overrides a promoted one counts once.
func (x typeIndex) countMethods(name string) int {
	methods := map[string]bool{}
	visited := map[string]bool{}
	for pending := []string{name}; len(pending) > 0; pending = pending[1:] {
		spec := x.specs[pending[0]]
		if spec == nil || visited[pending[0]] {
			continue
		}
		visited[pending[0]] = true
		for _, method := range x.methods[pending[0]] {
			methods[method] = true
		}
		if spec.Assign.IsValid() {
			pending = append(pending, localTypeName(spec.Type))
		}
		switch t := spec.Type.(type) {
		case *ast.StructType:
			pending = append(pending, embeddedTypeNames(t.Fields)...)
		case *ast.InterfaceType:
			pending = append(pending, embeddedTypeNames(t.Methods)...)
			for _, method := range t.Methods.List {
				if len(method.Names) > 0 {
					methods[method.Names[0].Name] = true
				}
			}
		}
	}
	return len(methods)
}

func embeddedTypeNames(fields *ast.FieldList) (names []string) {
	for _, field := range fields.List {
		if len(field.Names) == 0 {
			names = append(names, localTypeName(field.Type))
		}
	}
	return names
}

// localTypeName returns the name of a type without its pointer and type arguments. It returns "" for
// a type of another package.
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

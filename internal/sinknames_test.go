package internal_test

import (
	"bytes"
	"encoding/json"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// compiledPackage is what `go list` says of a package.
type compiledPackage struct {
	ImportPath, Dir, Export string
	GoFiles, Imports        []string
}

// compilePackages returns some packages with all that they import, and an importer for them.
func compilePackages(t *testing.T, paths ...string) (map[string]compiledPackage, types.Importer) {
	t.Helper()
	args := append([]string{"list", "-deps", "-export", "-json=ImportPath,Dir,Export,GoFiles,Imports"}, paths...)
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]compiledPackage{}
	for list := json.NewDecoder(bytes.NewReader(out)); list.More(); {
		var p compiledPackage
		if err := list.Decode(&p); err != nil {
			t.Fatal(err)
		}
		all[p.ImportPath] = p
	}
	open := func(path string) (io.ReadCloser, error) { return os.Open(all[path].Export) }
	return all, importer.ForCompiler(token.NewFileSet(), "gc", open)
}

// exportedBy returns the exported names of a package.
func exportedBy(t *testing.T, from types.Importer, path string) (all []types.Object) {
	t.Helper()
	p, err := from.Import(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range p.Scope().Names() {
		if token.IsExported(name) {
			all = append(all, p.Scope().Lookup(name))
		}
	}
	return all
}

func TestAnotherModuleCanNameEveryTypeOfTheSinkContract(t *testing.T) {
	paths := []string{"forebay/sinks", "forebay/sinks/sinktest", "forebay/gateway"}
	_, from := compilePackages(t, paths...)
	aliased, reached := map[types.Type]bool{}, reachedTypes{}
	for _, path := range paths {
		for _, o := range exportedBy(t, from, path) {
			reached.member(path, o)
			if name, ok := o.(*types.TypeName); ok && name.IsAlias() {
				aliased[types.Unalias(o.Type())] = true
			}
		}
	}
	hidden := 0
	for named, way := range reached {
		if o := named.Obj(); !o.Exported() || strings.Contains(o.Pkg().Path()+"/", "/internal/") {
			hidden++
			if !aliased[named] {
				t.Errorf("%s leads to %s: give it an alias in sinks/names.go", way, named)
			}
		}
	}
	if hidden == 0 {
		t.Error("no internal type was reached")
	}
}

// reachedTypes holds the types of this module that a caller can meet, each with one way to it.
type reachedTypes map[*types.Named]string

func (r reachedTypes) member(way string, o types.Object) {
	if field, ok := o.(*types.Var); o.Exported() || (ok && field.Embedded()) {
		r.add(way+"."+o.Name(), o.Type())
	}
}

func (r reachedTypes) add(way string, t types.Type) {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		for argument := range t.TypeArgs().Types() {
			r.add(way, argument)
		}
		if p := t.Obj().Pkg(); p == nil || !strings.HasPrefix(p.Path(), "forebay/") || r[t] != "" {
			return
		}
		r[t] = way
		r.add(way, t.Underlying())
		for method := range t.Methods() {
			r.member(way, method)
		}
	case *types.Struct:
		for field := range t.Fields() {
			r.member(way, field)
		}
	case *types.Interface:
		for method := range t.Methods() {
			r.member(way, method)
		}
	case *types.Signature:
		r.add(way, t.Params())
		r.add(way, t.Results())
	case *types.Tuple:
		for v := range t.Variables() {
			r.add(way, v.Type())
		}
	case *types.Map:
		r.add(way, t.Key())
		r.add(way, t.Elem())
	case interface{ Elem() types.Type }:
		r.add(way, t.Elem())
	}
}

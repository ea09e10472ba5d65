package internal_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const sinkbuild = "forebay/gateway/internal/delivery/sinkbuild"

// Callers find an optional interface by a type assertion, which does not see through a wrapper.
// So no Sink, Mapper or Settings may hold another of unknown type. If the inner type is known,
// the outer must have its optional interfaces. The adapter for the batcher is no sinks.Sink, and
// must have each interface that the batcher shares with package sinks.
//
// sinkbuild.Sink lists those interfaces instead. So the rest of the gateway may assert none.
func TestNoWrapperHidesAnOptionalInterface(t *testing.T) {
	packages, from := compilePackages(t, "forebay/gateway")
	contract, batcher := interfacesOf(t, from, "forebay/sinks"), interfacesOf(t, from, "forebay/batcher")
	adapters := 0
	for _, outer := range declaredTypes(t, packages, from) {
		for _, role := range []string{"Sink", "Mapper", "Settings"} {
			if !implements(outer, contract[role]) || outer.String() == sinkbuild+".Sink" {
				continue
			}
			for _, inner := range heldBy(outer.Underlying(), contract[role], map[types.Type]bool{}) {
				if types.IsInterface(inner) {
					t.Errorf("%s wraps any %s, and hides its optional interfaces: pass on the value itself", outer, inner)
				}
				for name, part := range contract {
					if implements(inner, part) && !implements(outer, part) {
						t.Errorf("%s hides that %s is a sinks.%s", outer, inner, name)
					}
				}
			}
		}
		if !implements(outer, batcher["Sink"]) || implements(outer, contract["Sink"]) {
			continue
		}
		adapters++
		for name, asked := range batcher {
			for _, part := range contract {
				if types.Implements(part, asked) && !implements(outer, asked) {
					t.Errorf("%s does not pass on batcher.%s", outer, name)
				}
			}
		}
	}
	if adapters == 0 {
		t.Error("the adapter for the batcher was not found")
	}
}

func implements(t types.Type, i *types.Interface) bool {
	return types.Implements(t, i) || types.Implements(types.NewPointer(t), i)
}

func interfacesOf(t *testing.T, from types.Importer, path string) map[string]*types.Interface {
	t.Helper()
	all := map[string]*types.Interface{}
	for _, o := range exportedBy(t, from, path) {
		if _, isType := o.(*types.TypeName); isType && types.IsInterface(o.Type()) {
			all[o.Name()] = o.Type().Underlying().(*types.Interface)
		}
	}
	return all
}

// heldBy returns the implementations of role that t is, or that its fields lead to.
func heldBy(t types.Type, role *types.Interface, seen map[types.Type]bool) (held []types.Type) {
	if seen[t] {
		return nil
	}
	seen[t] = true
	if _, named := types.Unalias(t).(*types.Named); named && implements(t, role) {
		return []types.Type{t}
	}
	switch t := t.Underlying().(type) {
	case *types.Struct:
		for field := range t.Fields() {
			held = append(held, heldBy(field.Type(), role, seen)...)
		}
	case interface{ Elem() types.Type }:
		return heldBy(t.Elem(), role, seen)
	}
	return held
}

// declaredTypes returns the concrete types of the packages that import sinks. It includes those
// within functions, and literals of structs without a name.
func declaredTypes(t *testing.T, packages map[string]compiledPackage, from types.Importer) (all []types.Type) {
	t.Helper()
	info := &types.Info{Defs: map[*ast.Ident]types.Object{}, Types: map[ast.Expr]types.TypeAndValue{}}
	for path, p := range packages {
		if !slices.Contains(p.Imports, "forebay/sinks") {
			continue
		}
		positions := token.NewFileSet()
		var files []*ast.File
		for _, name := range p.GoFiles {
			file, err := parser.ParseFile(positions, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			files = append(files, file)
		}
		if _, err := (&types.Config{Importer: from}).Check(path, positions, files, info); err != nil {
			t.Fatal(err)
		}
		if strings.HasPrefix(path, "forebay/gateway") && path != sinkbuild {
			refuseAssertions(t, positions, files, info)
		}
	}
	for _, o := range info.Defs {
		if _, isType := o.(*types.TypeName); isType && !types.IsInterface(o.Type()) {
			all = append(all, o.Type())
		}
	}
	for expression, is := range info.Types {
		_, literal := expression.(*ast.CompositeLit)
		if _, unnamed := is.Type.(*types.Struct); literal && unnamed {
			all = append(all, is.Type)
		}
	}
	return all
}

func refuseAssertions(t *testing.T, positions *token.FileSet, files []*ast.File, info *types.Info) {
	t.Helper()
	for _, file := range files {
		for node := range ast.Preorder(file) {
			if a, ok := node.(*ast.TypeAssertExpr); ok && info.TypeOf(a.X).String() == "forebay/sinks.Sink" {
				t.Errorf("%s asserts the type of a sink: use a group of sinkbuild.Sink", positions.Position(a.Pos()))
			}
		}
	}
}

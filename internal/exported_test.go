package internal_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// maxExportedNames must not rise, because no later release may remove a name that users can import.
// New code belongs in an internal package.
const maxExportedNames = 4644

func TestExportedNamesDoNotGrow(t *testing.T) {
	paths := importablePackages(t)
	_, from := compilePackages(t, paths...)
	counter := nameCounter{seen: map[*types.Named]bool{}}
	for _, path := range paths {
		before := counter.names
		counter.add(exportedBy(t, from, path))
		t.Logf("%5d in %s and the types that it is the first to expose", counter.names-before, path)
	}
	if counter.names > maxExportedNames {
		t.Errorf("the importable packages export %d names, and the limit is %d: "+
			"unexport the new names, or move them into an internal package", counter.names, maxExportedNames)
	}
}

func TestExportedNamesAreCountedAsUsersSeeThem(t *testing.T) {
	for source, want := range map[string]int{
		`const A, b = 1, 2; var C int; func D() {}`:                          3,
		`type T struct{ F, g int }; func (*T) M() {}; func (T) m() {}`:       3,
		`type T = t; type t struct{ F int }; func (*t) M() {}`:               3,
		`type T struct{ *part }; type part struct{ F int }; func (part) M()`: 3,
		`type T interface{ part; m() }; type part interface{ M() }`:          2,
		`func F() map[int][]*t; type t struct{ Next *t; G struct{ H int } }`: 4,
		`type T[E any] struct{ F E }; var V T[t]; type t struct{ G int }`:    4,
		`type T struct{ F int; G int "since:\"0.7\"" }`:                      2,
		`type T struct{ hidden t }; type t struct{ F int }`:                  1,
	} {
		positions := token.NewFileSet()
		file, err := parser.ParseFile(positions, "", "package p; "+source, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		checker := types.Config{IgnoreFuncBodies: true}
		pkg, err := checker.Check("forebay/p", positions, []*ast.File{file}, nil)
		if err != nil {
			t.Fatal(err)
		}
		counter := nameCounter{seen: map[*types.Named]bool{}}
		for _, name := range pkg.Scope().Names() {
			counter.add([]types.Object{pkg.Scope().Lookup(name)})
		}
		if counter.names != want {
			t.Errorf("counted %d names, want %d, in: %s", counter.names, want, source)
		}
	}
}

// importablePackages lists the packages that another module can import.
func importablePackages(t *testing.T) (paths []string) {
	t.Helper()
	libraries := list(t, `{{if and .GoFiles (ne .Name "main")}}{{.ImportPath}}{{end}}`, "forebay/...")
	for _, pkg := range slices.Sorted(maps.Keys(libraries)) {
		isLibrary := len(libraries[pkg]) > 0
		if isLibrary && !strings.Contains("/"+pkg+"/", "/internal/") {
			paths = append(paths, "forebay/"+pkg)
		}
	}
	return paths
}

// nameCounter counts exported names, together with the exported fields and methods of every type
// that those names expose.
//
// The members of a type are counted once, whichever package declares the type and however many
// aliases it has, and they include promoted members. The count therefore stays the same if a type
// moves behind an alias, or is split into unexported parts that it embeds. Members that another
// module declares are not counted, so that upgrading Go or a dependency cannot change the count.
type nameCounter struct {
	names int
	seen  map[*types.Named]bool
}

func (c *nameCounter) add(objects []types.Object) {
	for _, o := range objects {
		if o.Exported() && declaredByForebay(o) {
			c.names++
			c.addType(o.Type())
		}
	}
}

func (c *nameCounter) addType(t types.Type) {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		c.addNamed(t)
	case *types.Struct, *types.Interface:
		c.add(membersOf(t))
	case *types.Signature:
		c.addType(t.Params())
		c.addType(t.Results())
	case *types.Tuple:
		for v := range t.Variables() {
			c.addType(v.Type())
		}
	case *types.Map:
		c.addType(t.Key())
		c.addType(t.Elem())
	case interface{ Elem() types.Type }:
		c.addType(t.Elem())
	}
}

func (c *nameCounter) addNamed(t *types.Named) {
	for argument := range t.TypeArgs().Types() {
		c.addType(argument)
	}
	t = t.Origin()
	if c.seen[t] || !declaredByForebay(t.Obj()) {
		return
	}
	c.seen[t] = true
	c.add(membersOf(t))
	if _, isStruct := t.Underlying().(*types.Struct); !isStruct && !types.IsInterface(t) {
		c.addType(t.Underlying())
	}
}

func declaredByForebay(o types.Object) bool {
	return o.Pkg() != nil && strings.HasPrefix(o.Pkg().Path(), "forebay/")
}

// membersOf lists the methods and fields that a variable of this type has, including promoted ones.
func membersOf(t types.Type) (members []types.Object) {
	receiver := t
	if !types.IsInterface(t) {
		receiver = types.NewPointer(t)
	}
	for method := range types.NewMethodSet(receiver).Methods() {
		members = append(members, method.Obj())
	}
	for _, field := range fieldsWithin(t, map[*types.Struct]bool{}) {
		// A field of an embedded struct can be hidden by another member of the same name.
		if visible, _, _ := types.LookupFieldOrMethod(t, true, nil, field.Name()); visible == field {
			members = append(members, field)
		}
	}
	return members
}

// fieldsWithin lists the fields of a struct, and those of the structs that it embeds at any depth.
// It omits the fields of configuration keys that a release has added, because a key needs an
// exported field.
func fieldsWithin(t types.Type, seen map[*types.Struct]bool) (fields []*types.Var) {
	structure, isStruct := t.Underlying().(*types.Struct)
	if !isStruct || seen[structure] {
		return nil
	}
	seen[structure] = true
	for i := range structure.NumFields() {
		field := structure.Field(i)
		if isAddedKey := reflect.StructTag(structure.Tag(i)).Get("since") != ""; isAddedKey {
			continue
		}
		fields = append(fields, field)
		if !field.Embedded() {
			continue
		}
		embedded := field.Type()
		if pointer, ok := types.Unalias(embedded).(*types.Pointer); ok {
			embedded = pointer.Elem()
		}
		fields = append(fields, fieldsWithin(embedded, seen)...)
	}
	return fields
}

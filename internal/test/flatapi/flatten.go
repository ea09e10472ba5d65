package main

import (
	"fmt"
	"go/constant"
	"go/types"
	"regexp"
	"slices"
	"strings"
)

// flat collects the declarations of the one package.
type flat struct {
	strings.Builder
	reached []types.Object // the types that the declarations mention
}

func flatten(packages []*types.Package) string {
	f := new(flat)
	fmt.Fprintln(f, "package api")
	for _, p := range packages {
		for _, name := range p.Scope().Names() {
			if o := p.Scope().Lookup(name); o.Exported() {
				f.declareName(o)
			}
		}
	}
	for i := 0; i < len(f.reached); i++ { // it grows meanwhile
		f.declareType(f.reached[i])
	}
	return f.String()
}

var (
	punctuation = regexp.MustCompile(`\W`)
	qualified   = regexp.MustCompile(`«[^»]+»\.\w+`)
)

func ours(o types.Object) bool { return strings.HasPrefix(o.Pkg().Path()+"/", "forebay/") }

func identifier(o types.Object) string {
	name := punctuation.ReplaceAllString(o.Pkg().Path(), "_") + "__" + o.Name()
	if !ours(o) {
		return "Foreign_" + name
	}
	return name
}

// reach returns the identifier of a type, and has the type declared.
func (f *flat) reach(o types.Object) string {
	if !slices.Contains(f.reached, o) {
		f.reached = append(f.reached, o)
	}
	return identifier(o)
}

// spell returns a type as source text.
func (f *flat) spell(t types.Type) string {
	scopes := map[string]*types.Scope{}
	text := types.TypeString(t, func(p *types.Package) string {
		scopes["«"+p.Path()] = p.Scope()
		return "«" + p.Path() + "»"
	})
	text = strings.ReplaceAll(text, "#rv", "rv") // the compiler gives some results such names
	return qualified.ReplaceAllStringFunc(text, func(match string) string {
		path, name, _ := strings.Cut(match, "».")
		return f.reach(scopes[path].Lookup(name))
	})
}

func (f *flat) signature(o types.Object) string { return strings.TrimPrefix(f.spell(o.Type()), "func") }

// parameters returns "[K comparable,]" and "[K,]" for a generic type, and otherwise nothing.
func (f *flat) parameters(o types.Object) (declared, passed string) {
	for p := range o.Type().(interface{ TypeParams() *types.TypeParamList }).TypeParams().TypeParams() {
		declared += p.Obj().Name() + " " + f.spell(p.Constraint()) + ","
		passed += p.Obj().Name() + ","
	}
	if declared == "" {
		return "", ""
	}
	return "[" + declared + "]", "[" + passed + "]"
}

func (f *flat) declareName(o types.Object) {
	name := "F" + identifier(o)[1:]
	switch o := o.(type) {
	case *types.Const:
		kind, value := f.spell(o.Type()), o.Val().ExactString()
		if strings.HasPrefix(kind, "untyped ") {
			kind = ""
		}
		if o.Val().Kind() == constant.Float {
			value = "1.0*" + value // the exact form is a fraction of integers
		}
		fmt.Fprintf(f, "const %s %s = %s\n", name, kind, value)
	case *types.Var:
		fmt.Fprintf(f, "var %s %s\n", name, f.spell(o.Type()))
	case *types.Func:
		fmt.Fprintf(f, "func %s%s { panic(0) }\n", name, f.signature(o))
	case *types.TypeName:
		declared, passed := f.parameters(o)
		fmt.Fprintf(f, "type %s%s = %s%s\n", name, declared, f.reach(o), passed)
	}
}

func (f *flat) declareType(o types.Object) {
	name, t := identifier(o), o.Type()
	declared, passed := f.parameters(o)
	_, basic := t.Underlying().(*types.Basic)
	_, structure := t.Underlying().(*types.Struct)
	var body string
	switch {
	case types.Unalias(t) != t:
		fmt.Fprintf(f, "type %s%s = %s\n", name, declared, f.spell(types.Unalias(t)))
		return
	case !ours(o) && !basic:
		body = "interface{}"
	case types.IsInterface(t) && t.Underlying().(*types.Interface).IsMethodSet():
		body = "interface{" + f.interfaceMethods(t) + "}"
	case structure:
		// A promoted field can be selected, but a literal cannot set it.
		own, promoted := f.fields(t)
		fmt.Fprintf(f, "type promoted_%s%s struct{%s}\n", name, declared, promoted)
		body = "struct{" + own + "*promoted_" + name + passed + "}"
	default:
		body = f.spell(t.Underlying())
	}
	fmt.Fprintf(f, "type %s%s %s\n", name, declared, body)
	if ours(o) {
		f.declareMethods(t, name+passed)
	}
}

// interfaceMethods lists the exported methods. One method stands for all unexported ones.
func (f *flat) interfaceMethods(t types.Type) string {
	var exported, sealed string
	for m := range types.NewMethodSet(t).Methods() {
		if m.Obj().Exported() {
			exported += m.Obj().Name() + f.signature(m.Obj()) + ";"
		} else {
			sealed = "sealed()"
		}
	}
	return exported + sealed
}

// declareMethods declares the exported methods of a concrete type, also the promoted ones.
func (f *flat) declareMethods(t types.Type, receiver string) {
	ofValue := types.NewMethodSet(t)
	for m := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		if o, star := m.Obj(), "*"; o.Exported() {
			if ofValue.Lookup(nil, o.Name()) != nil {
				star = ""
			}
			fmt.Fprintf(f, "func (%s%s) %s%s { panic(0) }\n", star, receiver, o.Name(), f.signature(o))
		}
	}
}

// fields lists the exported fields of a struct. A blank field keeps it from becoming comparable.
func (f *flat) fields(t types.Type) (own, promoted string) {
	if !types.Comparable(t) {
		own = "_ func();"
	}
	for i, structs := 0, []*types.Struct{t.Underlying().(*types.Struct)}; i < len(structs); i++ {
		for field := range structs[i].Fields() {
			inner := field.Type().Underlying()
			if p, ok := inner.(*types.Pointer); ok {
				inner = p.Elem().Underlying()
			}
			if s, ok := inner.(*types.Struct); ok && field.Embedded() && !slices.Contains(structs, s) {
				structs = append(structs, s)
			}
			if visible, _, _ := types.LookupFieldOrMethod(t, true, nil, field.Name()); visible != field {
				continue
			}
			text := field.Name() + " " + f.spell(field.Type()) + ";"
			if i == 0 {
				own += text
			} else {
				promoted += text
			}
		}
	}
	return own, promoted
}

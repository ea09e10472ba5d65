package main

import (
	"cmp"
	"encoding"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"
)

// schemas derives JSON schemas from Go types.
type schemas struct {
	project fs.FS
	named   object
	types   map[string]reflect.Type
	// comments has the comments of "Type" and "Type.Field", by package.
	comments map[string]map[string]string
	problems []error
}

func (s *schemas) problem(format string, args ...any) {
	s.problems = append(s.problems, fmt.Errorf(format, args...))
}

// of returns the schema of what encoding/json writes for a type, if the value is not nil.
func (s *schemas) of(t reflect.Type) object {
	switch kind := t.Kind(); {
	case kind == reflect.Pointer:
		return s.of(t.Elem())
	case t == reflect.TypeFor[time.Time]():
		return object{"type": "string", "format": "date-time"}
	case kind == reflect.Interface, t.Implements(reflect.TypeFor[json.Marshaler]()):
		return object{}
	case kind == reflect.String, t.Implements(reflect.TypeFor[encoding.TextMarshaler]()):
		return object{"type": "string"}
	case kind == reflect.Bool:
		return object{"type": "boolean"}
	case kind >= reflect.Int && kind <= reflect.Int64:
		return object{"type": "integer", "format": "int64"}
	case kind >= reflect.Uint && kind <= reflect.Uint64:
		return object{"type": "integer", "format": "int64", "minimum": 0}
	case kind == reflect.Float32, kind == reflect.Float64:
		return object{"type": "number", "format": "double"}
	case t == reflect.TypeFor[[]byte]():
		return object{"type": "string", "contentEncoding": "base64"}
	case kind == reflect.Slice:
		return object{"type": "array", "items": s.orNull(t.Elem())}
	case kind == reflect.Array:
		return object{"type": "array", "items": s.orNull(t.Elem()), "minItems": t.Len(), "maxItems": t.Len()}
	case kind == reflect.Map:
		return object{"type": "object", "additionalProperties": s.orNull(t.Elem())}
	case t.Name() == "":
		return s.fields(t)
	}
	if other, known := s.types[t.Name()]; !known {
		s.types[t.Name()] = t
		s.named[t.Name()] = s.fields(t)
	} else if other != t {
		s.problem("%s and %s would have the same name in the OpenAPI file: rename one of them", t, other)
	}
	return object{"$ref": "#/components/schemas/" + t.Name()}
}

// orNull is like the method of, but also allows null if the type can be nil.
func (s *schemas) orNull(t reflect.Type) object {
	schema := s.of(t)
	switch kind, simple := schema["type"].(string); {
	case !slices.Contains([]reflect.Kind{reflect.Pointer, reflect.Slice, reflect.Map}, t.Kind()):
	case simple:
		schema["type"] = []string{kind, "null"}
	default:
		return object{"anyOf": []object{schema, {"type": "null"}}}
	}
	return schema
}

// fields returns the schema of a struct.
func (s *schemas) fields(t reflect.Type) object {
	properties, required := object{}, []string{}
	for _, f := range reflect.VisibleFields(t) {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		if !f.IsExported() || name == "-" || (f.Anonymous && name == "") {
			continue
		}
		name = cmp.Or(name, f.Name)
		schema := s.of(f.Type)
		if !strings.Contains(options, "omit") {
			schema, required = s.orNull(f.Type), append(required, name)
		}
		if text := s.comment(t, "."+f.Name); text != "" {
			schema["description"] = withJSONNames(text, t)
		}
		properties[name] = schema
	}
	schema := object{"type": "object", "properties": properties, "required": required}
	if text := s.comment(t, ""); text != "" {
		schema["description"] = withJSONNames(text, t)
	}
	return schema
}

// withJSONNames rewrites a comment for a reader who knows only the JSON. It replaces the Go name
// of each field of t that has another name there, apart from case.
func withJSONNames(comment string, t reflect.Type) string {
	for _, f := range reflect.VisibleFields(t) {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if name != "" && name != "-" && !strings.EqualFold(name, f.Name) {
			comment = regexp.MustCompile(`\b`+f.Name+`\b`).ReplaceAllLiteralString(comment, strings.ToUpper(name[:1])+name[1:])
		}
	}
	return comment
}

// comment returns the comment of a type, or of its ".Field", in one line.
func (s *schemas) comment(t reflect.Type, field string) string {
	dir, ours := strings.CutPrefix(t.PkgPath(), "forebay/")
	if ours && s.comments[dir] == nil {
		var err error
		if s.comments[dir], err = typeComments(s.project, dir); err != nil {
			s.problem("reading the comments of %s: %w", dir, err)
		}
	}
	return strings.Join(strings.Fields(s.comments[dir][t.Name()+field]), " ")
}

// typeComments reads the comments of a package's structs and their fields.
func typeComments(project fs.FS, dir string) (map[string]string, error) {
	comments := map[string]string{}
	names, err := fs.Glob(project, dir+"/*.go")
	if err != nil {
		return comments, err
	}
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		source, err := fs.ReadFile(project, name)
		if err != nil {
			return comments, err
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return comments, err
		}
		ast.PreorderStack(file, nil, func(n ast.Node, stack []ast.Node) bool {
			spec, ok := n.(*ast.TypeSpec)
			if !ok {
				return true
			}
			comments[spec.Name.Name] = cmp.Or(spec.Doc.Text(), stack[len(stack)-1].(*ast.GenDecl).Doc.Text())
			if fields, ok := spec.Type.(*ast.StructType); ok {
				for _, f := range fields.Fields.List {
					for _, field := range f.Names {
						comments[spec.Name.Name+"."+field.Name] = cmp.Or(f.Doc.Text(), f.Comment.Text())
					}
				}
			}
			return false
		})
	}
	return comments, nil
}

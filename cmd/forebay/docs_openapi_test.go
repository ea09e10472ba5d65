package main

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"forebay/internal/admin"
	"forebay/internal/node"
)

// object is a JSON object.
type object = map[string]any

// TestDocsGenerated derives the OpenAPI file and the configuration's schema.
func TestDocsGenerated(t *testing.T) {
	for name, document := range map[string]object{
		"internal/admin/openapi.json": deriveOpenAPI(t),
		"internal/config/schema.json": deriveConfigSchema(t),
	} {
		var text bytes.Buffer
		if err := outputJSON.write(&text, document, nil); err != nil {
			t.Fatal(err)
		}
		if *update {
			if err := os.WriteFile(filepath.Join(projectRoot, name), text.Bytes(), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if projectFile(t, name) != text.String() {
			t.Errorf("%s is out of date: run go test ./cmd/forebay -run TestDocsGenerated -update", name)
		}
	}
}

// apiRoutes is the table of routes, as a real node has it.
func apiRoutes() []admin.Route {
	return admin.Routes(admin.Options{Node: new(node.Node), Metrics: prometheus.NewRegistry()})
}

// TestDocsOpenAPIHasEveryRoute checks that every served route is in the table of routes.
func TestDocsOpenAPIHasEveryRoute(t *testing.T) {
	var described []string
	for _, route := range apiRoutes() {
		described = append(described, regexp.MustCompile(`\{\w+\}`).ReplaceAllStringFunc(route.Pattern, func(w string) string {
			return strings.ToUpper(strings.Trim(w, "{}"))
		}))
		if route.Summary == "" || route.Answer == nil {
			t.Errorf("%s lacks its Summary or its Answer", route.Pattern)
		}
	}
	slices.Sort(described)
	if declared := slices.Sorted(slices.Values(declaredRoutes(t))); !slices.Equal(described, declared) {
		t.Errorf("the table has\n%q\nand the source has\n%q", described, declared)
	}
}

const apiDescription = "Fields of answers are added, but never renamed: a client must ignore those that it does not know. " +
	"An answer that is no success has the body Problem."

// refusals are the answers that any route can give, by status.
var refusals = map[string]string{
	"400": "The request is malformed.",
	"401": "A token is needed, or another one was sent.",
	"403": "The client may not do this.",
	"404": "The thing that the request names does not exist.",
	"409": "The state is not what the request expects.",
	"410": "The record has left the log.",
	"500": "The node has failed.",
	"503": "The request needs a lane's leader or another node, and that does not answer.",
}

// pathExamples has a value for each wildcard. The key is the wildcard's name, or the wildcard with
// the path segment before it.
var pathExamples = object{"lane": uint32(0), "id": uint64(1), "batch": "0-1", "sinks/{name}": "files", "assets/{name}": "main.js"}

func deriveOpenAPI(t *testing.T) object {
	t.Helper()
	s := &schemas{t: t, named: object{}, types: map[string]reflect.Type{}, comments: map[string]map[string]string{}}
	paths, responses := object{}, object{}
	for _, route := range apiRoutes() {
		method, address, _ := strings.Cut(route.Pattern, " ")
		address = strings.NewReplacer("{$}", "", "...}", "}").Replace(address)
		if paths[address] == nil {
			paths[address] = object{}
		}
		paths[address].(object)[strings.ToLower(method)] = s.operation(route, method, address)
	}
	for status, meaning := range refusals {
		responses["Status"+status] = object{"description": meaning, "content": s.content(admin.Problem{})}
	}
	bearer := func(meaning string) object { return object{"type": "http", "scheme": "bearer", "description": meaning} }
	return object{
		"openapi": "3.1.0",
		"info":    object{"title": "Forebay", "version": "1", "description": apiDescription},
		"servers": []object{{"url": "/"}},
		"paths":   paths,
		"components": object{"schemas": s.named, "responses": responses, "securitySchemes": object{
			"token":     bearer("node.token. If that is not set, only a client on loopback is allowed, and it needs no token."),
			"readToken": bearer("node.readToken. If that is not set, reading needs no token."),
		}},
	}
}

// schemas derives JSON schemas from Go types.
type schemas struct {
	t     *testing.T
	named object
	types map[string]reflect.Type
	// comments has the comments of "Type" and "Type.Field", by package.
	comments map[string]map[string]string
}

func (s *schemas) operation(route admin.Route, method, address string) object {
	id := strings.ToLower(method)
	for _, word := range regexp.MustCompile(`[a-z0-9]+`).FindAllString(strings.TrimPrefix(address, "/api/v1"), -1) {
		id += strings.ToUpper(word[:1]) + word[1:]
	}
	responses := object{"200": object{"description": "Done.", "content": s.content(route.Answer)}}
	op := object{"operationId": id, "summary": route.Summary, "responses": responses, "security": map[admin.Access][]object{
		admin.Operators: {{"token": []string{}}},
		admin.Readers:   {{}, {"readToken": []string{}}, {"token": []string{}}},
		admin.Anybody:   {},
	}[route.Who]}
	for status := range refusals {
		if route.Who != admin.Anybody || status == "404" && strings.Contains(address, "{") {
			responses[status] = object{"$ref": "#/components/responses/Status" + status}
		}
	}
	if _, probe := route.Answer.(admin.Readiness); probe {
		responses["503"] = object{"description": "The node is not ready.", "content": s.content(route.Answer)}
	}
	var parameters []object
	for _, match := range regexp.MustCompile(`\w*/\{(\w+)\}`).FindAllStringSubmatch(address, -1) {
		example := cmp.Or(pathExamples[match[0]], pathExamples[match[1]])
		if example == nil {
			s.t.Fatalf("%s: pathExamples has no value for {%s}", route.Pattern, match[1])
		}
		parameters = append(parameters, object{"in": "path", "name": match[1], "required": true, "schema": s.of(reflect.TypeOf(example)), "example": example})
	}
	for _, p := range route.Query {
		parameters = append(parameters, object{"in": "query", "name": p.Name, "description": p.Meaning, "schema": s.of(reflect.TypeOf(p.Example)), "example": p.Example})
	}
	if parameters != nil {
		op["parameters"] = parameters
	}
	if route.Body != nil {
		schema := s.fields(reflect.TypeOf(route.Body))
		if delete(schema, "required"); route.Needs != nil {
			schema["required"] = route.Needs
		}
		op["requestBody"] = object{
			"required": !reflect.ValueOf(route.Body).IsZero(),
			"content":  object{"application/json": object{"schema": schema, "example": route.Body}},
		}
	}
	return op
}

func (s *schemas) content(answer any) object {
	switch answer := answer.(type) {
	case admin.Media:
		return object{string(answer): object{}}
	case admin.OneOf:
		var forms []object
		for _, form := range answer {
			forms = append(forms, s.of(reflect.TypeOf(form)))
		}
		return object{"application/json": object{"schema": object{"oneOf": forms}}}
	}
	return object{"application/json": object{"schema": s.of(reflect.TypeOf(answer))}}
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
		s.t.Errorf("%s and %s would have one name in the OpenAPI file: rename one", t, other)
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
		if !f.IsExported() || name == "-" || f.Anonymous && name == "" {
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
		s.comments[dir] = typeComments(s.t, dir)
	}
	return strings.Join(strings.Fields(s.comments[dir][t.Name()+field]), " ")
}

// typeComments reads the comments of a package's structs and their fields.
func typeComments(t *testing.T, dir string) map[string]string {
	t.Helper()
	comments := map[string]string{}
	for _, name := range projectFiles(t, ".go") {
		if path.Dir(name) != dir || strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, projectFile(t, name), parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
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
	return comments
}

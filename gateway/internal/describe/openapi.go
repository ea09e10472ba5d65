package main

import (
	"cmp"
	"errors"
	"io/fs"
	"reflect"
	"regexp"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"forebay/gateway/internal/node"
	"forebay/gateway/internal/server/admin"
	"forebay/internal/api"
)

const apiDescription = "New fields may be added to responses, but existing fields are never renamed, so clients must ignore fields that they do not recognize. " +
	"The body of an error response is a Problem."

// refusals are the answers that any route can give, by status.
var refusals = map[string]string{
	"400": "The request is malformed.",
	"401": "The token is missing or incorrect.",
	"403": "The client does not have permission for this request.",
	"404": "The requested resource does not exist.",
	"409": "The request conflicts with the current state.",
	"410": "The record is no longer in the log.",
	"500": "The node encountered an internal error.",
	"503": "The request requires a lane's leader or another node, which is not responding.",
}

// pathExamples has a value for each wildcard. The key is the wildcard's name, or the wildcard with
// the path segment before it.
var pathExamples = object{
	"lane": uint32(0), "id": uint64(1), "batch": "0-1", "sinks/{name}": "files", "assets/{name}": "main.js",
	"topic": "clicks", "partition": uint32(0), "offset": uint64(0),
}

// openAPI describes the routes of a real node.
func openAPI(project fs.FS) (object, error) {
	s := &schemas{project: project, named: object{}, types: map[string]reflect.Type{}, comments: map[string]map[string]string{}}
	paths, responses := object{}, object{}
	for _, route := range admin.Routes(admin.Options{Node: node.Unstarted(), Metrics: prometheus.NewRegistry()}) {
		method, address, _ := strings.Cut(route.Pattern, " ")
		address = strings.NewReplacer("{$}", "", "...}", "}").Replace(address)
		if paths[address] == nil {
			paths[address] = object{}
		}
		paths[address].(object)[strings.ToLower(method)] = s.operation(route, method, address)
	}
	for status, meaning := range refusals {
		responses["Status"+status] = object{"description": meaning, "content": s.content(api.Problem{})}
	}
	bearer := func(meaning string) object { return object{"type": "http", "scheme": "bearer", "description": meaning} }
	return object{
		"openapi": "3.1.0",
		"info":    object{"title": "Forebay", "version": "1", "description": apiDescription},
		"servers": []object{{"url": "/"}},
		"paths":   paths,
		"components": object{"schemas": s.named, "responses": responses, "securitySchemes": object{
			"token":     bearer("The value of node.token. If node.token is not set, only loopback clients are allowed, and they do not need a token."),
			"readToken": bearer("The value of node.readToken. If node.readToken is not set, read-only requests do not need a token."),
		}},
	}, errors.Join(s.problems...)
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
		if route.Who != admin.Anybody || (status == "404" && strings.Contains(address, "{")) {
			responses[status] = object{"$ref": "#/components/responses/Status" + status}
		}
	}
	if _, probe := route.Answer.(api.Readiness); probe {
		responses["503"] = object{"description": "The node is not ready.", "content": s.content(route.Answer)}
	}
	var parameters []object
	for _, match := range regexp.MustCompile(`\w*/\{(\w+)\}`).FindAllStringSubmatch(address, -1) {
		example := cmp.Or(pathExamples[match[0]], pathExamples[match[1]])
		if example == nil {
			s.problem("%s: pathExamples has no value for {%s}", route.Pattern, match[1])
			continue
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
		delete(schema, "required")
		if route.Needs != nil {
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

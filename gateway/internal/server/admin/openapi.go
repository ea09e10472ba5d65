package admin

import (
	_ "embed" // for openAPI
	"io"
	"net/http"
)

// openAPI describes the routes. `go run ./gateway/internal/describe` derives it from [Routes].
//
//go:embed openapi.json
var openAPI string

func openAPIRoutes() []Route {
	return []Route{{
		Pattern: "GET /api/v1/openapi.json", Who: Anybody, Summary: "Returns this OpenAPI description.",
		Answer: map[string]any{},
		Serve: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", jsonType)
			_, _ = io.WriteString(w, openAPI)
		}),
	}}
}

// Routes lists the routes of a server, to describe or test them. Their handlers are not guarded.
func Routes(o Options) []Route { return routes(o, &guard{tokens: o.Tokens}) }

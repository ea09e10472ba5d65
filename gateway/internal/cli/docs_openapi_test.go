package cli

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"forebay/gateway/internal/node"
	"forebay/gateway/internal/server/admin"
)

// apiRoutes is the table of routes, as a real node has it.
func apiRoutes() []admin.Route {
	return admin.Routes(admin.Options{Node: node.Unstarted(), Metrics: prometheus.NewRegistry()})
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

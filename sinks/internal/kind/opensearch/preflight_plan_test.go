package opensearch

import (
	"net/http"
	"testing"

	"forebay/internal/base/preflight"
	"forebay/sinks/internal/bulk/bulktest"
)

func (c cluster) plan(t *testing.T) {
	c.Call(t, http.MethodPut, "/planned/_doc/1", `{"id":1,"address":{"city":"Oslo"},"note":"from the application"}`)
	for name, step := range map[string]struct {
		settings *Settings
		want     preflight.TablePlan
	}{
		"an upsert":        {c.into("planned", "id"), preflight.TablePlan{Name: "planned", Exists: true, Replaced: []string{"note"}}},
		"a partial update": {c.keeping("planned"), preflight.TablePlan{Name: "planned", Exists: true}},
		"an append":        {c.into("planned"), preflight.TablePlan{Name: "planned", Exists: true}},
		"a new index":      {c.into("unplanned", "id"), preflight.TablePlan{Name: "unplanned"}},
	} {
		bulktest.Equal(t, name, bulktest.Plan(t, step.settings, fields(), `{"id":1}`, `{"id":2,"address.city":"Bergen"}`), []preflight.TablePlan{step.want})
	}
}

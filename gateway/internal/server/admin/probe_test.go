package admin_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"

	"forebay/gateway/internal/server/admin"
	"forebay/internal/api"
)

// slowNode has a paused sink. It answers only when the test lets it.
type slowNode struct {
	fakeNode
	let chan struct{}
}

func (n *slowNode) Status() api.Status {
	<-n.let
	return api.Status{Lanes: []api.Lane{{Sinks: []api.Sink{{Name: "db", State: "paused", Configured: true}}}}}
}

// TestReadyTellsProblemsAndNeverWaitsForThem: problems do not change the status code. A node or
// disk that hangs does not delay a probe.
func TestReadyTellsProblemsAndNeverWaitsForThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := &slowNode{let: make(chan struct{})}
		handler := admin.NewServer(node, "", prometheus.NewRegistry()).Handler
		want := func(kind string) {
			t.Helper()
			w := httptest.NewRecorder()
			handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/-/ready", nil))
			var body struct{ Problems []api.Finding }
			if err := json.Unmarshal(w.Body.Bytes(), &body); err != nil || w.Code != http.StatusOK || len(body.Problems) != 1 || body.Problems[0].Kind != kind {
				t.Errorf("want 200 and %s, got %d %s", kind, w.Code, w.Body)
			}
		}
		want("incomplete")
		want("incomplete")
		node.let <- struct{}{} // both requests share one search
		synctest.Wait()
		want("sinkPaused") // the answer uses the recent list
		close(node.let)
		want("sinkPaused")
	})
}

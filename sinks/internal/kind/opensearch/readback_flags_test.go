package opensearch

import (
	"fmt"
	"net/http"
	"testing"

	"forebay/internal/readback"
	"forebay/sinks"
	"forebay/sinks/internal/bulk/bulktest"
)

func TestOnlyACompleteDocumentReplacesEarlierOnes(t *testing.T) {
	for _, isPartial := range []bool{false, true} {
		s := defaults()
		s.Index, s.Key = "i", []string{"id"}
		if isPartial {
			s.Absent = keep
		}
		s.URL = bulktest.Serve(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"i":{}}`) })
		r, err := bulktest.Make(t, s, fields()).(sinks.Auditable).ReadBack(t.Context())
		bulktest.Check(t, err)
		var outcome readback.Outcome
		bulktest.Check(t, bulktest.Batch(1, `{"id":1,"v":2}`).Read(t.Context(), func(rec *sinks.Record) error {
			return readback.EvaluatorOf(r).Try(t.Context(), rec, &outcome)
		}))
		r.Close()
		if len(outcome.Writes) != 1 || outcome.Writes[0].Is(readback.Whole) == isPartial {
			t.Errorf("with absent = %q, the outcome is %+v", s.Absent, outcome)
		}
	}
}

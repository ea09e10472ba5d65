package bulktest

import (
	"testing"

	"forebay/internal/base/preflight"
	"forebay/sinks"
	"forebay/sinks/sinktest"
)

// Plan returns what a sink would do to its tables with records of the given values.
func Plan(tb testing.TB, s sinks.Settings, m *sinks.Mapping, values ...string) []preflight.TablePlan {
	tb.Helper()
	sample := preflight.Sample{Records: sinktest.Records(0, len(values))}
	for i, value := range values {
		sample.Records[i].Value = []byte(value)
	}
	var plan preflight.SinkPlan
	Check(tb, Make(tb, s, m).(preflight.Checker).Plan(tb.Context(), sample, &plan))
	return plan.Tables
}
